/** Finds out whether a log still has a write of a bridge. A log that was restored from a backup may lack it. */
import { visitAt } from '../erasure/steps.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Witness } from './api.ts';
import type { Source } from './chunks.ts';

/** Other writes can end in the same batch, so the write is sought among this many records. */
const SEARCHED_RECORDS = 1000;

/**
 * Resolves with the last position that the source has written to the room, or with -1. While the store is being built, it
 * resolves with the position of `witness` instead if it finds that write in the log.
 */
export async function lastPositionOf(
  partition: FollowedPartition,
  source: Source,
  room: string,
  witness: Witness,
): Promise<number> {
  if (!partition.hasCaughtUp) {
    // After a failed search the store gives the answer, or reports why the log cannot be read.
    const isFound = await isInLog(partition, source, witness).catch(() => false);
    if (isFound) return witness.position;
  }
  return partition.whenSynced(() => storedPositionOf(partition, source, room));
}

export const storedPositionOf = (
  partition: FollowedPartition,
  { writer }: Source,
  room: string,
): Promise<number> => partition.ask(({ writes }) => writes.last(room, writer));

async function isInLog(
  partition: FollowedPartition,
  { writer }: Source,
  { room, position, endOffset = Infinity }: Witness,
): Promise<boolean> {
  const end = Math.min(endOffset, await partition.endOffset());
  const offsets = new Set<number>();
  for (let offset = Math.max(0, end - SEARCHED_RECORDS); offset < end; offset++)
    offsets.add(offset);
  let isFound = false;
  await visitAt(partition, offsets, (record) => {
    const source = record.room === room ? record.group?.source : undefined;
    isFound ||= source?.writer === writer && source.sequence >= position;
  });
  return isFound;
}
