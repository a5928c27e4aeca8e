/** Applies a sieve to the rows of the tab, for one render. The tab may lack related rows, so a verdict can be unknown. */
import { partsOf } from '../../../../queries/index-key.ts';
import { ALL_KEYS, isWithin, type IndexRange } from '../../../../queries/ranges.ts';
import type { PlannedBranch } from '../../../../queries/relations/plan.ts';
import { verdictOf } from '../../../../queries/relations/sieve.ts';
import type { Facts, Verdict } from '../../../../queries/relations/sieve.ts';
import { selectionOfLink, type Rule } from '../../../../queries/relations/steps.ts';
import { storedKeyOf } from '../../../../queries/tables.ts';
import type { CopiedRecord } from '../../../storage/format.ts';
import { coveredPartOf, type Known } from '../coverage.ts';
import type { HeldRows } from '../held-rows.ts';
import { areCovered } from './relation-reader.ts';

/** What a verdict may rest on. */
export interface Evidence {
  /** They tell which links have no witness. */
  readonly answers: readonly Known[];
  trusts(row: CopiedRecord): boolean;
}

/** Takes the rows that the tab has for all there are. */
export const FACE_VALUE = undefined;

/** `branches` are those of the witnesses. The result tells whether a candidate passes. */
export function judgeBy(
  held: HeldRows,
  rule: Rule,
  branches: readonly PlannedBranch[],
  evidence: Evidence | typeof FACE_VALUE,
): (facts: Facts) => Verdict {
  const readers = branches.map(({ relation, step }) => {
    const index = held.indexOf(relation.of, step);
    let covered: readonly IndexRange[] | undefined;
    return (link: string): Verdict => {
      const { ranges } = selectionOfLink(step, link);
      const [first] = index.scan(ranges, false, 1);
      if (evidence === FACE_VALUE) return first !== undefined;
      if (first === undefined) {
        if (index.newer.size > 0) return undefined;
        // There is only one row that could be the witness of a parent.
        const parent = step.field && held.store.confirmed(storedKeyOf(step.table, link));
        if (parent && evidence.trusts(parent)) return false;
        covered ??= coveredPartOf(evidence.answers, { ...step, ranges: ALL_KEYS });
        return areCovered(covered, ranges) ? false : undefined;
      }
      const isTrusted = ([, row]: typeof first): boolean => evidence.trusts(row);
      return isTrusted(first) || index.scan(ranges).some(isTrusted) || undefined;
    };
  });
  return (facts) => verdictOf(rule, facts, (at, link) => readers[at]!(link));
}

/** Whether a pending write adds a witness, removes one, or moves one to another link. */
export function changesWitnesses(held: HeldRows, { relation, step }: PlannedBranch): boolean {
  const linkPartOf = (place: string | undefined): string | undefined => {
    const part = place && partsOf(place)[0]!;
    return part && isWithin(step.ranges, place.slice(part.length)) ? part : undefined;
  };
  const { pending } = held.indexOf(relation.of, step);
  return [...pending.values()].some(([now, before]) => linkPartOf(now) !== linkPartOf(before));
}

/** Whether the tab has a related row only as the prediction of an accepted write, which no stored answer has heard of. */
export function hasAcceptedWitness(held: HeldRows, { relation, step }: PlannedBranch): boolean {
  const index = held.indexOf(relation.of, step);
  return index.scan(ALL_KEYS).some(([, { key, offset }]) => offset < 0 && !index.pending.has(key!));
}
