/**
 * Writes and loads a coordinator's state, which is stored in an internal topic such as __consumer_offsets. Each write
 * appends one batch of records to a partition and waits until the batch is committed. When this broker becomes the
 * leader of one of the topic's partitions, the coordinator loads the state by replaying that partition from the
 * beginning.
 */
import type { ProducerIdentity, TransactionMarker } from '@odradek/coordinator';
import type { PartitionLog, ReadResult } from '@odradek/log';
import type { Clock, Crc32c, Logger } from '@odradek/ports';
import { ErrorCode, buildBatch, endTxnMarker, type Offset } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';

export interface BatchStamp {
  readonly clock: Clock;
  readonly crc32c: Crc32c;
}

/** Appends records as one batch. With `producer` they belong to a transaction of that producer. */
export const appendRecords = (
  replica: PartitionReplica | undefined,
  records: readonly { readonly key: Uint8Array; readonly value: Uint8Array | null }[],
  producer: ProducerIdentity | undefined,
  { clock, crc32c }: BatchStamp,
): Promise<ErrorCode> => {
  const timestampMs = clock.wallTimeMs();
  const batch = buildBatch({
    records: records.map(({ key, value }) => ({ timestampMs, key, value })),
    ...(producer && { ...producer, isTransactional: true }),
    crc32c,
  });
  return committed(replica, batch);
};

/** Appends a transaction marker, which ends the producer's transaction in this partition. */
export const appendMarker = async (
  replica: PartitionReplica | undefined,
  { producerId, producerEpoch, isCommit, coordinatorEpoch, version }: TransactionMarker,
  { clock, crc32c }: BatchStamp,
): Promise<ErrorCode> => {
  const batch = buildBatch({
    records: [endTxnMarker(isCommit ? 'commit' : 'abort', coordinatorEpoch, clock.wallTimeMs())],
    producerId,
    producerEpoch,
    isTransactional: true,
    isControl: true,
    crc32c,
  });
  const errorCode = await committed(replica, batch, version);
  // With this error the marker is usually in the log already, and the sender repeats the request because it has
  // received no response. Until the marker is committed, it can still be lost.
  return errorCode === ErrorCode.INVALID_PRODUCER_EPOCH && replica !== undefined
    ? allCommitted(replica)
    : errorCode;
};

const committed = (
  replica: PartitionReplica | undefined,
  records: Uint8Array,
  transactionVersion = 0,
): Promise<ErrorCode> =>
  new Promise((resolve) => {
    if (replica === undefined) return resolve(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    // Clients receive NOT_ENOUGH_REPLICAS_AFTER_APPEND when the high watermark does not advance because too few
    // replicas are in sync. Such records may still be committed or lost, so the coordinator waits.
    const settle = (errorCode: ErrorCode): void =>
      resolve(
        errorCode === ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
          ? allCommitted(replica)
          : errorCode,
      );
    const outcome = replica.append(
      { records, acks: -1, origin: 'coordinator', transactionVersion },
      settle,
    );
    if (outcome.status === 'refused') resolve(outcome.errorCode);
  });

/** Waits until everything that is in the log now is committed. */
const allCommitted = async (replica: PartitionReplica): Promise<ErrorCode> => {
  const { log, leadership } = replica;
  if (log === undefined || leadership === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const end = log.logEndOffset;
  while (log.highWatermark < end && replica.leadership === leadership) await nextChange(replica);
  return replica.leadership === leadership ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
};

export interface LoadingCoordinator {
  load(
    partition: number,
    leaderEpoch: number,
    batches: AsyncIterable<Uint8Array>,
  ): Promise<unknown>;
  unload(partition: number): void;
}

/**
 * Loads the coordinator's state from a partition when this broker becomes its leader, and unloads the state when the
 * broker is no longer the leader.
 */
export const followLeadership = (
  coordinator: LoadingCoordinator,
  replica: PartitionReplica,
  loadBufferBytes: number,
  logger: Logger,
): void => {
  const { topic, partition, log, leadership } = replica;
  if (log === undefined || leadership === undefined) {
    coordinator.unload(partition);
    return;
  }
  const { leaderEpoch } = leadership.assignment;
  coordinator
    .load(partition, leaderEpoch, committedBatches(replica, log, loadBufferBytes))
    .catch((error: unknown) => {
      // If another broker leads the partition now, it loads the state. If this broker stops, no broker needs the
      // state.
      const isStillLeader = replica.leadership === leadership;
      const message = `the coordinator could not load ${topic}-${partition}`;
      if (isStillLeader) logger.error(message, { error });
      else logger.debug(message, { error });
    });
};

/**
 * All batches that the log has when the leadership begins, after they are committed. Records above the high watermark
 * at that time may be committed later, and would never be replayed if they were skipped.
 *
 * The ISR, and with it the assignment, may change during the loading. The leadership object stays the same until the
 * leader epoch ends, and the partition is loaded only once in an epoch.
 */
async function* committedBatches(
  replica: PartitionReplica,
  log: PartitionLog,
  maxBytes: number,
): AsyncIterable<Uint8Array> {
  const { leadership } = replica;
  const name = `${replica.topic}-${replica.partition}`;
  let at = log.logStartOffset;
  const end = log.logEndOffset;
  while (at < end) {
    while (log.highWatermark <= at && replica.leadership === leadership) await nextChange(replica);
    if (replica.leadership !== leadership) throw new Error(`the leadership of ${name} ended`);
    const below = log.highWatermark;
    const read = await readOf(replica, log, at, below, maxBytes);
    if (read.status === 'outOfRange')
      throw new Error(`offset ${at} of ${name} was deleted while it was read`);
    yield* read.records;
    // Compaction may have removed all records up to `below`.
    at = read.records.length === 0 ? below : read.nextOffset;
  }
}

/**
 * Reads from the log. On a read error it reports the damaged log to the replica, so that another broker can lead the
 * partition and load it.
 */
const readOf = async (
  replica: PartitionReplica,
  log: PartitionLog,
  at: Offset,
  below: Offset,
  maxBytes: number,
): Promise<ReadResult> => {
  try {
    return await log.read(at, { maxBytes, atLeastOneBatch: true, below });
  } catch (error) {
    replica.readFailed(error);
    throw error;
  }
};

const nextChange = (replica: PartitionReplica): Promise<void> =>
  new Promise((resolve) => {
    const watcher = (): void => {
      replica.unwatch(watcher);
      resolve();
    };
    replica.watch(watcher);
  });
