/** Finds the rows of one relation among those of the tab, for one render, and notes whether any may be missing. */
import { ALL_KEYS, countInFront, isWithin, type IndexRange } from '../../../../queries/ranges.ts';
import type { PlannedBranch } from '../../../../queries/relations/plan.ts';
import { partOfLink, selectionOfLink } from '../../../../queries/relations/steps.ts';
import { selectionOf, type Selection } from '../../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../../queries/tables.ts';
import type { CopiedRecord } from '../../../storage/format.ts';
import { coveredPartOf, covers, rangesUpTo, type Known, type Span } from '../coverage.ts';
import type { HeldRows } from '../held-rows.ts';
import type { LocalIndex } from '../local-index.ts';

export const includesMoment = ([from, until]: Span, moment: number): boolean =>
  from <= moment && moment <= until;

/** `covered` is a result of `coveredPartOf`. */
export const areCovered = (
  covered: readonly IndexRange[],
  ranges: readonly IndexRange[],
): boolean =>
  ranges.every(
    ([from, to]) =>
      from >= to || to <= (covered[countInFront(covered, (it) => it[0] <= from) - 1]?.[1] ?? ''),
  );

/** Whether the tab knows what the server has had, at a moment, of each row of a relation's table that a pending write changes. */
export function knowsPendingRows(
  held: HeldRows,
  { step, relation }: PlannedBranch,
  moment: number,
  usable: readonly Known[],
): boolean {
  return [...held.indexOf(relation.of, step).pending.keys()].every((key) => {
    if (tableOfKey(key) !== step.table) return true;
    const row = held.store.confirmed(key);
    if (row) return includesMoment(held.answers.spanOf(row), moment);
    return covers(usable, selectionOf(relation.of, { key: keyInTable(key) }));
  });
}

export class RelationReader {
  /** As `sinceOf`, for the rows that it has found. */
  since = -1;
  readonly #held: HeldRows;
  readonly #branch: PlannedBranch;
  readonly #index: LocalIndex;
  /** The relation's own answers, the one for the largest window first. */
  readonly #own: readonly Known[];
  /** The ranges in which the tab must have all rows. */
  readonly #needed: IndexRange[] = [];
  /** The answers from which it has taken counts. */
  readonly #counted = new Set<Known>();

  constructor(held: HeldRows, branch: PlannedBranch, own: readonly Known[]) {
    this.#held = held;
    this.#branch = branch;
    this.#own = own;
    this.#index = held.indexOf(branch.relation.of, branch.step);
  }

  rowsOf(link: string): CopiedRecord[] {
    const { step } = this.#branch;
    const selection = selectionOfLink(step, link);
    const last = this.#answerWith(link)?.related!.byLink.get(link);
    // Online the server is about to fill the window, and a row from behind a gap would only flash up.
    const hasEnd = last !== undefined && this.#held.room.status().connection === 'online';
    const ranges = rangesUpTo(selection, hasEnd ? partOfLink(step, link) + last : undefined);
    const found = this.#scan({ ...selection, ranges });
    this.#needed.push(...rangesUpTo(selection, found[step.limit - 1]?.[0]));
    return found.map(([, row]) => row);
  }

  /** `preloaded` is the number in a preloaded answer, with that answer's offset. */
  countOf(link: string, preloaded?: readonly [count: number | undefined, offset: number]): number {
    const selection = selectionOfLink(this.#branch.step, link);
    const { ranges } = selection;
    const { length } = this.#scan(selection);
    const answer = this.#answerWith(link);
    let count = preloaded?.[0];
    if (answer && (count === undefined || answer.span[1] >= preloaded![1])) {
      this.#counted.add(answer);
      count = answer.related!.byLink.get(link) as number;
    } else this.#needed.push(...ranges);
    if (count === undefined) return length;
    for (const [now, confirmed] of this.#index.pending.values())
      count += +isWithin(ranges, now) - +isWithin(ranges, confirmed);
    return Math.max(count, 0);
  }

  /** Whether what it has found is all that there was at a moment. `usable` are the answers that were right then. */
  isCompleteAt(moment: number, usable: readonly Known[]): boolean {
    const covered = coveredPartOf(usable, { ...this.#branch.step, ranges: ALL_KEYS });
    const isRight = ({ span, isLate, lacksRow }: Known): boolean =>
      includesMoment(span, moment) && !isLate && !lacksRow;
    return (
      areCovered(covered, this.#needed) &&
      [...this.#counted].every(isRight) &&
      // A pending write corrects a number only if the tab has its row as the server has counted it.
      (this.#counted.size === 0 || knowsPendingRows(this.#held, this.#branch, moment, usable))
    );
  }

  #answerWith(link: string): Known | undefined {
    return this.#own.find(
      (it) => it.loading.completeAtMs !== undefined && it.related?.byLink.has(link),
    );
  }

  #scan({ ranges, isDescending, limit }: Selection): ReturnType<LocalIndex['scan']> {
    const found = this.#index.scan(ranges, isDescending, limit || Infinity);
    this.since = Math.max(this.since, this.#held.sinceOf(found));
    return found;
  }
}
