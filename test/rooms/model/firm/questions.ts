/** Generates the questions about a firm's orders, with their searches, relations, sieves and totals. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import type { Grouping } from '../groups.ts';
import type { Question as AnyQuestion } from '../questions.ts';
import { filterOf, refinementsOf, someOf, type Material } from '../refinements.ts';
import type { Relation, Relations } from '../relations.ts';
import { CUSTOMERS, ITEMS, RANKS, WORDS, orderKeyOf, orderOf } from './changes.ts';
import { TRACED, type Question } from './model.ts';
import type { Sieve, Test } from './sieves.ts';
import { NAMES } from './site.ts';

const STATES = ['open', 'done'];
const PRICES = [50, 200, 500];
const LEVELS_MAX = 2;
const SIEVE_DEPTH_MAX = 2;

const materialOf = (random: SeededRandom): Material => ({
  fields: {
    state: STATES,
    due: [-3, -1, 0, 2, 4],
    price: PRICES,
    'site.city': ITEMS,
    'site.floor': RANKS,
    'client.rank': RANKS,
    'costs[].centre': ITEMS,
  },
  lists: { labels: ITEMS, flags: ITEMS },
  row() {
    const key = orderKeyOf(random);
    return { key, value: orderOf(random, random.below(600), key) };
  },
});

export function questionOf(random: SeededRandom): Question {
  const due = (): number => random.below(9) - 4;
  const key = (): string => orderKeyOf(random);
  const state = random.pick(['open', 'open', 'done']);
  const items = random.pick([random.pick(ITEMS), { in: someOf(random, ITEMS) }, { in: ITEMS }]);
  const states = { in: STATES };
  const filter = random.pick<Partial<Question>>([
    { index: 'byState', where: { state } },
    { index: 'byState', where: { state, due: { gte: due(), lt: due() + 4 } } },
    { index: 'byState', where: { state, due: due() } },
    { index: 'byState' },
    { index: 'byTechnician', where: { technician: { in: random.shuffled(NAMES).slice(2) } } },
    { index: 'byPrice', where: { price: { gt: random.below(200) } } },
    { index: 'byPrice' },
    { index: 'byState', where: { state: states, due: { gte: due() } }, orderBy: 'due' },
    { index: 'byStateAndPrice', where: { state: states }, orderBy: 'price' },
    { index: 'byLabel', where: { labels: items } },
    { index: 'byLabel', where: { labels: items, state: states }, orderBy: 'price' },
    { index: 'byLabel', where: { labels: items, state, price: { lt: random.below(600) } } },
    { index: 'byFlag', where: { state: random.pick([state, states]), flags: items } },
    { index: 'byCentre', where: { 'costs.centre': items } },
    { index: 'bySite', where: { 'site.city': items } },
    { index: 'bySite', where: { 'site.city': items }, orderBy: 'client.rank' },
    {
      index: 'bySite',
      where: { 'site.city': items, 'client.rank': { in: RANKS.slice(1) } },
      orderBy: 'site.floor',
    },
    {},
    { key: key() },
    { key: { in: [key(), key(), key(), key()] } },
    { key: { lte: key() } },
  ]);
  return {
    ...(refinementsOf(random, materialOf(random)) as Partial<Question>),
    ...(random.happens(0.3) ? searchOf(random) : filter),
    ...(random.happens(0.45) && { with: relationsOf(random, 'orders') }),
    ...(random.happens(0.4) && { sieve: sieveOf(random) }),
    ...(random.happens(0.5) && { grouping: groupingOf(random) }),
    order: random.pick(['asc', 'desc'] as const),
    limit: random.pick([1, 2, 3, 20]),
  };
}

function searchOf(random: SeededRandom): Partial<Question> {
  const last = random.pick([...WORDS, 'STRASSE', 'mail', '京', 'Wasserpumpenzangenhalterin', '']);
  const front = random.happens(0.3) ? [random.pick(WORDS)] : [];
  const words = [...front, last.slice(0, random.pick([1, 3, 4, 99, 99]))].join(' ');
  return random.pick<Partial<Question>>([
    { index: 'byText', where: { words } },
    { index: 'byText', where: { words, state: 'open' } },
    { index: 'byText', where: { words, state: { in: STATES } }, orderBy: 'price' },
    { index: 'byTextAndLabel', where: { words, labels: { in: random.shuffled(ITEMS).slice(1) } } },
  ]);
}

/** By table, where a relation can lead from its rows: by a field to a parent, or by an index to children. */
const WAYS: Readonly<Record<string, readonly (readonly [table: string, fieldOrIndex: string])[]>> =
  {
    orders: [
      ['customers', 'customer'],
      ['customers', 'payer'],
      ['visits', 'byOrder'],
      ['visits', 'byOrder'],
      ['visits', 'byOrderAndPrice'],
    ],
    customers: [
      ['customers', 'group.head'],
      ['customers', 'payer'],
      ['customers', 'byHead'],
      ['orders', 'byCustomer'],
      ['orders', 'byPayer'],
      ['visits', 'byCustomer'],
    ],
    visits: [
      ['orders', 'order'],
      ['customers', 'customer'],
    ],
  };

