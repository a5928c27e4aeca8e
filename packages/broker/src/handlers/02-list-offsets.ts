/**
 * ListOffsets: finds offsets by timestamp. In place of a timestamp, clients can send Kafka's special values: latest,
 * earliest, max timestamp, and the values for tiered storage.
 */
import { ErrorCode, listOffsetsRequest, listOffsetsResponse, type Body } from '@odradek/protocol';
import { BatchVerdict, batchesIn, verdictOn, type MarkedBatch } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import type { PartitionLog } from '@odradek/log';
import type { BrokerServices } from '../services.ts';
import { handler } from './handler.ts';
import { findPartition } from './partitions.ts';

const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

/** The first version that supports each special value below -2. */
const NAME_VERSION_MIN: ReadonlyMap<number, number> = new Map([
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
]);

/** The replica id of consumers. Tools that only inspect a log use another id, also in Kafka. */
const CONSUMER = -1;
/** The first version whose clients support OFFSET_NOT_AVAILABLE (KIP-207). */
const NOT_AVAILABLE_SINCE = 5;

type Request = Body<typeof listOffsetsRequest>;

interface Found {
  readonly errorCode: ErrorCode;
  readonly timestamp: number;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly verdict?: BatchVerdict;
}

const notFound = (errorCode: ErrorCode): Found => ({
  errorCode,
  timestamp: -1,
  offset: -1,
  leaderEpoch: -1,
});

export const listOffsets = handler({
  name: 'ListOffsets',
  request: listOffsetsRequest,
  response: listOffsetsResponse,
  versions: [1, 11],
  notes:
    'Odradek has no tiered storage. So a query for the earliest-local offset returns the log start offset. Queries for the latest-tiered and earliest-pending-upload offsets return -1.',
  async handle(broker, request, context) {
    const client = { apiVersion: context.apiVersion, isConsumer: request.replicaId === CONSUMER };
    const isCommitted = request.isolationLevel === 1;
    const duplicates = duplicatesIn(request.topics);
    const topics = await Promise.all(
      request.topics.map(async (topic) => ({
        name: topic.name,
        partitions: await Promise.all(
          topic.partitions.map(async (it) => ({
            partitionIndex: it.partitionIndex,
            ...(duplicates.has(keyOf(topic.name, it.partitionIndex))
              ? notFound(ErrorCode.INVALID_REQUEST)
              : await lookUp(broker, topic.name, it, isCommitted, client)),
          })),
        ),
      })),
    );
    return { topics };
  },
});

const keyOf = (topic: string, partition: number): string => `${topic}-${partition}`;

const duplicatesIn = (topics: Request['topics']): ReadonlySet<string> => {
  const seen = new Set<string>();
  const duplicates = new Set<string>();
  for (const topic of topics) {
    for (const { partitionIndex } of topic.partitions) {
      const key = keyOf(topic.name, partitionIndex);
      if (seen.has(key)) duplicates.add(key);
      seen.add(key);
    }
  }
  return duplicates;
};

const lookUp = async (
  broker: BrokerServices,
  topic: string,
  requested: Request['topics'][number]['partitions'][number],
  isCommitted: boolean,
  { apiVersion, isConsumer }: { readonly apiVersion: number; readonly isConsumer: boolean },
): Promise<Found> => {
  const found = findPartition(broker, null, topic, requested.partitionIndex);
  if (!found.ok) return notFound(found.errorCode);
  const error = found.replica.readError(requested.currentLeaderEpoch);
  const log = found.replica.log;
  if (error !== ErrorCode.NONE || log === undefined) return notFound(error);
  const since = NAME_VERSION_MIN.get(requested.timestamp);
  if (
    (requested.timestamp < EARLIEST && since === undefined) ||
    (since !== undefined && apiVersion < since)
  ) {
    return notFound(ErrorCode.UNSUPPORTED_VERSION);
  }
  const { isMirror, sourceEnd } = found.replica;
  if (isMirror && requested.timestamp === LATEST) {
    const latest = sourceEnd.latest(log.highWatermark);
    const { leaderEpoch } = found.assignment;
    return { errorCode: ErrorCode.NONE, timestamp: -1, offset: latest, leaderEpoch };
  }
  // The high watermark of a new leader may still be lower than offsets that the previous leader has returned. The
  // consumer has to wait, because it must not be sent back to an earlier offset.
  const beyond = notFound(
    !isConsumer || found.replica.isHighWatermarkKnown
      ? ErrorCode.NONE
      : apiVersion >= NOT_AVAILABLE_SINCE
        ? ErrorCode.OFFSET_NOT_AVAILABLE
        : ErrorCode.LEADER_NOT_AVAILABLE,
  );
  if (requested.timestamp === LATEST && beyond.errorCode !== ErrorCode.NONE) return beyond;
  try {
    if (requested.sent.count > 0) return await lookForSent(log, requested.sent);
    const { leaderEpoch } = found.assignment;
    return (await findOffset(log, requested.timestamp, isCommitted, leaderEpoch)) ?? beyond;
  } catch (cause) {
    const gone = found.replica.leaderError(-1);
    if (gone !== ErrorCode.NONE) return notFound(gone);
    broker.logger.error(
      `the offset for a timestamp in ${topic}-${requested.partitionIndex} could not be read`,
      {
        error: cause,
      },
    );
    return notFound(ErrorCode.KAFKA_STORAGE_ERROR);
  }
};

/** Lets a user who may write but not read find out whether a restore has lost a batch (docs/internals/outbox.md). */
async function lookForSent(log: PartitionLog, sent: MarkedBatch): Promise<Found> {
  const answer = notFound(ErrorCode.NONE);
  if (sent.baseOffset < log.logStartOffset) return { ...answer, verdict: BatchVerdict.HELD };
  const options = { maxBytes: 1, atLeastOneBatch: true, below: log.highWatermark };
  const result = await log.read(sent.baseOffset as Offset, options);
  const [bytes] = result.status === 'ok' ? result.records : [];
  const [batch] = bytes ? batchesIn(bytes) : [];
  // The client asks only about batches in front of the end that it was told. So the log has changed just now.
  if (batch === undefined) return notFound(ErrorCode.OFFSET_NOT_AVAILABLE);
  return { ...answer, verdict: verdictOn(sent, batch) };
}

/** Undefined when no committed record matches. */
const findOffset = async (
  log: PartitionLog,
  timestamp: number,
  isCommitted: boolean,
  leaderEpoch: number,
): Promise<Found | undefined> => {
  const end = isCommitted ? log.lastStableOffset : log.highWatermark;
  switch (timestamp) {
    case LATEST:
      return { errorCode: ErrorCode.NONE, timestamp: -1, offset: end, leaderEpoch };
    case EARLIEST:
    case EARLIEST_LOCAL: {
      const start = log.logStartOffset;
      // The next record of an empty log will have the current leader epoch.
      const epoch = start === log.logEndOffset ? leaderEpoch : log.earliest.leaderEpoch;
      return { errorCode: ErrorCode.NONE, timestamp: -1, offset: start, leaderEpoch: epoch };
    }
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return notFound(ErrorCode.NONE);
    default: {
      const record =
        timestamp === MAX_TIMESTAMP
          ? await log.maxTimestampOffset()
          : await log.offsetForTimestamp(timestamp, end);
      if (record === undefined || record.offset >= end) return undefined;
      return {
        errorCode: ErrorCode.NONE,
        timestamp: record.timestampMs,
        offset: record.offset,
        leaderEpoch: record.leaderEpoch,
      };
    }
  }
};
