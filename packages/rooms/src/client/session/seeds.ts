/** Compares the device's copies with preloaded records, where their offsets do not tell which are later. */
import { mayHidePartOf } from '../../records/hidden-fields.ts';
import type { Position } from '../../records/room-record.ts';
import type { Seed } from '../link.ts';
import { isSameRecord } from '../store/same-record.ts';
import { reachedOf, type Reached } from '../undone.ts';
import type { Records } from './stored-copy.ts';

export function reachedBy({ records, atMs, highMs, changedAt = -1 }: Partial<Seed>): Reached {
  const { offset = -1, timestampMs = 0 } = records?.at(-1) ?? {};
  return reachedOf({ offset: Math.max(offset, changedAt), timestampMs }, atMs, undefined, highMs);
}

/**
 * For a copy under a view and preloaded rows that have the same offset, which is a tie.
 * Whether the two differ, and the preloaded rows are the better ones. The clocks decide that only if those have a row or a field
 * that the copy lacks. Otherwise it is safe to prefer them, whichever is later.
 */
export function winsTie(
  { records, atMs = 0 }: Seed,
  rows: Records,
  position: Position,
  viewedAtMs: number,
): boolean {
  const last = records.at(-1)!;
  if (last.offset !== position.offset) return false;
  const preloaded = records.filter(({ key, value }) => key !== null && value);
  const differing = preloaded.filter((row) => !isSameRecord(row, rows.get(row.key!)));
  // The times differ if the two were made for different data of the user (server/readers/queries/user-stamp.ts).
  const isSame =
    last.timestampMs === position.timestampMs &&
    preloaded.length === rows.size &&
    differing.length === 0;
  if (isSame) return false;
  return (
    atMs > viewedAtMs ||
    differing.every((row) => {
      const stored = rows.get(row.key!);
      return stored?.offset === row.offset && !mayHidePartOf(stored, row);
    })
  );
}
