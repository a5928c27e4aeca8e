/** Checks the form of the chain that a page has sent for a relation. */
import { isList } from '../../../../queries/paths.ts';
import { isWords } from '../../../../queries/search/hook.ts';
import { CONDITIONS_MAX, testsIn } from '../../../../queries/predicate.ts';
import { STEPS_MAX } from '../../../../queries/relations/sieve.ts';
import type { Chain, Root, Rule, Step } from '../../../../queries/relations/steps.ts';
import { wholeTable, type Selection } from '../../../../queries/selection.ts';
import { isValid } from '../valid-selection.ts';

const FIELD_LENGTH_MAX = 256;

/** It may also throw for an invalid one. Only the last step can be a count. */
export const isValidChain = (chain: Chain): boolean =>
  Array.isArray(chain) &&
  chain.length > (chain[0].sieve ? 0 : 1) &&
  isRoot(chain[0]) &&
  chain.slice(1).every(isStep) &&
  !chain.some(({ grouping }) => grouping) &&
  chain.slice(0, -1).every(({ limit }) => limit > 0) &&
  chain.every(({ limit, isDescending }) => limit < Infinity && typeof isDescending === 'boolean');

function isRoot({ sieve, ...selection }: Root): boolean {
  if (!isValid(selection)) return false;
  if (sieve === undefined) return true;
  const { rule, filters, steps, ...rest } = sieve;
  const isFilter = (it: Selection): boolean =>
    isValid(it) && isByKey(it) && it.table === selection.table;
  return (
    Object.keys(rest).length === 0 &&
    selection.limit > 0 &&
    steps.length <= STEPS_MAX &&
    steps.every((it) => isStep(it) && it.limit === 1 && it.isDescending === false) &&
    filters.length <= CONDITIONS_MAX &&
    filters.every(isFilter) &&
    filters.flatMap(({ filter }) => testsIn(filter!)).length <= CONDITIONS_MAX &&
    isRule(rule, { own: filters.length, exists: steps.length })
  );
}

function isRule(rule: Rule, counts: Readonly<Record<'own' | 'exists', number>>): boolean {
  const open = [rule];
  for (let count = 0; open.length > 0; count++) {
    const next = open.pop();
    if (!Array.isArray(next) || count > 3 * CONDITIONS_MAX) return false;
    const [operator, ...members] = next as Rule;
    const [at] = members as number[];
    if (operator === 'and' || operator === 'or' || operator === 'not')
      open.push(...(members as Rule[]));
    else if (!(Number.isInteger(at) && at! >= 0 && at! < counts[operator])) return false;
  }
  return true;
}

/** Whether it asks for the first row of a table that passes its filter. */
function isByKey({ indexing: _indexing, filter: _filter, ...rest }: Selection): boolean {
  const sorted = (it: object): string => JSON.stringify(Object.entries(it).sort());
  return sorted(rest) === sorted({ ...wholeTable(rest.table), limit: 1 });
}

function isStep({ field, isNumeric, ...selection }: Step): boolean {
  if (isNumeric !== undefined && (isNumeric !== true || field !== undefined)) return false;
  if (!isValid(selection) || isWords(selection.fields[0])) return false;
  if (field === undefined) return selection.fields.length > 0 && selection.prefixes === undefined;
  return (
    typeof field === 'string' &&
    field.length <= FIELD_LENGTH_MAX &&
    !isList(field) &&
    isByKey(selection)
  );
}
