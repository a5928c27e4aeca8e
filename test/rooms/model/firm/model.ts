/** What a firm's room holds, what each user sees of it, and what a query answers. It imports nothing of the product. */
import { modelOf, type Question as AnyQuestion } from '../questions.ts';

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
}

/** The fields that only the office sees. */
export const HIDDEN = ['price', 'flags', 'costs', 'client'] as const;

const isHidden = (field: string): boolean => HIDDEN.some((it) => it === field);
const partOf = (order: Order, isWanted: (field: string) => boolean): Order =>
  Object.fromEntries(Object.entries(order).filter(([field]) => isWanted(field))) as Order;

export interface Firm {
  readonly orders: Map<string, Order>;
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
} as const;

export const { answerTo, windowOf } = modelOf(INDEXES);

export interface Question extends AnyQuestion {
  readonly index?: keyof typeof INDEXES;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
}

export const emptyFirm = (): Firm => ({ orders: new Map(), used: new Map(), audit: [] });

/** A technician sees their own orders without the hidden fields, and their own events. */
export function seenBy({ id, isOffice }: Person, firm: Firm): Firm {
  if (isOffice) return structuredClone(firm);
  const own = [...firm.orders].filter(([, { technician }]) => technician === id);
  return {
    orders: new Map(own.map(([key, order]) => [key, partOf(order, (it) => !isHidden(it))])),
    used: new Map(firm.used),
    audit: firm.audit.filter(({ by }) => by === id),
  };
}

/** Returns false, and changes nothing, if it is refused. A page's prediction applies no view. */
export function apply(firm: Firm, change: Change, by: Person, isPredicted = false): boolean {
  const { orders, used, audit } = firm;
  const before = orders.get(change.key);
  const isLimited = !by.isOffice && !isPredicted;
  if (isLimited && (before?.technician !== by.id || change.type === 'delete')) return false;
  if (change.type === 'delete') orders.delete(change.key);
  else if (change.type === 'set') {
    if (isLimited && Object.keys(change.value).some(isHidden)) return false;
    orders.set(change.key, { ...change.value, ...(isLimited && partOf(before!, isHidden)) });
  } else if (before === undefined) return false;
  else if (change.type === 'update') {
    if (isLimited && Object.keys(change.fields).some(isHidden)) return false;
    orders.set(change.key, { ...before, ...change.fields });
  } else {
    if (before.state === 'done') return false;
    orders.set(change.key, { ...before, state: 'done' });
    used.set(change.part, (used.get(change.part) ?? 0) + 1);
    audit.push({ order: change.key, by: by.id });
  }
  return true;
}

/** Each key, note, memo and price can be found in any bytes. */
export const keyOf = (number: number): string => `order-${number};`;
export const noteOf = (step: number): string => `note-${step};`;
export const memoOf = (step: number): string => `memo-${step};`;
export const priceOf = (step: number): number => step + 0.4375;
export const secretsIn = (text: string): string[] =>
  text.match(/(order|note|memo)-\d+;|\d+\.4375\b/g) ?? [];

export const secretsOf = ({ orders, audit }: Firm): string[] =>
  secretsIn(JSON.stringify([...orders, audit]));
