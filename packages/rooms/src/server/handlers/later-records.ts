import type { FollowedPartition } from '../log/followed-partition.ts';

const RECORDS_PER_STEP = 64;

/** The offset from which all records below `until` have a later time than `timeMs`. It is `until` if the last one has not. */
export async function startOfLaterRecords(
  partition: FollowedPartition,
  { from, until }: { readonly from: number; readonly until: number },
  timeMs: number,
): Promise<number> {
  const first = Math.max(from, partition.logStart);
  let start = until;
  for (let end = until; end > first; end -= RECORDS_PER_STEP) {
    const length = Math.min(RECORDS_PER_STEP, end - first);
    const records = await partition.readAll(Array.from({ length }, (_, at) => end - length + at));
    for (const { offset, timestampMs, mark } of records.toReversed()) {
      // A move has written it, at a time of its own.
      if (mark === 'gap') continue;
      if (timestampMs <= timeMs) return start;
      start = offset;
    }
  }
  return start;
}
