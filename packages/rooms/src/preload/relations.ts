/** The related rows of a preloaded answer. */
import { serdes } from '@odradek/client/serdes';
import type { RoomMessage } from '../client/api.ts';
import { isNewer } from '../client/front/messages.ts';
import type { QuerySnapshot } from '../client/front/queries/api.ts';
import { withRelated, type Plan } from '../queries/relations/plan.ts';
import {
  chainOf,
  partOfLink,
  selectionOfChain,
  selectionOfLink,
} from '../queries/relations/steps.ts';
import { countInFront, isWithin, ALL_KEYS } from '../queries/ranges.ts';
import { selectedOf } from '../queries/selected-rows.ts';
import type { Selection } from '../queries/selection.ts';
import { ABOVE } from '../queries/index-key.ts';
import { SUMMARY_KEY, nameOf, type Summary } from '../queries/virtual-topic.ts';
import { firstRows } from './first-snapshot.ts';
import { unescaped, unpacked, type Preloaded, type PreloadedRecord } from './format.ts';

export interface PreloadedRelations {
  /** What a page follows for a window of the query's own rows. */
  followedFor(window: Selection): Selection;
  /** Of all relations. */
  rows(): PreloadedRecord[];
  /** For the count at this position. */
  readonly countOf: (at: number, link: string) => number | undefined;
  /** Undefined if a schema is asynchronous. */
  addTo<V>(first: QuerySnapshot<V>): QuerySnapshot<V> | undefined;
}

/** Undefined unless the server has read just these relations. */
export function preloadedRelations(
  topic: string,
  own: Selection,
  { branches, sieve }: Plan,
  { related }: Preloaded,
): PreloadedRelations | undefined {
  const root = sieve ? { ...own, sieve } : own;
  const parts = branches.map((_, at) => {
    const name = nameOf(topic, selectionOfChain(chainOf(root, branches, at)));
    return related?.find((it) => unescaped(it.topic) === name)?.records;
  });
  if (parts.includes(undefined)) return undefined;

  const summaries: Map<string, number | string | undefined>[] = [];

  function linksOf(at: number): ReadonlyMap<string, number | string | undefined> {
    if (summaries[at]) return summaries[at];
    const summary = unpacked(parts[at]!.find((it) => it[3] === SUMMARY_KEY)!).value!;
    const { links } = serdes.json.deserialize(summary) as Summary;
    summaries[at] = new Map(links!.map(([link, countOrLast]) => [link, countOrLast]));
    return summaries[at];
  }

  const countOf = (at: number, link: string): number | undefined =>
    linksOf(at).get(link) as number | undefined;

  function addTo<V>(first: QuerySnapshot<V>): QuerySnapshot<V> | undefined {
    let { isComplete } = first;
    let isDecoding = false;
    const answers = branches.map(({ relation, step }, at) => {
      const records = parts[at]!.map(unpacked);
      const rows = records.filter(({ key }) => key).map((row) => [row.key!, row] as const);
      const all = { ...step, ranges: ALL_KEYS, isDescending: false, limit: Infinity };
      const placed = selectedOf(relation.of, all, rows);
      isComplete &&= placed.length === rows.length;
      return placed;
    });
    const rows = withRelated<RoomMessage<V>>(branches, first.rows, (at, link) => {
      const { relation, step } = branches[at]!;
      const placed = answers[at]!;
      isComplete &&= linksOf(at).has(link);
      if (step.limit === 0) return countOf(at, link) ?? 0;
      const part = partOfLink(step, link);
      const { ranges } = selectionOfLink(step, link);
      const [from, to] = [part, part + ABOVE].map((end) =>
        countInFront(placed, (it) => it[2] < end),
      );
      const records = placed
        .slice(from, to)
        .flatMap(([, row, place]) => (isWithin(ranges, place) ? (row as PreloadedRecord) : []));
      if (step.isDescending) records.reverse();
      isComplete &&= !records.some((it) => isNewer(relation.of, it));
      const found = firstRows<V>(relation.of, { records, hasOlder: false, completeAtMs: 0 });
      isDecoding ||= found === undefined;
      return [...(found?.rows.values() ?? [])];
    });
    return isDecoding ? undefined : { ...first, rows, isComplete };
  }

  const rows = (): PreloadedRecord[] =>
    parts.flatMap((it) => it!.map(unpacked)).filter(({ key }) => key);
  const followedFor = (window: Selection): Selection =>
    sieve ? selectionOfChain([{ ...window, sieve }]) : window;
  return { followedFor, rows, countOf, addTo };
}
