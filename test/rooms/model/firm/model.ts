/** What a firm's room holds, what each user sees of it, and what a query answers. It imports nothing of the product. */
import type { Grouping } from '../groups.ts';
import { modelOf, type Question as AnyQuestion } from '../questions.ts';
import type { Relations, Tables } from '../relations.ts';
import { passesSieve, type Sieve } from './sieves.ts';

export interface Order {
  readonly state: 'open' | 'done';
  readonly due: number;
  readonly technician: string;
  readonly note: string;
  readonly price?: number | undefined;
  readonly labels?: string[] | undefined;
  readonly site?: { readonly city: string; readonly floor?: number | undefined } | undefined;
  readonly flags?: string[] | undefined;
  readonly costs?: { readonly centre: string }[] | undefined;
  readonly client?: { readonly rank: number; readonly memo: string } | undefined;
  readonly title: string;
  readonly remarks?: string[] | undefined;
  /** These two are keys of customers, which need not exist. */
  readonly customer?: string | undefined;
  readonly payer?: string | undefined;
  /** These two are `weightOf` its key. */
  readonly weight: number;
  readonly margin?: number | undefined;
}

export interface Customer {
  readonly name: string;
  /** Then only the office sees it. */
  readonly isPrivate: boolean;
  /** The key of another customer, or its own. */
  readonly group?: { readonly head: string } | undefined;
  readonly payer?: string | undefined;
}

/** It is visible only if its order is. */
export interface Visit {
  readonly order: string;
  readonly day: number;
  readonly note: string;
  /** Then only the office sees it. */
  readonly isInternal: boolean;
  readonly customer?: string | undefined;
  readonly price?: number | undefined;
}

/** The fields that only the office sees, in any table. */
export const HIDDEN = ['price', 'flags', 'costs', 'client', 'remarks', 'payer', 'margin'] as const;

const isHidden = (field: string): boolean => HIDDEN.some((it) => it === field);
const partOf = <V extends object>(row: V, isWanted: (field: string) => boolean): V =>
  Object.fromEntries(Object.entries(row).filter(([field]) => isWanted(field))) as V;

export interface Firm {
  readonly orders: Map<string, Order>;
  readonly customers: Map<string, Customer>;
  readonly visits: Map<string, Visit>;
  /** Who has written each row of these three tables last. No two tables have the same key. */
  readonly authors: Map<string, string>;
  /** The table of parts: how many of each were used. */
  readonly used: Map<string, number>;
  readonly audit: { readonly order: string; readonly by: string }[];
}

export interface Person {
  readonly id: string;
  isOffice: boolean;
}

export type Change = { readonly key: string } & (
  | { readonly type: 'set'; readonly value: Order }
  | { readonly type: 'update'; readonly fields: Partial<Order> }
  | { readonly type: 'delete' }
  | { readonly type: 'complete'; readonly part: string }
  | { readonly type: 'customer'; readonly value: Customer | null }
  | { readonly type: 'visit'; readonly value: Visit | null }
);

export const INDEXES = {
  byState: ['state', 'due'],
  byTechnician: ['technician', 'due'],
  byPrice: ['price'],
  byStateAndPrice: ['state', 'price'],
  byLabel: ['labels[]', 'state', 'price'],
  byFlag: ['state', 'flags[]', 'due'],
  byCentre: ['costs[].centre'],
  bySite: ['site.city', 'client.rank', 'site.floor'],
  byCustomer: ['customer', 'due'],
  byPayer: ['payer', 'due'],
  byText: ['words(title,remarks[])', 'state', 'price'],
  byTextAndLabel: ['words(title,remarks[],site.city)', 'labels[]', 'due'],
} as const;
export const CUSTOMER_INDEXES = { byHead: ['group.head'] } as const;
export const VISIT_INDEXES = {
  byOrder: ['order', 'day'],
  byOrderAndPrice: ['order', 'price'],
  byCustomer: ['customer', 'day'],
} as const;

export const tablesOf = ({ orders, customers, visits }: Firm): Tables => ({
  orders: { indexes: INDEXES, rows: orders },
  customers: { indexes: CUSTOMER_INDEXES, rows: customers },
  visits: { indexes: VISIT_INDEXES, rows: visits },
});

export const { answerTo, windowOf } = modelOf(INDEXES);

export interface Question extends AnyQuestion {
  readonly index?: keyof typeof INDEXES;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
  readonly with?: Relations;
  /** It is only for the rows. Their count and their totals cannot have one. */
  readonly sieve?: Sieve;
  /** With it, the totals of the same rows are asked for, too. */
  readonly grouping?: Grouping;
}

export function sievedOrders({ sieve }: Question, firm: Firm): Map<string, Order> {
  const states = [tablesOf(firm)];
  return new Map([...firm.orders].filter((row) => !sieve || passesSieve(row, sieve, states)));
}

export const emptyFirm = (): Firm => ({
  orders: new Map(),
  customers: new Map(),
  visits: new Map(),
  authors: new Map(),
  used: new Map(),
  audit: [],
});

