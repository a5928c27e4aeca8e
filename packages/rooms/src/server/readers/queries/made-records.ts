/** The records of an answer that are not in the log. */
import { utf8Encode } from '@odradek/protocol/core';
import { edgeBehind } from '../../../queries/cut-keys.ts';
import { TEXT_GOES_ON } from '../../../queries/index-key.ts';
import { patchOf } from '../../../queries/relations/summary-patch.ts';
import { SUMMARY_KEY, type Summary } from '../../../queries/virtual-topic.ts';
import { hashOfText } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord, NO_HEADERS } from '../../log/log-record.ts';

/** How far the store has come. The offset is -1 in an empty log, and a page must not get that as its position. */
export const positionOf = (partition: FollowedPartition): Position => ({
  offset: partition.nextOffset - 1,
  timestampMs: partition.latestMs,
});

/** Sets the position of a page's copy. */
export const blankRecord = ({ offset, timestampMs }: Position): LogRecord =>
  new LogRecord({ offset, timestampMs, key: null, value: null, headers: NO_HEADERS });

export interface LastRow {
  readonly key: string;
  /** Only the `edgeBehind` it, if the row `isShortened`. */
  readonly indexKey: string;
  readonly isShortened?: true;
}

/** Of a window. It names a last row with a long text, so that nobody has to keep or send that row's index key. */
export function summaryUpTo(last: LastRow | undefined, isDescending: boolean): Summary {
  if (last === undefined) return {};
  const { key, indexKey, isShortened } = last;
  if (isShortened) return { last: indexKey, lastKey: key };
  if (!indexKey.includes(TEXT_GOES_ON)) return { last: indexKey };
  return { last: edgeBehind(indexKey, isDescending), lastKey: key };
}

/** Of a query with a sieve. `last` is as in `Summary`. */
export function sievedSummaryUpTo(last: string | undefined, isDescending: boolean): Summary {
  if (!last?.includes(TEXT_GOES_ON)) return { ...(last !== undefined && { last }), links: [] };
  return { last, lastRun: edgeBehind(last, isDescending), links: [] };
}

const textOf = ({ count, last, lastRun, lastKey, links, groups }: Summary): string =>
  JSON.stringify({
    count,
    last: lastRun ?? last,
    wholeLast: lastRun && last,
    lastKey,
    links,
    groups,
  });

/**
 * Its offset is in no range of a comparison, and is no position. Its time stands for its content in a digest. With `before`, which
 * the page must have, it may be a patch.
 */
export function summaryRecord(summary: Summary, before?: Summary): LogRecord {
  const text = textOf(summary);
  const patch = before && JSON.stringify(patchOf(textOf(before), text));
  const blank = blankRecord({ offset: -1, timestampMs: hashOfText(text) });
  return Object.assign(blank, {
    key: SUMMARY_KEY,
    value: utf8Encode(patch && patch.length < text.length ? patch : text),
  });
}

/** For a row that has left an answer. It tells neither why, nor through whom. */
export const tombstoneOf = (key: string, position: Position): LogRecord =>
  Object.assign(blankRecord(position), { key });
