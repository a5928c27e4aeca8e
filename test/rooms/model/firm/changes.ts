/** Generates the rows of a firm, and their changes. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { someOf } from '../refinements.ts';
import { LONG_FRONT, keyOf, memoOf, noteOf, priceOf, visitKeyOf, weightOf } from './model.ts';
import type { Change, Customer, Firm, Order, Visit } from './model.ts';
import { NAMES } from './site.ts';

export const KEYS = 24;
const VISITS = 60;
/** An index needs more than the beginnings of the last two to sort them. */
export const ITEMS = ['a', ...['b', 'c'].map((end) => LONG_FRONT + end)];
export const RANKS = [1, 2, 3];
/** Some are the same word, some begin alike, and the last is longer than a term of the index. */
export const WORDS = [
  'Crash',
  'crashes',
  'LOGIN',
  'logic',
  'Café',
  'cafe',
  'Straße',
  'e-mail',
  '東京都',
  '京都',
  'Wasserpumpenzangenhalterung',
];
export const CUSTOMERS = ['acme', 'bell', 'cole', 'dunn', 'eyre'];

export const orderKeyOf = (random: SeededRandom): string => keyOf(random.below(KEYS));

const isOrder = (key: string): boolean => key.startsWith('order');

const textOf = (random: SeededRandom): string =>
  [random.pick(WORDS), ...someOf(random, WORDS)].join(random.pick([' ', ', ', '_']));

export function orderOf(random: SeededRandom, id: number, key: string): Order {
  const hidden = Object.entries({
    price: priceOf(id),
    flags: [...someOf(random, ITEMS), memoOf(id)],
    costs: someOf(random, ITEMS).map((centre) => ({ centre })),
    client: { rank: random.pick(RANKS), memo: memoOf(id) },
    remarks: [textOf(random), memoOf(id)],
    payer: random.pick(CUSTOMERS),
    margin: weightOf(key),
  });
  const floor = random.happens(0.7) && { floor: random.pick(RANKS) };
  return {
    state: random.pick(['open', 'open', 'done'] as const),
    due: random.below(9) - 4,
    technician: random.pick(NAMES.slice(1)),
    note: noteOf(id),
    title: textOf(random),
    weight: weightOf(key),
    ...(random.happens(0.8) && { customer: random.pick(CUSTOMERS) }),
    ...(random.happens(0.9) && { labels: someOf(random, ITEMS) }),
    ...(random.happens(0.8) && { site: { city: random.pick(ITEMS), ...floor } }),
    ...(random.happens(0.7) && Object.fromEntries(hidden.filter(() => random.happens(0.8)))),
  };
}

const customerOf = (random: SeededRandom, id: number): Customer => ({
  name: noteOf(id),
  isPrivate: random.happens(0.3),
  ...(random.happens(0.7) && { group: { head: random.pick(CUSTOMERS) } }),
  ...(random.happens(0.4) && { payer: random.pick(CUSTOMERS) }),
});

const visitOf = (random: SeededRandom, id: number, order: string): Visit => ({
  order,
  day: random.pick(RANKS),
  note: noteOf(id),
  isInternal: random.happens(0.25),
  ...(random.happens(0.8) && { customer: random.pick(CUSTOMERS) }),
  ...(random.happens(0.4) && { price: priceOf(id) }),
});

const TYPES = ['set', 'update', 'update', 'update', 'delete', 'complete', 'complete'] as const;

/** The key tells its table. A visit moves to one of `orders`. */
function changeOf(
  random: SeededRandom,
  id: number,
  key: string,
  isNew: boolean,
  orders: readonly string[],
): Change {
  const isDeletion = !isNew && random.happens(0.2);
  if (CUSTOMERS.includes(key))
    return { type: 'customer', key, value: isDeletion ? null : customerOf(random, id) };
  if (!isOrder(key))
    return {
      type: 'visit',
      key,
      value: isDeletion ? null : visitOf(random, id, random.pick(orders)),
    };
  const type = isNew ? 'set' : random.pick(TYPES);
  const value = orderOf(random, id, key);
  if (type === 'set') return { type, key, value };
  if (type === 'update')
    return { type, key, fields: Object.fromEntries([random.pick(Object.entries(value))]) };
  return type === 'delete' ? { type, key } : { type, key, part: random.pick(['bolt', 'nut']) };
}

/** The oldest orders get most visits, so that these pass the limits of relations. */
export function changeByServer(random: SeededRandom, id: number, firm: Firm): Change {
  const order = orderKeyOf(random);
  const visit = visitKeyOf(random.below(VISITS));
  const key = random.pick([order, order, order, visit, visit, visit, random.pick(CUSTOMERS)]);
  const isNew = ![firm.orders, firm.customers, firm.visits].some((rows) => rows.has(key));
  return changeOf(random, id, key, isNew, [...[...firm.orders.keys()].slice(0, 6), order]);
}

/** A change of a row that the page shows, or a new visit. Undefined if it shows no order. */
export function changeByPage(
  random: SeededRandom,
  id: number,
  shown: readonly string[],
): Change | undefined {
  const orders = shown.filter(isOrder);
  if (orders.length === 0) return undefined;
  const isNew = random.happens(0.2);
  const key = isNew ? visitKeyOf(VISITS + id) : random.pick(random.pick([orders, shown]));
  return changeOf(random, id, key, isNew, orders);
}