/** A technician sees their own orders and events, and no hidden field. Nobody sees a visit without its order. */
export function seenBy({ id, isOffice }: Person, firm: Firm): Firm {
  function shown<V extends object>(rows: Map<string, V>, isShown: (row: V) => boolean) {
    const visible = [...rows].filter(([, row]) => isOffice || isShown(row));
    return new Map(
      visible.map(([key, row]) => [key, partOf(row, (it) => isOffice || !isHidden(it))]),
    );
  }
  const orders = shown(firm.orders, ({ technician }) => technician === id);
  const visits = new Map([...firm.visits].filter(([, { order }]) => orders.has(order)));
  return {
    orders,
    customers: shown(firm.customers, ({ isPrivate }) => !isPrivate),
    visits: shown(visits, ({ isInternal }) => !isInternal),
    authors: new Map(),
    used: new Map(firm.used),
    audit: firm.audit.filter(({ by }) => isOffice || by === id),
  };
}

/** Whether the rules and views let a page make the change. */
export function isAllowed(firm: Firm, change: Change, by: Person): boolean {
  const { key, type } = change;
  const seen = seenBy(by, firm);
  const written = 'value' in change ? change.value : 'fields' in change ? change.fields : null;
  // A technician sees only a part of each row, and so cannot delete it. A new row may have any field.
  const exists = [firm.orders, firm.customers, firm.visits].some((rows) => rows.has(key));
  const touchesHidden = written ? Object.keys(written).some(isHidden) : type !== 'complete';
  if (!by.isOffice && exists && touchesHidden) return false;
  if (type === 'customer') return seen.customers.has(key) || !firm.customers.has(key);
  if (type === 'visit') {
    if (firm.visits.has(key) && !seen.visits.has(key)) return false;
    return change.value === null || seen.orders.has(change.value.order);
  }
  if (!by.isOffice) return seen.orders.has(key);
  // A new order would become the parent of the visits that an earlier one has left.
  const hasVisits = [...firm.visits.values()].some(({ order }) => order === key);
  return type !== 'set' || firm.orders.has(key) || !hasVisits;
}

/** Whether it writes the field of an order that the view reads, or takes the order away. */
export const setsTechnician = (change: Change): boolean =>
  change.type === 'update'
    ? 'technician' in change.fields
    : ['set', 'delete'].includes(change.type);

/** The order whose technician the change leaves as it is, although that decides who sees the result. */
export function orderReliedOn(change: Change): string | undefined {
  if (change.type === 'visit') return change.value?.order;
  return change.type === 'customer' || setsTechnician(change) ? undefined : change.key;
}

/** Returns false, and changes nothing, if it is refused. A technician's write keeps the hidden fields. */
export function apply(firm: Firm, change: Change, by: Person): boolean {
  const { orders, used, audit } = firm;
  const before = orders.get(change.key);
  function put<V extends object>(rows: Map<string, V>, value: V | null): void {
    const kept = !by.isOffice && partOf(rows.get(change.key) ?? {}, isHidden);
    if (value === null) rows.delete(change.key);
    else rows.set(change.key, { ...kept, ...value });
  }
  if (change.type === 'customer') put(firm.customers, change.value);
  else if (change.type === 'visit') put(firm.visits, change.value);
  else if (change.type === 'delete') put(orders, null);
  else if (change.type === 'set') put(orders, change.value);
  else if (before === undefined) return false;
  else if (change.type === 'update') orders.set(change.key, { ...before, ...change.fields });
  else {
    if (before.state === 'done') return false;
    orders.set(change.key, { ...before, state: 'done' });
    used.set(change.part, (used.get(change.part) ?? 0) + 1);
    audit.push({ order: change.key, by: by.id });
  }
  firm.authors.set(change.key, by.id);
  return true;
}

/** Deletes the orders, customers and visits that the user has written last, and returns their keys. */
export function erase({ orders, customers, visits, authors }: Firm, user: string): string[] {
  const keys = [...authors].flatMap(([key, author]) => (author === user ? key : []));
  return keys.filter((key) => [orders, customers, visits].some((rows) => rows.delete(key)));
}

/** The fields whose sum tells which orders it has. */
export const TRACED: readonly string[] = ['weight', 'margin'];
export const weightOf = (key: string): number => 2 ** Number(/\d+/.exec(key)![0]);
export const keysInSum = (sum: number): string[] =>
  [...sum.toString(2)].reverse().flatMap((bit, number) => (bit === '1' ? keyOf(number) : []));

/** Each key of an order or a visit, and each note, memo and price, can be found in any bytes. */
export const keyOf = (number: number): string => `order-${number};`;
export const visitKeyOf = (number: number): string => `visit-${number};`;
export const noteOf = (step: number): string => `note-${step};`;
export const memoOf = (step: number): string => `memo-${step};`;
export const priceOf = (step: number): number => step + 0.4375;
export const secretsIn = (text: string): string[] =>
  text.match(/(order|visit|note|memo)-\d+;|\d+\.4375\b/g) ?? [];

export const secretsOf = ({ orders, customers, visits, audit }: Firm): string[] =>
  secretsIn(JSON.stringify([...orders, ...customers, ...visits, audit]));

/** Some indexed texts begin with this. */
export const LONG_FRONT = 'b'.padEnd(256, '-');
