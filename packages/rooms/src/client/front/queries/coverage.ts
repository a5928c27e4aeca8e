/** What the answers of the server prove: in which ranges of an index a page has every row. */
import { ABOVE } from '../../../queries/index-key.ts';
import { includesIndex } from '../../../queries/overlap.ts';
import { commonRanges } from '../../../queries/ranges.ts';
import { needsValues, type IndexRange, type Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import type { Loading } from '../../api.ts';
import type { Entry } from '../../store/table.ts';

/** The first and the last offset at which something is known to have been as the device has it. */
export type Span = readonly [from: number, until: number];

export const commonSpan = (one: Span, other: Span): Span => [
  Math.max(one[0], other[0]),
  Math.min(one[1], other[1]),
];

export const isEmptySpan = ([from, until]: Span): boolean => from > until;

export type Accepted = Pick<Entry, 'confirmed' | 'record'>;

/** An answer at one moment, without its rows. */
export interface Known extends Omit<Summary, 'links'> {
  readonly selection: Selection;
  readonly loading: Loading;
  readonly span: Span;
  /** For totals that are not live: the changes of the writes that the server has accepted since. */
  readonly accepted?: readonly Accepted[] | undefined;
  /** How many rows the session has told. */
  readonly size?: number;
  /** Set once the session has told what the device has of it. */
  readonly isRead?: boolean;
  /** Later stored answers may have further rows for it, which only a search finds. */
  readonly hasLater?: boolean | undefined;
  /** The other answers have gone on without it, because the server needs long for this one. */
  readonly isLate?: boolean;
  /** A later answer says that one of its rows has changed, but not how. */
  readonly lacksRow?: boolean | undefined;
  /** One of its rows has a later version than this page, which knows only the key of it. */
  readonly hasNewer?: boolean;
  /** This page's schema puts one of its rows outside of it, so the server has another schema. It proves nothing then. */
  readonly isForeign?: boolean | undefined;
  /** Of a relation that a store of this tab follows. */
  readonly related?: KnownLinks | undefined;
}

export interface KnownLinks {
  /** The ranges in which the answer has all rows. */
  readonly covered: Selection;
  /** Whether an index key lies in them. It does not need the list of all ranges. */
  covers(indexKey: string): boolean;
  /** As in `LinkSummary`. */
  readonly byLink: ReadonlyMap<string, number | string | undefined>;
  /** Of the rows that pass a sieve: their stored keys. */
  readonly members?: ReadonlySet<string>;
}

/** The answer of a relation proves as much as one to a query for the ranges of its links. */
export const asRanges = (known: Known): Known =>
  known.related ? { ...known, selection: known.related.covered } : known;

/** Whether it is not worth waiting for. A first load may take long, and is not ready even offline. */
export const isSettled = (answer: Known | undefined): boolean => {
  const { isReady, completeAtMs, progress } = answer?.loading ?? {};
  return isReady || (!completeAtMs && !!progress);
};

/** The ranges of a selection up to an index key, in its direction. Some may be empty. */
export const rangesUpTo = (
  { ranges, isDescending }: Selection,
  last: string | undefined,
): readonly IndexRange[] =>
  last === undefined
    ? ranges
    : ranges.map(([from, to]) =>
        isDescending ? [from > last ? from : last, to] : [from, to <= last ? to : last + ABOVE],
      );

/** In the index of the answer. */
export const coveredBy = ({ selection, loading, last, isForeign }: Known): readonly IndexRange[] =>
  selection.limit && !isForeign && loading.completeAtMs !== undefined
    ? rangesUpTo(selection, last)
    : [];

/** The parts of a selection's ranges in which the answers together have all rows. */
export function coveredPartOf(answers: Iterable<Known>, selection: Selection): IndexRange[] {
  const held: IndexRange[] = [];
  for (const answer of Array.from(answers, asRanges)) {
    const { table, fields, filter } = answer.selection;
    const isWhole =
      !answer.lacksRow && !answer.hasLater && !(answer.hasNewer && needsValues(selection));
    const ranges = table === selection.table && isWhole ? coveredBy(answer) : [];
    const isAll = fields.length === 0 && !filter && ranges[0]?.[0] === '' && ranges[0][1] === ABOVE;
    if (isAll || includesIndex(answer.selection, selection)) held.push(...ranges);
  }
  const joined: [string, string][] = [];
  for (const [from, to] of held.sort(([one], [other]) => (one < other ? -1 : 1))) {
    const before = joined.at(-1);
    if (before === undefined || before[1] < from) joined.push([from, to]);
    else if (before[1] < to) before[1] = to;
  }
  return commonRanges(selection.ranges, joined);
}

/** Whether the answers together have all rows of a selection, or those up to an index key. */
export function covers(answers: Iterable<Known>, selection: Selection, last?: string): boolean {
  const ranges = rangesUpTo(selection, last).filter(([from, to]) => from < to);
  const covered = coveredPartOf(answers, { ...selection, ranges });
  return ranges.every(([from, to], at) => covered[at]?.[0] === from && covered[at][1] === to);
}

/**
 * As `covers`, but by answers that have all been right at one moment, from the offset `since` on. Answers of different times can
 * miss a row that has moved from the range of the later one into that of the earlier one.
 */
export function coversAtOnce(
  answers: Iterable<Known>,
  selection: Selection,
  since: number,
  last?: string,
): boolean {
  const all = [...answers].filter(({ span: [, until] }) => until >= since);
  if (!covers(all, selection, last)) return false;
  const rightAt = (moment: number): Known[] =>
    all.filter(({ span: [from, until] }) => from <= moment && moment <= until);
  const moments = new Set(all.map(({ span: [from] }) => from));
  return [...moments].some((moment) => covers(rightAt(moment), selection, last));
}

/** The earliest offset at which the server can have had all of these rows. */
export const sinceOf = (
  rows: readonly (readonly [unknown, { readonly offset: number }])[],
): number => rows.reduce((highest, [, { offset }]) => Math.max(highest, offset), -1);
