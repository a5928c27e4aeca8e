/**
 * Reads records from partitions without joining a consumer group. A reader either stops at a given position, or keeps
 * waiting for new records.
 */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { ErrorCode } from '@odradek/protocol/core';
import type { Cluster } from '../cluster/cluster.ts';
import type { Fetched } from '../consumer/fetched.ts';
import { BrokerError } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { listOffsets } from '../cluster/list-offsets.ts';
import { fetchRound } from './read-fetch.ts';
import type { FetchOptions, Position } from './read-fetch.ts';
import type { ReadOptions, ReadRangesOptions, ReadRecord, StartingPoint } from './read-options.ts';
import { throwIfAborted, withRetries } from '../errors/retry.ts';

/**
 * The name of the connections that all readers with an end share (see `Cluster.newLane`). A reader that waits for new
 * records would delay the others, so it gets connections of its own.
 */
const READER_CONNECTION = 'reader';
const EARLIEST = -2;
const LATEST = -1;

const STARTING_POINT: OptionTable<StartingPoint> = {
  at: 'string',
  offset: 'any',
  timestampMs: 'any',
};

const READ_OPTIONS: OptionTable<ReadOptions> = {
  topic: 'string',
  partitions: 'list',
  from: STARTING_POINT,
  until: STARTING_POINT,
  signal: 'object',
  maxWaitMs: 'number',
  maxBytes: 'numeric',
  lane: 'string',
};

const RANGES_OPTIONS: OptionTable<ReadRangesOptions> = {
  topic: 'string',
  ranges: 'list',
  signal: 'object',
  partitionMaxBytes: 'numeric',
  lane: 'string',
};

/**
 * Reads a topic without a consumer group, and yields the records of one batch after the other. The records of a
 * partition come in order; there is no order across partitions. Records of transactions that are open or were aborted
 * are included. To leave them out, or to read as a member of a group, use `Consumer` or `Bus.consume`.
 *
 * The reader continues over lost connections and moved leaders. A partition without a leader does not delay the others.
 *
 * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION for a topic or partition that does not exist, OFFSET_OUT_OF_RANGE for
 * an offset that is not in the log
 * @throws ClientClosed when `signal` is aborted
 *
 * @example
 * ```js
 * import { connect, readTopic } from 'odradek';
 *
 * const bus = await connect({ brokers: '127.0.0.1:9092', producer: { mayCreateTopics: true } });
 * await bus.send('greetings', { value: 'hello' });
 *
 * // The last ten records of each partition.
 * for await (const records of readTopic(bus.cluster, {
 *   topic: 'greetings',
 *   from: { offset: -10 },
 *   until: { at: 'latest' },
 * }))
 *   for (const { partition, offset, value } of records)
 *     console.log(partition, offset, value && new TextDecoder().decode(value));
 * await bus.close();
 * ```
 */
export async function* readTopic(
  cluster: Cluster,
  options: ReadOptions,
): AsyncGenerator<readonly ReadRecord[], void, undefined> {
  checkOptions('readTopic', options, READ_OPTIONS);
  const positions = await startingPositions(cluster, options);
  const ownConnection =
    options.lane === undefined && options.until === undefined
      ? cluster.newLane(READER_CONNECTION)
      : undefined;
  const connectionName = options.lane ?? ownConnection ?? READER_CONNECTION;
  try {
    yield* readFrom(cluster, positions, { ...options, connectionName });
  } finally {
    if (ownConnection !== undefined) cluster.closeLane(ownConnection);
  }
}

/**
 * Reads the records in the given ranges of offsets, for example to show a single record. Use it when you already know
 * that these offsets are in the log, because it does not look up any offsets. It sends only Fetch requests, plus
 * Metadata requests when it does not know the leader of a partition.
 *
 * Like `readTopic`, it yields the records batch by batch, and it throws the same errors.
 */
export async function* readRanges(
  cluster: Cluster,
  given: ReadRangesOptions,
): AsyncGenerator<readonly ReadRecord[], void, undefined> {
  checkOptions('readRanges', given, RANGES_OPTIONS);
  const { ranges, ...options } = given;
  const positions = ranges.map(({ partition, from, until }) => ({
    partition,
    next: from,
    end: until,
  }));
  const connectionName = options.lane ?? READER_CONNECTION;
  yield* readFrom(cluster, positions, { ...options, connectionName });
}

