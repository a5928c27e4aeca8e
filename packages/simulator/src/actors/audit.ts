/**
 * Compares the accounts with what the customers have ordered, and with the calls of the service outside. It uses nothing
 * that hosts keep for themselves: no offset, revision or count of steps.
 */
import { OPENING_BALANCE, type Account, type Clearing, type Entry } from './bank.ts';
import type { Order } from './customers.ts';

/** A timer counts from the start of its turn, and an event can join a turn that has just begun. */
const EARLY_MS_MAX = 50;

export interface Books {
  /** For each sender, in the order of its calls. */
  readonly orders: readonly (readonly Order[])[];
  readonly accounts: ReadonlyMap<string, Account>;
  readonly clearings: readonly Clearing[];
}

export interface Audit {
  /** What no later step can repair. */
  readonly wrong: readonly string[];
  /** What is wrong unless it still happens. */
  readonly missing: readonly string[];
  readonly counts: Readonly<
    Record<'transfers' | 'timers' | 'promises' | 'repeatedPromises', number>
  >;
}

type Booked = Entry & { readonly account: string; readonly position: number };
type Bookings = ReadonlyMap<string, readonly Booked[]>;

export function audit(books: Books): Audit {
  const { accounts, clearings } = books;
  const orders = books.orders.flat();
  const entries = [...accounts].flatMap(([account, { journal }]) =>
    journal.map((entry, position): Booked => ({ ...entry, account, position })),
  );
  const booked = grouped(entries, ({ id, what }) => `${id} ${what}`);
  const calls = grouped(clearings, ({ id }) => id);
  const debited = orders.filter(({ id }) => booked.has(`${id} debited`));
  const sum = [...accounts.values()].reduce((total, { balance }) => total + balance, 0);
  const expected = accounts.size * OPENING_BALANCE;
  return {
    wrong: [
      ...(sum > expected ? [`the sum has grown from ${expected} to ${sum}`] : []),
      ...orders.flatMap((order) => [...wrongEntries(order, booked, accounts)]),
      ...wrongBalances(orders, accounts),
      ...books.orders.flatMap((ofSender) => [...reordered(ofSender, booked)]),
      ...wrongClearings(clearings, booked),
    ],
    missing: [
      ...orders.flatMap((order) => [...missingEntries(order, booked, calls)]),
      ...(sum < expected ? [`the sum has shrunk from ${expected} to ${sum}`] : []),
    ],
    counts: {
      transfers: debited.length,
      timers: debited.filter(hasTimer).length,
      promises: calls.size,
      repeatedPromises: clearings.length - calls.size,
    },
  };
}

const hasTimer = ({ way }: Order): boolean => way === 'delayed' || way === 'held';
const isReleased = ({ way }: Order): boolean => way === 'held' || way === 'cleared';

const entriesOf = ({ id }: { id: string }, booked: Bookings, ...whats: Entry['what'][]): Booked[] =>
  whats.flatMap((what) => booked.get(`${id} ${what}`) ?? []);

function* wrongEntries(
  order: Order,
  booked: Bookings,
  accounts: Books['accounts'],
): Generator<string> {
  const { id, way, answer } = order;
  const taken = entriesOf(order, booked, 'debited', 'declined');
  const released = entriesOf(order, booked, 'released');
  const credited = entriesOf(order, booked, 'credited');
  for (const [what, { length }] of Object.entries({ taken, released, credited }))
    if (length > 1) yield `the ${way} transfer ${id} was ${what} ${length} times`;
  const [next] = [...released, ...credited];
  if (
    next !== undefined &&
    hasTimer(order) &&
    next.atMs < order.sentMs + order.delayMs - EARLY_MS_MAX
  )
    yield `the timer of ${id} has fired early`;
  if (order.refusal !== undefined) yield `the caller of ${id} was told: ${order.refusal}`;
  if (answer === undefined) return;
  const stored = accounts.get(order.from)!.journal.slice(0, answer.length);
  const hasStep = order.isRepeated ? answer.some((it) => it.id === id) : answer.at(-1)?.id === id;
  if (!hasStep || JSON.stringify(answer) !== JSON.stringify(stored))
    yield `the answer to ${id} has steps that its account does not have`;
}

/** The accounts are loaded one by one, so a credit can be seen without its debit while money is on its way. */
function* missingEntries(
  order: Order,
  booked: Bookings,
  calls: ReadonlyMap<string, unknown>,
): Generator<string> {
  const { id, way, outcome } = order;
  const has = (...whats: Entry['what'][]): boolean => entriesOf(order, booked, ...whats).length > 0;
  const lacks = (what: string): string => `the ${way} transfer ${id} was never ${what}`;
  if (!has('debited')) {
    if (outcome === 'acknowledged' && !has('declined')) yield lacks('taken');
    if (has('released', 'credited') || calls.has(id)) yield lacks('debited');
    return;
  }
  if (way === 'cleared' && !calls.has(id)) yield lacks('cleared');
  if (isReleased(order) && !has('released')) yield lacks('released');
  if (!has('credited')) yield lacks('credited');
}

function* wrongBalances(orders: readonly Order[], accounts: Books['accounts']): Generator<string> {
  const byId = new Map(orders.map((order) => [order.id, order]));
  for (const [account, { balance, journal }] of accounts) {
    let expected = OPENING_BALANCE;
    for (const { id, what } of journal) {
      const { from, to, amount = 0 } = byId.get(id) ?? {};
      if (account !== (what === 'credited' ? to : from))
        yield `account ${account} has ${what} ${id}, which nobody has ordered of it`;
      if (what === 'debited') expected -= amount;
      if (what === 'credited') expected += amount;
    }
    if (balance !== expected) yield `account ${account} has ${balance}, and not ${expected}`;
  }
}

/** An account takes the events of one sender in order, and so those of one other account. */
function* reordered(orders: readonly Order[], booked: Bookings): Generator<string> {
  const direct = orders.filter(({ way }) => way === 'direct');
  const lines = [
    orders.flatMap((order) => entriesOf(order, booked, 'debited', 'declined')),
    ...[...grouped(direct, ({ from }) => from).values()].map((ofAccount) =>
      ofAccount.flatMap((order) => entriesOf(order, booked, 'credited')),
    ),
  ];
  const isAcknowledged = new Set(
    orders.flatMap(({ id, outcome, isRepeated }) =>
      outcome === 'acknowledged' && !isRepeated ? id : [],
    ),
  );
  for (const line of lines) {
    const last = new Map<string, Booked>();
    for (const entry of line.filter(({ id }) => isAcknowledged.has(id))) {
      const before = last.get(entry.account);
      if (before !== undefined && before.position > entry.position)
        yield `account ${entry.account} has ${entry.what} ${entry.id} before ${before.id}`;
      last.set(entry.account, entry);
    }
  }
}

function* wrongClearings(clearings: readonly Clearing[], booked: Bookings): Generator<string> {
  for (const [id, calls] of grouped(clearings, (it) => it.id)) {
    const [debit] = entriesOf({ id }, booked, 'debited');
    if (debit !== undefined && calls.some(({ debitedMs }) => debitedMs !== debit.atMs))
      yield `the promise of ${id} has run for a step that was not stored`;
    if (calls.some(({ key }) => key !== calls[0]!.key)) yield `the promise of ${id} has two keys`;
  }
  for (const [key, calls] of grouped(clearings, (it) => it.key))
    if (calls.some(({ id }) => id !== calls[0]!.id)) yield `two promises have the key ${key}`;
}

function grouped<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}
