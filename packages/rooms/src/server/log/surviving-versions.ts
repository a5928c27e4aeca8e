/** Finds out whether a log that may have been restored has a version of a row. */
import type { FollowedPartition } from './followed-partition.ts';
import { ERASED_VERSION, resentVersionKeyOf, tagOf, type RowVersion } from './row-versions.ts';

/** The offset of the record that stands for the version, if a page has sent it again or an erasure has replaced it. 'erased' if that has deleted the row. */
export const standInOf = (
  partition: FollowedPartition,
  room: string,
  { tag }: RowVersion,
): Promise<number | 'erased' | undefined> =>
  partition.ask(({ writes }) => {
    const key = resentVersionKeyOf(tag);
    if (typeof writes.find(room, key, ERASED_VERSION) === 'object') return 'erased';
    const found = writes.find(room, key, 0);
    return typeof found === 'object' ? found.offset : undefined;
  });

/**
 * Whether the log has not been restored to a point in front of this version, which existed at the time `atMs`.
 *
 * @param mayBeResent - whether the version also counts if it has returned at its former offset. That shows nothing about earlier ones.
 */
export async function hasSurvived(
  partition: FollowedPartition,
  room: string,
  { offset, tag }: RowVersion,
  atMs: number,
  mayBeResent: boolean,
): Promise<boolean> {
  // If compaction has removed the version, any later record from that time proves it.
  for (let step = 0; offset + step < partition.nextOffset; step = 2 * step + 1) {
    const [record] = await partition.readAll([offset + step]);
    if (record === undefined || record.mark === 'gap') continue;
    const isOld = record.timestampMs <= atMs;
    if (step > 0) return isOld;
    return record.room === room && tagOf(record) === tag && (isOld || mayBeResent);
  }
  return false;
}
