/** Checks the form of the chain that a page has sent for a relation. */
import { isList } from '../../../../queries/paths.ts';
import { isWords } from '../../../../queries/search/hook.ts';
import type { Chain, Step } from '../../../../queries/relations/steps.ts';
import { wholeTable } from '../../../../queries/selection.ts';
import { isValid } from '../valid-selection.ts';

const FIELD_LENGTH_MAX = 256;

/** It may also throw for an invalid one. Only the last step can be a count. */
export const isValidChain = (chain: Chain): boolean =>
  Array.isArray(chain) &&
  chain.length > 1 &&
  isValid(chain[0]) &&
  chain.slice(1).every(isStep) &&
  !chain.some(({ grouping }) => grouping) &&
  chain.slice(0, -1).every(({ limit }) => limit > 0) &&
  chain.every(({ limit, isDescending }) => limit < Infinity && typeof isDescending === 'boolean');

function isStep({ field, ...selection }: Step): boolean {
  if (!isValid(selection) || isWords(selection.fields[0])) return false;
  if (field === undefined) return selection.fields.length > 0 && selection.prefixes === undefined;
  const byKey = { ...wholeTable(selection.table), limit: 1 };
  return (
    typeof field === 'string' &&
    field.length <= FIELD_LENGTH_MAX &&
    !isList(field) &&
    JSON.stringify(selection) === JSON.stringify(byKey)
  );
}
