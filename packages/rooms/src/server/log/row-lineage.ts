/**
 * Finds out whether a row is still the one that had its key at some point, where the store may lack the note of a reuse
 * (reused-keys.ts). Compaction and erasures remove a deletion only together with all earlier versions of its key. So if the log has
 * a version from that point, it also has every deletion since.
 */
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';
import { readOnward } from './read-onward.ts';

/** The last offset that somebody had seen, or the time at which they did something. */
export type Point = { readonly offset: number } | { readonly atMs: number };

/** 'kept' also stands for a new row whose key no other row has had since the point. */
export type Lineage =
  | { readonly type: 'kept' }
  | { readonly type: 'reused'; readonly deletion: LogRecord; readonly first: LogRecord | undefined }
  | { readonly type: 'unknown'; readonly first: LogRecord | undefined };

/** The most versions that are read for one row. */
const VERSIONS_MAX = 1000;
const VERSIONS_PER_READ = 16;

const KEPT: Lineage = { type: 'kept' };

export const isAtOrBefore = (
  { offset, acceptedMs }: Pick<LogRecord, 'offset' | 'acceptedMs'>,
  point: Point,
): boolean => ('atMs' in point ? acceptedMs <= point.atMs : offset <= point.offset);

/** Whether the log had all records in front of the offset `end` at that point. False if in doubt. */
export async function hadReached(
  partition: FollowedPartition,
  end: number,
  point: Point,
): Promise<boolean> {
  if ('offset' in point) return end <= point.offset + 1;
  if (end <= 0) return true;
  let record = await partition.recordAt(end - 1);
  for (let from = end; record === undefined && from < partition.nextOffset;) {
    const { records, next } = await readOnward(partition, from);
    record = records.find(({ mark }) => mark !== 'gap');
    from = next;
  }
  return record !== undefined && record.timestampMs <= point.atMs;
}

/** For a row that has changed since the point, and of whose key the store has noted no reuse since. `onSearch` gets the number of its versions. */
export async function lineageOf(
  partition: FollowedPartition,
  row: LogRecord,
  point: Point,
  onSearch: (versions: number) => void,
): Promise<Lineage> {
  const { wholeFrom } = partition;
  const { reusesFrom, prunedTo } = await partition.ask((store) => ({
    reusesFrom: store.reusesFrom,
    prunedTo: store.history.prunedTo,
  }));
  if (await hadReached(partition, Math.max(wholeFrom, reusesFrom), point)) return KEPT;
  const isAllListed = await hadReached(partition, Math.max(wholeFrom, prunedTo), point);
  const offsets = new Set<number>();
  await partition.ask((store) => store.versions(row.room, [row.key!], (it) => offsets.add(it)));
  onSearch(offsets.size);
  const earlier = [...offsets].filter((it) => it < row.offset).sort((one, other) => other - one);
  // The log need not have a version if the store has seen it, and would have noted a row that replaces a deletion there.
  if ('offset' in point && wholeFrom <= point.offset + 1) {
    const isListed = isAllListed || (await partition.ask((store) => isInPlace(store, row, point)));
    if (isListed && !earlier.some((it) => it > point.offset && it < reusesFrom)) return KEPT;
  }
  return searchLog(partition, row, point, earlier, isAllListed);
}

/** Whether the row's own entry, from which the cleanup drops nothing, lists all versions since the offset. */
function isInPlace(
  { rooms, rows }: RoomStore,
  { room, key }: LogRecord,
  { offset }: { readonly offset: number },
): boolean {
  let first = Infinity;
  Array.from(rows.lastVersions(rooms.get(room).key, key!, (it) => (first = Math.min(first, it))));
  return first <= offset;
}

/** `earlier` has the offsets of the row's former versions, newest first, and perhaps some of other rows. */
async function searchLog(
  partition: FollowedPartition,
  row: LogRecord,
  point: Point,
  earlier: readonly number[],
  isAllListed: boolean,
): Promise<Lineage> {
  if (row.group?.isAnew) return { type: 'reused', deletion: row, first: row };
  /** The earliest version so far, unless the log has lost it. */
  let first: LogRecord | undefined = row;
  let isWhole = isAllListed;
  for (let at = 0; at < earlier.length; at += VERSIONS_PER_READ) {
    if (at >= VERSIONS_MAX) return { type: 'unknown', first: undefined };
    const offsets = earlier.slice(at, at + VERSIONS_PER_READ);
    const records = await partition.readAll(offsets.toReversed());
    for (const offset of offsets) {
      const record = records.find((it) => it.offset === offset && it.mark !== 'gap');
      if (record === undefined) {
        if (isWhole && 'offset' in point && offset <= point.offset) return KEPT;
        first = undefined;
        isWhole = false;
        continue;
      }
      if (record.room !== row.room || record.key !== row.key || record.mark !== undefined) continue;
      if (record.value === null) return { type: 'reused', deletion: record, first };
      if (isAtOrBefore(record, point)) return KEPT;
      if (record.group?.isAnew) return { type: 'reused', deletion: record, first: record };
      first = record;
    }
  }
  return isWhole ? KEPT : { type: 'unknown', first };
}
