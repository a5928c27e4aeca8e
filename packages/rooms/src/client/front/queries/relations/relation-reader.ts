/**
 * Finds the rows of one relation among those of the tab, and notes for each render whether any may be missing. It looks again only
 * at the links whose rows have changed.
 */
import { partsOf } from '../../../../queries/index-key.ts';
import { ALL_KEYS, countInFront, isWithin, type IndexRange } from '../../../../queries/ranges.ts';
import type { PlannedBranch } from '../../../../queries/relations/plan.ts';
import { partOfLink, selectionOfLink } from '../../../../queries/relations/steps.ts';
import { selectionOf } from '../../../../queries/selection.ts';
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
    if (held.store.newer.has(key)) return false;
    const row = held.store.confirmed(key);
    if (row) return includesMoment(held.answers.spanOf(row), moment);
    return covers(usable, selectionOf(relation.of, { key: keyInTable(key) }));
  });
}

/** The tab's rows of one link. */
interface Group {
  readonly ranges: readonly IndexRange[];
  /** As in `LinkSummary`, if the rows end there. */
  readonly end: string | undefined;
  readonly rows: readonly CopiedRecord[];
  /** As `sinceOf`. */
  readonly since: number;
  /** The ranges in which the tab must have all rows. */
  readonly needed: readonly IndexRange[];
  /** If the window is full, the index key of its last row behind the link. */
  readonly reached: string | undefined;
  /** The number of the last render that has used it. */
  render: number;
}

export class RelationReader {
  /** As `sinceOf`, for the rows that it has found in this render. */
  since = -1;
  readonly #held: HeldRows;
  readonly #branch: PlannedBranch;
  /** By link. A group ends with a change among its rows. */
  readonly #groups = new Map<string, Group>();
  /** By the part of their index keys, the links of the groups. */
  readonly #links = new Map<string, string>();
  #index: LocalIndex | undefined;
  #version = 0;
  #render = 0;
  #isOnline = false;
  /** The relation's own answers, the one for the largest window first. */
  #own: readonly Known[] = [];
  /** The groups of this render whose ranges one of its own answers covers, and the others. */
  #answered: Group[] = [];
  #unanswered: Group[] = [];
  /** The answers from which it has taken counts, and those that cover groups. */
  readonly #counted = new Set<Known>();
  readonly #covering = new Set<Known>();

  constructor(held: HeldRows, branch: PlannedBranch) {
    this.#held = held;
    this.#branch = branch;
  }

  /** Begins a render. */
  begin(own: readonly Known[]): void {
    const { relation, step } = this.#branch;
    const index = this.#held.indexOf(relation.of, step);
    const missed = index === this.#index ? index.version - this.#version : Infinity;
    for (const place of missed === 1 ? index.touched : [])
      this.#groups.delete(this.#links.get(partsOf(place)[0]!) ?? '');
    for (const [part, link] of this.#links)
      if (missed > 1 || this.#groups.get(link)?.render !== this.#render) {
        this.#groups.delete(link);
        this.#links.delete(part);
      }
    this.#index = index;
    this.#version = index.version;
    this.#render++;
    this.#isOnline = this.#held.room.status().connection === 'online';
    this.#own = own.filter((it) => it.loading.completeAtMs !== undefined);
    this.since = -1;
    this.#answered = [];
    this.#unanswered = [];
    this.#counted.clear();
    this.#covering.clear();
  }

  /** It is the same list until one of the rows changes. */
  rowsOf(link: string): readonly CopiedRecord[] {
    const answer = this.#answerWith(link);
    const last = answer?.related!.byLink.get(link) as string | undefined;
    // Online the server is about to fill the window, and a row from behind a gap would only flash up.
    const group = this.#groupOf(link, this.#isOnline ? last : undefined);
    const isAnswered = answer && (last === undefined || group.reached === last);
    if (isAnswered) this.#covering.add(answer);
    (isAnswered ? this.#answered : this.#unanswered).push(group);
    return group.rows;
  }

  /** `preloaded` is the number in a preloaded answer, with that answer's offset. */
  countOf(link: string, preloaded?: readonly [count: number | undefined, offset: number]): number {
    const group = this.#groupOf(link, undefined);
    const { ranges, rows } = group;
    const answer = this.#answerWith(link);
    let count = preloaded?.[0];
    if (answer && (count === undefined || answer.span[1] >= preloaded![1])) {
      this.#counted.add(answer);
      count = answer.related!.byLink.get(link) as number;
    } else this.#unanswered.push(group);
    if (count === undefined) return rows.length;
    for (const [now, confirmed] of this.#index!.pending.values())
      count += +isWithin(ranges, now) - +isWithin(ranges, confirmed);
    return Math.max(count, 0);
  }

  /** Whether what it has found is all that there was at a moment. `usable` are the answers that were right then. */
  isCompleteAt(moment: number, usable: readonly Known[]): boolean {
    const isWhole = (it: Known): boolean =>
      !it.lacksRow && !it.hasLater && !it.isForeign && !it.hasNewer;
    const isRight = ({ span, isLate, lacksRow }: Known): boolean =>
      includesMoment(span, moment) && !isLate && !lacksRow;
    // In `usable`, a search may have made up for `hasLater`.
    const holds = (own: Known): boolean =>
      isRight(own) &&
      (isWhole(own) || usable.some((it) => it.related === own.related && isWhole(it)));
    const doubted = [...this.#covering].every(holds) ? [] : this.#answered;
    const needed = [...this.#unanswered, ...doubted].flatMap((it) => it.needed);
    const all = { ...this.#branch.step, ranges: ALL_KEYS };
    const { newer } = this.#held.store;
    const hasNewer = ({ rows }: Group): boolean => rows.some(({ key }) => newer.has(key!));
    if (this.#index!.newer.size > 0 && needed.length > 0) return false;
    if (newer.size > 0 && [...this.#answered, ...this.#unanswered].some(hasNewer)) return false;
    return (
      (needed.length === 0 || areCovered(coveredPartOf(usable, all), needed)) &&
      [...this.#counted].every(isRight) &&
      // A pending write corrects a number only if the tab has its row as the server has counted it.
      (this.#counted.size === 0 || knowsPendingRows(this.#held, this.#branch, moment, usable))
    );
  }

  #answerWith(link: string): Known | undefined {
    return this.#own.find((it) => it.related?.byLink.has(link));
  }

  #groupOf(link: string, end: string | undefined): Group {
    const known = this.#groups.get(link);
    // A prediction can be accepted, which changes `since` and no row.
    const isSame = known && known.end === end && known.rows.every(({ offset }) => offset >= 0);
    const group = isSame ? known : this.#read(link, end);
    group.render = this.#render;
    this.since = Math.max(this.since, group.since);
    return group;
  }

  #read(link: string, end: string | undefined): Group {
    const { step } = this.#branch;
    const part = partOfLink(step, link);
    const selection = selectionOfLink(step, link);
    const ranges = rangesUpTo(selection, end === undefined ? undefined : part + end);
    const found = this.#index!.scan(ranges, step.isDescending, step.limit || Infinity);
    const reached = found[step.limit - 1]?.[0];
    const group: Group = {
      ranges: selection.ranges,
      end,
      rows: found.map(([, row]) => row),
      since: this.#held.sinceOf(found),
      needed: rangesUpTo(selection, reached),
      reached: reached?.slice(part.length),
      render: this.#render,
    };
    this.#groups.set(link, group);
    this.#links.set(part, link);
    return group;
  }
}
