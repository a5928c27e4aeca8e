/** How the user's type reaches rules, mutations and their helpers. The type check is the test. */
import { defineApp, mutation, refuse, table, topic } from 'odradek/app';
import type { AppOptions, Caller, Mutation, RowTransaction, TransactionOf } from 'odradek/app';
import { defineApp as defineAnyApp } from 'odradek/rooms';

interface Account {
  readonly id: string;
  readonly role: string;
  readonly teams: readonly string[];
}
interface Order {
  readonly state: 'open' | 'done';
}
type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

declare function accountOf(cookie: string | null): Promise<Account | undefined>;
declare function typeOf<Actual>(value: Actual): {
  is<Expected>(proof: Same<Actual, Expected>): true;
};

const notes = topic<string>('notes');
const orders = topic<Order>('orders', { keep: 'latest', indexes: { byState: ['state'] } });
const stock = table<number>(orders, 'stock');
const topics = { notes, orders, stock };

const isCrew = (user: Account): boolean => user.role === 'crew';
const hasTeams = (user: { readonly teams: readonly string[] }): boolean => user.teams.length > 0;
const isAdult = (user: Account & { readonly age: number }): boolean => user.age >= 18;

// A named rule in any position leaves the user's type to `authenticate`.
defineApp({
  topics,
  authenticate: (request) => accountOf(request.headers.get('cookie')),
  rooms: {
    read: { read: isCrew },
    write: { read: hasTeams, write: { notes: isCrew } },
    change: { read: isCrew, edit: { notes: isCrew }, remove: { notes: hasTeams } },
    other: { read: isCrew, view: { stock: isCrew }, send: isCrew, signals: isCrew },
    streams: { read: isCrew, streams: { create: isCrew, fork: hasTeams } },
    'team/:id': {
      read: (user, { id }) => typeOf(user).is<Account>(true) && user.teams.includes(id),
      write: { orders: isCrew, notes: (_, { value }) => typeOf(value).is<string>(true) },
    },
  },
  handlers: { log: { topic: 'notes', handle: ({ value }) => value?.length } },
});
defineAnyApp({
  topics: [notes],
  authenticate: (request) => accountOf(request.url),
  rooms: { team: { read: (user) => typeOf(user).is<Account>(true), write: { notes: isCrew } } },
});

// Mistakes beside a named rule are still found, each in its own line.
defineApp({
  topics,
  authenticate: (request) => accountOf(request.url),
  rooms: {
    fine: { read: isCrew },
    // @ts-expect-error -- an account has no age
    named: { read: isAdult },
    // @ts-expect-error -- an account has no age
    inline: { read: (user) => user.age > 18 },
    // @ts-expect-error -- the app has no such topic
    misspelt: { read: isCrew, write: { ntoes: isCrew } },
  },
});

// Rules above `authenticate` know only `id` and `name`.
defineApp({
  rooms: { team: { read: (user) => user.id.split('/').some((part) => part === 'crew') } },
  authenticate: (request) => accountOf(request.url),
});
defineApp({
  // @ts-expect-error -- these users have no role
  rooms: { team: { read: (user) => user.id !== '', signals: isCrew } },
  authenticate: (request) => ({ id: request.url }),
});

// Explicit type arguments, and options that are put together elsewhere.
defineApp<Caller, 'team'>({
  authenticate: (request) => ({ id: request.url }),
  // @ts-expect-error -- these users have no role
  rooms: { team: { read: isCrew } },
});
export const withDefaults = (rooms: Parameters<typeof defineApp>[0]['rooms']) =>
  defineApp({ authenticate: () => undefined, rooms });
export const generic = <U extends Caller>(options: AppOptions<U, typeof topics, string>) =>
  defineApp(options);

async function finish(tx: TransactionOf<typeof orders>, id: string): Promise<void> {
  typeOf(await tx.get(id)).is<Order | undefined>(true);
  await tx.table(stock).set(id, await tx.count({ index: 'byState' }));
  // @ts-expect-error -- there is no such state
  await tx.update(id, { state: 'late' });
}
const restock = (tx: TransactionOf<typeof stock>): Promise<void> => tx.set('bolts', 10);
const spelledOut = (tx: RowTransaction<Order>): Promise<void> => tx.delete('a');

const plain = mutation('plain', {
  topic: orders,
  async run(tx) {
    typeOf(tx.user).is<Caller>(true);
    await finish(tx, 'a');
    // @ts-expect-error -- the helper is for another table
    await restock(tx);
  },
});
plain.onServer((tx) => void typeOf(tx.user).is<Caller>(true));
plain.onServer<Account>((tx) => finish(tx, tx.user.role));
mutation('restock', { topic: stock, run: restock });
mutation('spelledOut', { topic: orders, run: spelledOut });

const approve = mutation('approve', {
  topic: orders,
  args: 'json',
  async run(tx: TransactionOf<typeof orders, Account>, id) {
    // @ts-expect-error -- a page does not know the role
    void tx.user.role;
    if (tx.isServer && !isCrew(tx.user)) return refuse('only the crew may approve');
    await tx.table(stock).set(tx.user.id, 1);
    await finish(tx, String(id));
    await spelledOut(tx);
    return tx.count();
  },
});
const withoutArguments = mutation('withoutArguments', {
  topic: stock,
  run: (tx: TransactionOf<typeof stock, Account>) => restock(tx),
});
export const all: readonly Mutation[] = [plain, approve, withoutArguments];
export const result: Mutation<unknown, number> = approve;
approve.onServer((tx) => tx.user.teams.length);
declare const ofStock: (tx: TransactionOf<typeof stock, Account>) => void;
// @ts-expect-error -- `tx` is that of another table
mutation('mixedUp', { topic: orders, run: ofStock });

defineApp({
  topics,
  authenticate: (request) => accountOf(request.url),
  rooms: {
    listed: { read: (user) => typeOf(user).is<Account>(true), mutations: [plain, approve] },
    unchecked: { read: isCrew, mutations: all },
  },
});
defineApp({
  topics,
  authenticate: (request) => ({ id: request.url }),
  rooms: {
    fine: { read: () => true, mutations: [plain, plain.onServer<Account>(() => {})] },
    // @ts-expect-error -- these users have no role
    team: { read: () => true, mutations: [withoutArguments] },
  },
});

// Only the type of `tx` declares a user, and the place where a mutation stands does not.
export const annotated: Mutation = mutation('annotated', {
  topic: orders,
  run: (tx) => typeOf(tx.user).is<Caller>(true),
});
defineApp({
  topics,
  authenticate: (request) => accountOf(request.url),
  rooms: {
    team: {
      read: isCrew,
      mutations: [
        mutation('inline', { topic: orders, run: (tx) => typeOf(tx.user).is<Caller>(true) }),
        mutation('optionalRole', {
          topic: orders,
          run: (tx: RowTransaction<Order, Order, Caller & { role?: string }>) => tx.user.role,
        }),
      ],
    },
  },
});