function childrenOf(random: SeededRandom, table: string, index: string): AnyQuestion {
  if (table === 'customers' || random.happens(0.6)) return { index };
  const isOrder = table === 'orders';
  const material: Omit<Material, 'row'> = isOrder
    ? materialOf(random)
    : { fields: { day: RANKS, price: PRICES }, lists: {} };
  if (random.happens(0.5)) return { index, filter: filterOf(random, material, 1) };
  const field = isOrder ? 'due' : index === 'byOrderAndPrice' ? 'price' : 'day';
  const bound = { [random.pick(['gte', 'lte'])]: random.pick(material.fields[field]!) };
  return { index, where: { [field]: bound } };
}

function relationOf(random: SeededRandom, from: string, level: number): Relation {
  const [table, name] = random.pick(WAYS[from]!);
  const goesOn = level < LEVELS_MAX && random.happens(0.5);
  const inner = goesOn && { with: relationsOf(random, table, level + 1) };
  if (!name.startsWith('by')) return { kind: 'parent', table, field: name, ...inner };
  const question = childrenOf(random, table, name);
  if (random.happens(0.35)) return { kind: 'count', table, question };
  const order = random.pick(['asc', 'desc'] as const);
  const limit = random.pick([1, 1, 2, 5]);
  return { kind: 'children', table, question: { ...question, order, limit }, ...inner };
}

function relationsOf(random: SeededRandom, from: string, level = 1): Relations {
  const names = ['one', 'other'].slice(random.below(2));
  return Object.fromEntries(names.map((name) => [name, relationOf(random, from, level)]));
}

function testOf(random: SeededRandom): Test {
  const [table, name] = random.pick(WAYS['orders']!);
  if (name.startsWith('by'))
    return { kind: 'children', table, question: childrenOf(random, table, name) };
  const material = { fields: { 'group.head': CUSTOMERS, payer: CUSTOMERS }, lists: {} };
  const filter = random.happens(0.5) && { filter: filterOf(random, material, 1) };
  return { kind: 'parent', table, field: name, ...filter };
}

/** It has at least one test. */
function sieveOf(random: SeededRandom, depth = 0): Sieve {
  const inner = (): Sieve => sieveOf(random, depth + 1);
  const kind = depth < SIEVE_DEPTH_MAX ? random.pick(['has', 'NOT', 'OR', 'AND']) : 'has';
  if (kind === 'has') return { has: testOf(random) };
  if (kind === 'NOT') return { NOT: inner() };
  const other = random.happens(0.5) ? inner() : { own: filterOf(random, materialOf(random), 1) };
  const members = random.shuffled([inner(), other]);
  return kind === 'OR' ? { OR: members } : { AND: members };
}

function groupingOf(random: SeededRandom): Grouping {
  const by = random.pick(['state', 'due', 'labels[]', 'site.city', 'payer', 'costs[].centre', '']);
  return {
    ...(by && { by }),
    sum: [...TRACED, ...new Set(someOf(random, ['due', 'price', 'site.floor']))],
  };
}

/** Most generated questions find few rows. So each page keeps one of these open, which meets all that happens. */
export function broadQuestionOf(random: SeededRandom): Question {
  const question = { index: 'byOrder' };
  const order = random.pick(['asc', 'desc'] as const);
  return {
    index: 'byText',
    where: { words: random.pick(['c', 'l']) },
    with: {
      any: relationOf(random, 'orders', 1),
      visits: random.pick<Relation>([
        { kind: 'count', table: 'visits', question },
        { kind: 'children', table: 'visits', question: { ...question, order, limit: 1 } },
      ]),
    },
    grouping: groupingOf(random),
    order,
    limit: random.pick([3, 20]),
  };
}

/** The same for sieves. */
export const broadSieveOf = (random: SeededRandom): Question => ({
  index: 'byState',
  sieve: sieveOf(random, random.below(SIEVE_DEPTH_MAX)),
  order: random.pick(['asc', 'desc'] as const),
  limit: random.pick([2, 20]),
});
