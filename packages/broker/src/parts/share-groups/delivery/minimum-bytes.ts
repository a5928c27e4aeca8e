/**
 * Checks whether the partitions in a ShareFetch request have at least fetch.min.bytes of data available. The broker
 * checks this before it acquires any records for the consumer, because acquired records would stay locked while the
 * request waits for more data.
 */
import type { ServedPartition, TakeRequest } from './served-partition.ts';

/** Whether members can get this many bytes from the partitions. Returns no promise if the records are in memory. */
export const haveBytes = (
  sources: readonly ServedPartition[],
  wanted: number,
  isolation: TakeRequest['isolation'],
): boolean | Promise<boolean> => {
  let found = 0;
  for (let n = 0; n < sources.length && found < wanted; n++) {
    const size = sources[n]!.available(isolation, wanted);
    if (size instanceof Promise)
      return size.then((it) => haveBytes(sources.slice(n + 1), wanted - found - it, isolation));
    found += size;
  }
  return found >= wanted;
};
