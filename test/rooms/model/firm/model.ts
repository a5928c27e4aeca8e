/** What a firm's room holds, what each user sees of it, and what a query answers. It imports nothing. */
export interface Order {
  readonly state: 'open' | 'done';
  readonly due: number;
  readonly technician: string;
  readonly note: string;
  readonly price?: number | undefined;
}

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
} as const;

type Value = string | number;
type Condition = Value | { in?: Value[]; gt?: Value; gte?: Value; lt?: Value; lte?: Value };

export interface Question {
  readonly index?: keyof typeof INDEXES;
  readonly where?: Readonly<Record<string, Condition>>;
  readonly key?: Condition;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
}

export const emptyFirm = (): Firm => ({ orders: new Map(), used: new Map(), audit: [] });

/** A technician sees their own orders without prices, and their own events. */
export function seenBy({ id, isOffice }: Person, firm: Firm): Firm {
  if (isOffice) return structuredClone(firm);
  const own = [...firm.orders].filter(([, { technician }]) => technician === id);
  return {
    orders: new Map(own.map(([key, { price: _, ...rest }]) => [key, rest])),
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
    if (isLimited && 'price' in change.value) return false;
    orders.set(change.key, { ...change.value, ...(isLimited && { price: before!.price }) });
  } else if (before === undefined) return false;
  else if (change.type === 'update') {
    if (isLimited && 'price' in change.fields) return false;
    orders.set(change.key, { ...before, ...change.fields });
  } else {
    if (before.state === 'done') return false;
    orders.set(change.key, { ...before, state: 'done' });
    used.set(change.part, (used.get(change.part) ?? 0) + 1);
    audit.push({ order: change.key, by: by.id });
  }
  return true;
}

function meets(value: Value | undefined, condition: Condition = {}): boolean {
  if (value === undefined || typeof condition !== 'object') return value === condition;
  const { gt, gte = value, lt, lte = value } = condition;
  return (
    (condition.in?.includes(value) ?? true) &&
    value >= gte &&
    value <= lte &&
    (gt === undefined || value > gt) &&
    (lt === undefined || value < lt)
  );
}

/** All rows, whatever the limit. */
export function answerTo(question: Question, orders: Firm['orders']): [string, Order][] {
  const fields = question.index ? INDEXES[question.index] : [];
  const rows = [...orders]
    .filter(([key]) => meets(key, question.key))
    .filter(([, order]) => fields.every((field) => meets(order[field], question.where?.[field])))
    .sort(([key, one], [otherKey, other]) => {
      const field = fields.find((it) => one[it] !== other[it]);
      return (field ? one[field]! < other[field]! : key < otherKey) ? -1 : 1;
    });
  return question.order === 'desc' ? rows.reverse() : rows;
}

/** Each key, note and price can be found in any bytes. */
export const keyOf = (number: number): string => `order-${number};`;
export const noteOf = (step: number): string => `note-${step};`;
export const priceOf = (step: number): number => step + 0.4375;
export const secretsIn = (text: string): string[] =>
  text.match(/(order|note)-\d+;|\d+\.4375\b/g) ?? [];

export const secretsOf = ({ orders, audit }: Firm): string[] =>
  secretsIn(JSON.stringify([...orders, audit]));
