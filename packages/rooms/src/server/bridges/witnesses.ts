/** Finds out whether a log still has a write of a bridge. A log that was restored from a backup may lack it. */
import { visitAt } from '../erasure/steps.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Witness } from './api.ts';
import type { Source } from './chunks.ts';

/** Other writes can end in the same batch, so the write is sought among this many records at a time. */
const RECORDS_PER_STEP = 1000;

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
  const start = await partition.client.offsetAt('start');
  for (let before = end; before > start; before -= RECORDS_PER_STEP) {
    if (partition.hasCaughtUp) return undefined;
    if (await isInStep(partition, source, witness, before)) return true;
  }
  return false;
}

/** Whether the write, or a later one of its source to its room, is among the last records below the offset `before`. */
async function isInStep(
  partition: FollowedPartition,
  { writer }: Source,
  { room, position }: Witness,
  before: number,
): Promise<boolean> {
  const offsets = new Set<number>();
  for (let offset = Math.max(0, before - RECORDS_PER_STEP); offset < before; offset++)
    offsets.add(offset);
  let isFound = false;
  await visitAt(partition, offsets, (record) => {
    const source = record.room === room ? record.group?.source : undefined;
    isFound ||= source?.writer === writer && source.sequence >= position;
  });
  return isFound;
}
