/**
 * A restore can lose the deletion of a row together with the new row that has taken its key. If the new row's author returns first,
 * the write would pass for a change of the former row, and so take over its children. So its basis says that the key may have
 * belonged to another row, and lost-basis.ts then wants the very rows that the write had met.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { isKeyReused } from '../log/reused-keys.ts';
import { tagOf } from '../log/row-versions.ts';
import { isGuardedRow, type Basis, type Touched } from './basis.ts';
import type { Place } from './orphans.ts';

/** Whether the write creates a guarded row, or changes one whose key has belonged to another. */
export async function takesKey(
  place: Place,
  partition: FollowedPartition,
  { written, rows }: Touched,
): Promise<boolean> {
  const keys = written.flatMap(({ key, value }) =>
    value && isGuardedRow(place, key) ? [key] : [],
  );
  if (keys.length === 0) return false;
  const met = new Set(rows.map(({ key }) => key));
  if (keys.some((key) => !met.has(key))) return true;
  return partition.ask((store) => keys.some((key) => isKeyReused(store, place.room, key)));
}

/** Whether a lost write with the basis `first` would replace a row that may have had its key before. It replaces the rows `changed`. */
export const mayMeetFormerRow = (
  first: Basis,
  changed: readonly LogRecord[],
  acceptedMs: number,
): boolean =>
  first.takesKey === true &&
  changed.some(
    (row) => row.acceptedMs < acceptedMs && !first.listed.some(({ tag }) => tag === tagOf(row)),
  );
