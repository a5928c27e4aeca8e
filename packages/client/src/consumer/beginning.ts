/** Finds where a consumer begins if `from` is an offset or `{ last }`. */
import { ErrorCode } from '@odradek/protocol/core';
import { fetchApi } from '../api.ts';
import type { Cluster } from '../cluster.ts';
import { prepareCodecs } from '../codecs.ts';
import { BrokerError, NoOffset, check } from '../errors.ts';
import { Fetched } from './fetched.ts';
import { lookUpOffsets, timestampOf } from './offset-lookup.ts';
import type { CountedStart } from './partition-state.ts';
import { keyOf } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

const FETCH_BYTES = 1024 * 1024;

export const isCounted = (from: unknown): from is CountedStart =>
  typeof from === 'number' || (from as { last?: unknown } | undefined)?.last !== undefined;

/** Throws RangeError unless `from` says where to begin. */
export function checkFrom<T>(from: T): T {
  const { last, timestampMs } = Object(from) as { last?: unknown; timestampMs?: unknown };
  const count = typeof from === 'number' ? from : last;
  const isValid =
    count === undefined
      ? ['earliest', 'latest', 'none'].includes(from as string) ||
        Number.isFinite(Number(timestampMs))
      : Number.isSafeInteger(count) && (count as number) >= 0 && timestampMs === undefined;
  if (isValid) return from;
  throw new RangeError(
    `\`from\` must be 'earliest', 'latest', 'none', an offset, { last } or { timestampMs }, with whole numbers from 0 on, and is ${typeof from === 'object' ? JSON.stringify(from) : String(from)}`,
  );
}

/** Returns an offset for each partition, in the same order. Asks once, without retries. */
export async function findBeginnings(
  cluster: Cluster,
  wanted: readonly (TopicPartition & { readonly from: CountedStart })[],
  isReadCommitted: boolean,
): Promise<readonly number[]> {
  const lookUp = (at: 'earliest' | 'latest', isCommitted: boolean) =>
    lookUpOffsets(
      cluster,
      wanted.map((each) => ({ ...each, timestamp: timestampOf(at) })),
      isCommitted,
    );
  const starts = await lookUp('earliest', false);
  const [ends, readableEnds] = await Promise.all([
    lookUp('latest', false),
    lookUp('latest', isReadCommitted),
  ]);
  return Promise.all(
    wanted.map(async (each) => {
      const { topic, partition, from } = each;
      const [start, end, readableEnd] = [starts, ends, readableEnds].map(
        (found) => found.get(keyOf(each))!.offset,
      ) as [number, number, number];
      if (typeof from !== 'number') {
        let missing = from.last;
        let below = readableEnd;
        // Not every offset has a record. So the search goes back in growing steps, and counts the records.
        for (let step = missing; missing > 0 && below > start; step *= 2) {
          const first = Math.max(start, below - step);
          const offsets = await lastOffsets(cluster, each, first, below, missing, isReadCommitted);
          missing -= offsets.length;
          below = missing === 0 ? offsets[0]! : first;
        }
        return below;
      }
      if (from > end)
        throw new NoOffset(
          `${topic}-${partition}: \`from\` is offset ${from}, but the log ends at ${end}. To begin at a time, pass { timestampMs }`,
        );
      if (from > 0 && from < start)
        cluster.report(
          new NoOffset(
            `${topic}-${partition}: offsets ${from} to ${start - 1} are deleted, so reading begins at ${start}`,
          ),
        );
      return Math.max(from, start);
    }),
  );
}

/** The offsets of the last `count` records that the consumer would get from `first` to before `below`. */
async function lastOffsets(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  first: number,
  below: number,
  count: number,
  isReadCommitted: boolean,
): Promise<readonly number[]> {
  let offsets: number[] = [];
  for (let fetchOffset = first; fetchOffset < below; offsets = offsets.slice(-count)) {
    const leader = cluster.leaderOf(topic, partition);
    if (leader === undefined)
      throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, { topic, partition });
    const response = await cluster.ask(leader, fetchApi, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: FETCH_BYTES,
      isolationLevel: isReadCommitted ? 1 : 0,
      topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }] }],
      forgottenTopicsData: [],
    });
    check(response.errorCode, { api: 'Fetch' });
    const { errorCode, records, abortedTransactions } = response.responses[0]!.partitions[0]!;
    // If the log has changed meanwhile, the next attempt looks up its ends again.
    const isMoved = errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
    check(errorCode, { topic, partition, ...(isMoved && { retriable: true }) });
    await prepareCodecs(cluster, response);
    const fetched = new Fetched(records ?? new Uint8Array(0), abortedTransactions);
    const { nextOffset = fetchOffset } = fetched;
    if (nextOffset <= fetchOffset) {
      // Compaction has removed the rest, unless the broker only throttles this client.
      if (response.throttleTimeMs > 0)
        throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, { topic, partition });
      break;
    }
    while (!fetched.isRead)
      for (const { offset } of fetched.read(cluster.host, topic, partition, fetchOffset).records)
        if (offset < below) offsets.push(offset);
    fetchOffset = nextOffset;
  }
  return offsets;
}
