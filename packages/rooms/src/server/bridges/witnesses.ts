/** Finds out whether a log still has a write of a bridge. A log that was restored from a backup may lack it. */
import { visitAt } from '../erasure/steps.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { despiteLeaderChange } from '../log/leader-change.ts';
import type { Witness } from './api.ts';
import type { Source } from './chunks.ts';

/** Other writes can end in the same batch, so the write is sought among this many records at a time. */
const RECORDS_PER_STEP = 1000;
/** A bridge writes up to so many changes at once, and those of different rooms in any order. */
const UNORDERED_MAX = 4000;

/**
 * Searches the log itself, so that a bridge need not wait for a store that is being built. Resolves with undefined if the
 * store has caught up meanwhile, because it then gives the answer faster.
 *
 * A store that is being converted may also know a write whose record has left the log. The answer here is false then. The
 * bridge takes a new id and reconciles its tables, which costs time but loses nothing.
 */
export async function searchLog(
  partition: FollowedPartition,
  source: Source,
  witness: Witness,
): Promise<boolean | undefined> {
  if (partition.hasCaughtUp) return undefined;
  const end = await partition.endOffset();
  const likelyEnd = witness.endOffset ?? end;
  if (await isInStep(partition, source, witness, Math.min(likelyEnd, end))) return true;
  // The log has become shorter, so it was restored.
  if (end < likelyEnd) return false;
  const start = await despiteLeaderChange(partition, () => partition.client.offsetAt('start'));
  for (let before = end; before > start; before -= RECORDS_PER_STEP) {
    if (partition.hasCaughtUp) return undefined;
    if (await isInStep(partition, source, witness, before)) return true;
  }
  return false;
}

/** The highest position of the source in the partition, or -1. The search goes backwards, and ends at records from before `afterMs`. */
export async function lastPositionIn(
  partition: FollowedPartition,
  { writer }: Source,
  afterMs: number,
): Promise<number> {
  let start = await despiteLeaderChange(partition, () => partition.client.offsetAt('start'));
  let last = -1;
  for (let before = await partition.endOffset(); before > start; before -= RECORDS_PER_STEP) {
    await visitAt(partition, stepBefore(before), ({ group, offset, timestampMs, writer: by }) => {
      // A Kafka program can give its records any time.
      if (by !== undefined && timestampMs < afterMs) start = Math.max(start, offset);
      if (group?.source?.writer !== writer) return;
      if (last < 0) start = Math.max(start, offset - UNORDERED_MAX);
      last = Math.max(last, group.source.sequence);
    });
  }
  return last;
}

function stepBefore(before: number): Set<number> {
  const offsets = new Set<number>();
  for (let offset = Math.max(0, before - RECORDS_PER_STEP); offset < before; offset++)
    offsets.add(offset);
  return offsets;
}

/** Whether the write, or a later one of its source to its room, is among the last records below the offset `before`. */
async function isInStep(
  partition: FollowedPartition,
  { writer }: Source,
  { room, position }: Witness,
  before: number,
): Promise<boolean> {
  let isFound = false;
  await visitAt(partition, stepBefore(before), (record) => {
    const source = record.room === room ? record.group?.source : undefined;
    isFound ||= source?.writer === writer && source.sequence >= position;
  });
  return isFound;
}