async function* readFrom(
  cluster: Cluster,
  positions: readonly Position[],
  options: FetchOptions,
): AsyncGenerator<readonly ReadRecord[], void, undefined> {
  const { topic, signal } = options;
  const isDone = ({ next, end }: Position): boolean => end !== undefined && next >= end;
  for (;;) {
    const open = positions.filter((position) => !isDone(position));
    if (open.length === 0) return;
    throwIfAborted(signal);
    const results = await withRetries(
      cluster.host,
      cluster.retry,
      () => fetchRound(cluster, open, options),
      signal,
    );
    for (const { position, fetched } of results)
      while (!fetched.isRead && !isDone(position)) {
        const records = nextRecords(cluster.host, topic, position, fetched);
        if (records.length > 0) yield records;
      }
  }
}

/** Decodes the next batch, and moves the position behind it. */
function nextRecords(
  host: ClientHost,
  topic: string,
  position: Position,
  fetched: Fetched,
): readonly ReadRecord[] {
  const { partition, next, end = Infinity } = position;
  const { records, nextOffset } = fetched.read(host, topic, partition, next);
  position.next = nextOffset;
  return records
    .filter(({ offset }) => offset < end)
    .map(({ offset, timestampMs, key, value, headers, leaderEpoch }) => ({
      partition,
      offset,
      timestampMs,
      key,
      value,
      headers,
      leaderEpoch,
    }));
}

async function startingPositions(
  cluster: Cluster,
  { topic, partitions, from, until }: ReadOptions,
): Promise<readonly Position[]> {
  const known = (await cluster.topic(topic)).partitions
    .map(({ partitionIndex }) => partitionIndex)
    .sort((a, b) => a - b);
  const wanted = partitions ?? known;
  const missing = wanted.find((partition) => !known.includes(partition));
  if (missing !== undefined)
    throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {
      topic,
      partition: missing,
      retriable: false,
    });
  const latest =
    needsEnds(from) || until !== undefined
      ? await listOffsets(cluster, topic, wanted, LATEST)
      : new Map<number, number>();
  const starts = await findPlaces(cluster, topic, wanted, from, latest);
  const ends =
    until === undefined ? undefined : await findPlaces(cluster, topic, wanted, until, latest);
  return wanted.map((partition) => ({
    partition,
    next: starts.get(partition) ?? 0,
    end:
      ends === undefined
        ? undefined
        : Math.min(ends.get(partition) ?? 0, latest.get(partition) ?? 0),
  }));
}

const needsEnds = (from: StartingPoint): boolean =>
  'offset' in from ? from.offset < 0 : 'timestampMs' in from;

/**
 * The offset of a starting point in each partition. `ends` has the ends of the logs, at least if `needsEnds` is true
 * for this starting point.
 */
async function findPlaces(
  cluster: Cluster,
  topic: string,
  partitions: readonly number[],
  from: StartingPoint,
  ends: ReadonlyMap<number, number>,
): Promise<ReadonlyMap<number, number>> {
  const byPartition = (offsetOf: (partition: number) => number): ReadonlyMap<number, number> =>
    new Map(partitions.map((partition) => [partition, offsetOf(partition)]));
  const endOf = (partition: number): number => ends.get(partition) ?? 0;
  if ('at' in from)
    return listOffsets(cluster, topic, partitions, from.at === 'earliest' ? EARLIEST : LATEST);
  if ('timestampMs' in from) {
    const found = await listOffsets(cluster, topic, partitions, from.timestampMs);
    return byPartition((partition) => {
      const offset = found.get(partition) ?? -1;
      return offset < 0 ? endOf(partition) : offset;
    });
  }
  if (from.offset >= 0) return byPartition(() => from.offset);
  const starts = await listOffsets(cluster, topic, partitions, EARLIEST);
  return byPartition((partition) =>
    Math.max(starts.get(partition) ?? 0, endOf(partition) + from.offset),
  );
}
