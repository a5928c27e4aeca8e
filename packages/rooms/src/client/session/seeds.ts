/** Compares the device's copies with preloaded records, where their offsets do not tell which are later. */
import { mayHidePartOf } from '../../records/hidden-fields.ts';
import type { Position } from '../../records/room-record.ts';
import type { Seed } from '../link.ts';
import type { CopyName } from '../storage/format.ts';
import { isSameRecord } from '../store/same-record.ts';
import { isClearlyBefore, isUndone, reachedOf, type Reached } from '../undone.ts';
import type { Context } from './part.ts';
import type { Records } from './stored-copy.ts';

export function reachedBy({ records, atMs, changedAt = -1 }: Seed): Reached {
  const last = records.at(-1)!;
  return reachedOf(changedAt > last.offset ? { ...last, offset: changedAt } : last, atMs);
}

/**
 * Ends the copies of a topic if preloaded rows show that the server was restored after them. Only rows that end with a blank
 * record can show that, because the last record of others may have been followed by a deletion.
 */
export function endUndoneCopies(
  { cache, outbox }: Context,
  lane: Omit<CopyName, 'kind'>,
  seed: Seed,
): void {
  if (seed.records.at(-1)!.key !== null) return;
  const preloaded = reachedBy(seed);
  const earlier = [...cache.heads].flatMap(([key, { room, topic, position, knownAtMs, live }]) => {
    const state = reachedOf(position, knownAtMs);
    const isOfLane = room === lane.room && topic.split('?')[0] === lane.topic;
    return isOfLane && isClearlyBefore(state, preloaded) ? { key, state, live } : [];
  });
  const undone = earlier.filter(({ state }) => isUndone(state, preloaded));
  if (undone.length === 0 || undone.some(({ key }) => cache.isLive(key))) return;
  const restoredAt = Math.max(...undone.map(({ live }) => live?.connection ?? 0)) + 1;
  cache.renewStamps();
  outbox.onTakenBack(lane);
  outbox.strip(({ room, topic }) => room === lane.room && topic === lane.topic);
  for (const { key } of earlier) if (!cache.isLive(key)) cache.undo(key, restoredAt);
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
