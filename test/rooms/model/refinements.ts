/** Generates what a query can have besides its index and `where`. questions.ts says what each of these means. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import type { Condition, Question, RowFilter, Value } from './questions.ts';

/** What the rows of a model are like. */
export interface Material {
  /** By path, values that a field may have. */
  readonly fields: Readonly<Record<string, readonly Value[]>>;
  /** By name, the items that a list may have. */
  readonly lists: Readonly<Record<string, readonly Value[]>>;
  /** It need not exist. */
  row(): NonNullable<Question['start']>;
}

const DEPTH_MAX = 2;

/** Up to three, and one may come twice. */
export const someOf = <V>(random: SeededRandom, values: readonly V[]): V[] =>
  Array.from({ length: random.pick([0, 1, 1, 2, 2, 2, 3]) }, () => random.pick(values));

function conditionOf(random: SeededRandom, values: readonly Value[]): Condition {
  const value = random.pick(values);
  return random.pick<Condition>([
    value,
    { in: someOf(random, values) },
    { [random.pick(['gt', 'gte', 'lt', 'lte'])]: value },
    { gte: value, lt: random.pick(values) },
  ]);
}

export function filterOf(
  random: SeededRandom,
  material: Omit<Material, 'row'>,
  depth = 0,
): RowFilter {
  const inner = (): RowFilter => filterOf(random, material, depth + 1);
  const groups = depth < DEPTH_MAX ? ['NOT', 'NOT', 'OR', 'OR', 'AND', 'both'] : [];
  const kind = random.pick(['field', 'field', 'field', 'list', 'list', ...groups]);
  if (kind === 'NOT') return { NOT: inner() };
  if (kind === 'both') return { ...inner(), ...inner() };
  if (kind === 'OR' || kind === 'AND') return { [kind]: someOf(random, [inner]).map((it) => it()) };
  const isList = kind === 'list' && Object.keys(material.lists).length > 0;
  const [name, values] = random.pick(Object.entries(isList ? material.lists : material.fields));
  if (!isList) return { [name]: conditionOf(random, values) };
  const items = someOf(random, values);
  return {
    [name]: random.pick([{ has: random.pick(values) }, { hasSome: items }, { hasEvery: items }]),
  };
}

type Refinement = readonly [chance: number, make: (random: SeededRandom, of: Material) => unknown];

/** By the option that each makes. A new entry changes what the recorded seeds of the model of a device generate. */
const REFINEMENTS: Readonly<Record<string, Refinement>> = {
  filter: [0.45, (random, material) => filterOf(random, material)],
  start: [0.3, (_, material) => material.row()],
};

export function refinementsOf(random: SeededRandom, material: Material): Question {
  const chosen = Object.entries(REFINEMENTS).filter(([, [chance]]) => random.happens(chance));
  return Object.fromEntries(chosen.map(([name, [, make]]) => [name, make(random, material)]));
}

/** A suite runs until it has compared an answer with each of these features. */
export const FEATURES = [...Object.keys(REFINEMENTS), 'orderBy', 'list', 'nested field'];

export function featuresOf(question: Question, fields: readonly string[] = []): string[] {
  return [
    ...FEATURES.filter((it) => it in question),
    ...(fields.some((it) => it.includes('[]')) ? ['list'] : []),
    ...(fields.some((it) => it.includes('.')) ? ['nested field'] : []),
  ];
}
