/** A loop without a view learns of deletions from the stored tombstones, but these are kept only for a while. */
import { REMEMBERED_MS } from '../../../store/state/room-store.ts';
import { hasNoRowBehind } from '../../../store/state/rooms.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';

/**
 * Whether a tombstone behind the offset `after` may have expired while a loop was away. Other readers name no `awayMs`, and
 * neither does a loop of an earlier release, which a reset would make repeat its rows.
 */
export function mayLackTombstones(
  partition: FollowedPartition,
  room: string,
  after: number,
  awayMs: number | undefined,
): boolean {
  if (awayMs === undefined) return false;
  const hasSeenAll = after + 1 >= partition.wholeFrom;
  // A store that was built from a compacted log has only the tombstones that the log had left.
  const keptMs = hasSeenAll ? REMEMBERED_MS : Math.min(REMEMBERED_MS, partition.tombstonesMs);
  if (awayMs < keptMs && after + 1 >= partition.logStart) return false;
  const entry = partition.peek(({ rooms }) => rooms.get(room));
  // The store forgets a room whose last tombstone has expired.
  const isUnchanged = entry !== undefined && entry.id > 0 && hasNoRowBehind(entry, after);
  return !(hasSeenAll && isUnchanged);
}
