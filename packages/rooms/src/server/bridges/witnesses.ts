/** Finds out whether a log still has a write of a bridge. A log that was restored from a backup may lack it. */
import { visitAt } from '../erasure/steps.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Witness } from './api.ts';
import type { Source } from './chunks.ts';

/** Other writes can end in the same batch, so the write is sought among this many records. */
const SEARCHED_RECORDS = 1000;

/** Searches the log itself, so it needs no store. */
export async function isInLog(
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
