/**
 * Lets a consumer begin at an offset, or with the last records. This is built on `seek`, and not into the consumer,
 * because a page that uses only the consumer should not have to load it.
 */
import { pickOptions } from '@odradek/ports/options';
import { ErrorCode } from '@odradek/protocol/core';
import { fetchApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodecs } from '../records/codecs.ts';
import {
  CONSUMER_OPTIONS,
  type ConsumerOptions,
  type ResetPolicy,
} from '../consumer/consumer-options.ts';
import { Consumer } from '../consumer/consumer.ts';
import { Fetched } from '../consumer/fetched.ts';
import { lookUpOffsets, timestampOf } from '../consumer/offset-lookup.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, NoOffset, check } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';

/** An offset, or the last records of a partition. */
type CountedStart = number | { readonly last: number };

/** Where reading begins in a partition. */
export type Beginning = ResetPolicy | number | { readonly last: number };

/** The options of a consumer that can also begin at an offset, or with the last records. */
export interface BeginningOptions extends Omit<ConsumerOptions, 'from'> {
  /**
   * Where to begin in each partition when no offset is committed, or when the offset is not in the log any more:
   *
   * - 'earliest' or 'latest': at the oldest record, or with the records that are sent from now on.
   * - A number: at this offset. Beyond the end of the log, reading fails with `NoOffset`. If the offset is deleted,
   *   reading begins at the oldest record, and `onError` is told (except for offset 0).
   * - `{ last: 50 }`: with the last 50 records of each partition. Offsets without a record do not count.
   * - `{ timestampMs }`: at the first record of this time or later.
   * - 'none': reading fails with `NoOffset`.
   *
   * An offset and `last` apply only to the beginning. If a later position is not in the log, the consumer continues at
   * the oldest record. A function can choose for each partition. Partitions that are added to a subscribed topic later
   * are read from their start.
   *
   * @defaultValue 'latest'
   */
  readonly from?: Beginning | ((topic: string, partition: number) => Beginning);
}

const FETCH_BYTES = 1024 * 1024;

/**
 * Creates a consumer of one topic. A member of a group begins at the right place by itself. After `assign`, call
 * `begin` before you take a record.
 *
 * @throws RangeError when `from` makes no sense
 */
export function consumerWithBeginning(
  cluster: Cluster,
  given: BeginningOptions,
): { readonly consumer: Consumer; readonly begin: () => Promise<void> } {
  const { from = 'latest', ...options } = pickOptions(given, CONSUMER_OPTIONS);
  if (typeof from !== 'function') checkFrom(from);
  if (typeof from !== 'function' && !isCounted(from))
    return { consumer: new Consumer(cluster, { ...options, from }), begin: async () => {} };
  const beginningOf = (topic: string, partition: number): Beginning =>
    typeof from === 'function' ? checkFrom(from(topic, partition)) : from;
  let partitionCount: number | undefined;
  const seek = async (partitions: readonly TopicPartition[]): Promise<void> => {
    const counted = partitions.flatMap((each) => {
      const beginning = beginningOf(each.topic, each.partition);
      return isCounted(beginning) ? [{ ...each, from: beginning }] : [];
    });
    if (counted.length === 0) return;
    const count = (partitionCount =
      partitionCount ?? (await cluster.topic(counted[0]!.topic)).partitions.length);
    const committed = options.group === undefined ? undefined : await consumer.committed(counted);
    const wanted = counted.filter((each) => each.partition < count && !committed?.has(keyOf(each)));
    const offsets = await withRetries(cluster.host, cluster.retry, () =>
      findBeginnings(cluster, wanted, options.isolation !== 'read_uncommitted'),
    );
    for (const [at, each] of wanted.entries())
      if (consumer.isAssigned(each)) consumer.seek(each, offsets[at]!);
  };
  const consumer: Consumer = new Consumer(cluster, {
    ...options,
    from(topic, partition) {
      const beginning = beginningOf(topic, partition);
      // To apply an offset or `last` again later could skip records.
      return isCounted(beginning) ? 'earliest' : beginning;
    },
    async onAssigned(partitions) {
      await seek(partitions);
      await options.onAssigned?.(partitions);
    },
  });
  return { consumer, begin: () => seek(consumer.assignment) };
}

const isCounted = (from: unknown): from is CountedStart =>
  typeof from === 'number' || (from as { last?: unknown } | undefined)?.last !== undefined;

/** Throws RangeError unless `from` says where to begin. */
function checkFrom<T>(from: T): T {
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
async function findBeginnings(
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
    if (errorCode !== ErrorCode.NONE) cluster.forgetLeaders(topic);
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
