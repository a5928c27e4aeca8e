/** Finds the rows of a room that were written last, in steps. One that changes meanwhile may be left out. */
import { TABLE_MARK, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { ROWS_PER_STEP } from '../log/select-rows.ts';

const KEYS_PER_STEP = 1024;

export interface LatestRows {
  readonly room: string;
  /** Empty for all rows, with those of all tables. */
  readonly table: string;
  readonly before: number;
  readonly count: number;
}

/** One step. It returns the offsets, newest first, when it has them all. It changes nothing before it has read. */
type Search = (store: RoomStore) => number[] | undefined;

/** Oldest first. One search is quick for a small table and the other for a busy one, so they take turns. */
export async function latestOffsets(
  partition: FollowedPartition,
  request: LatestRows,
): Promise<number[]> {
  const wanted = { ...request, before: Math.min(request.before, partition.nextOffset) };
  const searches = wanted.table ? [byKey(wanted), byOffset(wanted)] : [byOffset(wanted)];
  for (;;)
    for (const search of searches) {
      const offsets = await partition.ask((store) => store.step(() => search(store)));
      if (offsets !== undefined) return offsets.reverse();
    }
}

function byOffset({ room, table, before, count }: LatestRows): Search {
  const range = { after: -1, before };
  const offsets: number[] = [];
  return (store) => {
    const { rows, isAll } = store.rows.between(room, range, {
      count: ROWS_PER_STEP,
      isBackward: true,
    });
    for (const { record } of rows) {
      range.before = record.offset;
      if (table === '' || tableOfKey(record.key) === table) offsets.push(record.offset);
    }
    return isAll || offsets.length >= count ? offsets.slice(0, count) : undefined;
  };
}

function byKey({ room, table, before, count }: LatestRows): Search {
  // A space is the character behind the mark.
  const range = { from: storedKeyOf(table, ''), to: `${TABLE_MARK}${table} `, isBackward: true };
  let offsets: number[] = [];
  return (store) => {
    const entries = [];
    for (const entry of store.rows.keys(room, range, KEYS_PER_STEP))
      if (entries.push(entry) === KEYS_PER_STEP) break;
    for (const [key, exists, offset] of entries) {
      range.to = key;
      if (exists && offset < before) offsets.push(offset);
    }
    offsets = offsets.sort((a, b) => b - a).slice(0, count);
    return entries.length < KEYS_PER_STEP ? offsets : undefined;
  };
}
