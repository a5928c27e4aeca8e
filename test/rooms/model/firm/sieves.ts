/** What `hasChild` and `hasParent` mean, by plain loops over arrays. It imports nothing of the product. */
import { passes, type Row, type RowFilter } from '../questions.ts';
import { rowsRelatedTo, type Relation, type Tables } from '../relations.ts';

/** A related row must exist. Its `filter` is only for a parent, because the question of children has its own. */
export interface Test extends Relation {
  readonly filter?: RowFilter;
}

export type Sieve =
  | { readonly has: Test }
  | { readonly own: RowFilter }
  | { readonly NOT: Sieve }
  | { readonly OR: readonly Sieve[] }
  | { readonly AND: readonly Sieve[] };

export const witnessesOf = (row: Row, test: Test, tables: Tables): Row[] =>
  rowsRelatedTo(row, test, tables).filter(([, it]) => passes(it, test.filter ?? {}));

/** With several states, each test takes the one that helps the row. `isNegated` tells that a witness harms it. */
export function passesSieve(
  row: Row,
  sieve: Sieve,
  states: readonly Tables[],
  isNegated = false,
): boolean {
  const holds = (member: Sieve): boolean => passesSieve(row, member, states, isNegated);
  if ('own' in sieve) return passes(row[1], sieve.own);
  if ('NOT' in sieve) return !passesSieve(row, sieve.NOT, states, !isNegated);
  if ('OR' in sieve) return sieve.OR.some(holds);
  if ('AND' in sieve) return sieve.AND.every(holds);
  const hasWitness = (tables: Tables): boolean => witnessesOf(row, sieve.has, tables).length > 0;
  return isNegated ? states.every(hasWitness) : states.some(hasWitness);
}

/** Itself, and all that it has at any depth. */
function partsOf(sieve: Sieve): Sieve[] {
  const members =
    'NOT' in sieve ? [sieve.NOT] : 'OR' in sieve ? sieve.OR : 'AND' in sieve ? sieve.AND : [];
  return [sieve, ...members.flatMap(partsOf)];
}

export const testsIn = (sieve: Sieve): Test[] =>
  partsOf(sieve).flatMap((it) => ('has' in it ? it.has : []));

export const SIEVE_FEATURES = [
  'hasChild',
  'hasChild with a filter',
  'hasParent',
  'hasParent with a filter',
  'sieve with AND',
  'sieve with OR',
  'sieve with NOT',
  'sieve with own',
];

/** A part counts only if it lets some candidates pass and stops others. */
export function featuresOfSieve(
  sieve: Sieve,
  candidates: readonly Row[],
  tables: Tables,
): string[] {
  const divides = (part: Sieve): boolean =>
    new Set(candidates.map((row) => passesSieve(row, part, [tables]))).size === 2;
  function nameOf(part: Sieve): string {
    if (!('has' in part)) return `sieve with ${Object.keys(part)[0]}`;
    const { kind, question, filter = question?.filter } = part.has;
    return `${kind === 'parent' ? 'hasParent' : 'hasChild'}${filter ? ' with a filter' : ''}`;
  }
  return divides(sieve) ? ['sieve', ...partsOf(sieve).filter(divides).map(nameOf)] : [];
}
