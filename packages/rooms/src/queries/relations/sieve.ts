/**
 * A *sieve* is the part of a query's filter that depends on related rows, and this file applies it. The rows that the rest of the query
 * selects are its *candidates*. A related row that proves `hasChild` or `hasParent` for a candidate is a *witness*.
 */
import { describeExcess } from '@odradek/ports/errors';
import { jsonOf } from '../index-key.ts';
import { indexKeyOfJson, type RowsDescription } from '../row-keys.ts';
import { keyInTable } from '../tables.ts';
import { linkOfRow, type KeyedRow } from './link-of-row.ts';
import type { LinkChecks, Rule, Sieve } from './steps.ts';

/** All that a rule needs of a candidate. */
export interface Facts {
  /** For each filter, whether the candidate passes. */
  readonly own: readonly boolean[];
  /** For each step. */
  readonly links: readonly (string | undefined)[];
}

/** Undefined stands for "not known". */
export type Verdict = boolean | undefined;

export const STEPS_MAX = 8;
export const CANDIDATES_MAX = 5000;

export const tooManySteps = (count: number): string =>
  describeExcess('its filter', count, 'relationsPerFilter', STEPS_MAX, 'relations');

export const tooManyCandidates = (): string =>
  describeExcess(
    'what its filter has tested for related rows so far',
    CANDIDATES_MAX + 1,
    'candidatesPerQuery',
    CANDIDATES_MAX,
    'rows',
  );

/** Takes a row of `table` as its user sees it. */
export function factsOf(
  table: RowsDescription,
  { filters, steps }: Sieve,
  shown: KeyedRow,
  checks?: LinkChecks,
): Facts {
  const json = filters.length > 0 ? jsonOf(table, shown) : undefined;
  const key = keyInTable(shown.key!);
  return {
    own: filters.map((it) => indexKeyOfJson(table, it, key, json, shown) !== undefined),
    links: steps.map((step) => linkOfRow(table, shown, step, checks)),
  };
}

/** Whether a candidate passes. `exists` tells whether a link of the step at a position has a witness. */
export function verdictOf(
  rule: Rule,
  facts: Facts,
  exists: (at: number, link: string) => Verdict,
): Verdict {
  const [operator, ...members] = rule;
  if (operator === 'own') return facts.own[rule[1]];
  if (operator === 'exists') {
    const link = facts.links[rule[1]];
    return link !== undefined && exists(rule[1], link);
  }
  // One member with this verdict decides for all.
  const decisive = operator === 'or';
  let verdict: Verdict = !decisive;
  for (const member of members as Rule[]) {
    const each = verdictOf(member, facts, exists);
    if (each !== !decisive) verdict = each;
    if (each === decisive) break;
  }
  return operator === 'not' && verdict !== undefined ? !verdict : verdict;
}

/** The verdict if the candidate's own fields decide it. */
export const ownVerdictOf = (rule: Rule, facts: Facts): Verdict =>
  verdictOf(rule, facts, () => undefined);
