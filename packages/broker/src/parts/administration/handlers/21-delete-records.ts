/**
 * DeleteRecords (KIP-107): deletes the records of a partition before a given offset, by moving the log start offset
 * forward. The request succeeds only after all replicas, except those on fenced brokers, have moved their log start
 * offsets. This keeps the records from reappearing when the leader changes.
 */
import { ErrorCode, deleteRecordsRequest, deleteRecordsResponse, offset } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import type { BrokerServices } from '../../../services.ts';
import { handler } from '../../../handlers/handler.ts';
import { findPartition } from '../../../handlers/partitions.ts';

const TO_HIGH_WATERMARK = -1;
/** How often the followers' log start offsets are checked. Followers report them with each fetch request. */
const LOOK_INTERVAL_MS = 20;

export const deleteRecords = handler({
  name: 'DeleteRecords',
  request: deleteRecordsRequest,
  response: deleteRecordsResponse,
  versions: [0, 2],
  isLongPoll: true,
  async handle(broker, request, { onClosed }) {
    const untilMs = broker.clock.monotonicMs() + Math.max(0, request.timeoutMs);
    let isClientConnected = true;
    const removeCloseListener = onClosed(() => (isClientConnected = false));
    const mayWait = (): boolean => isClientConnected && broker.clock.monotonicMs() < untilMs;
    const topics = await Promise.all(
      request.topics.map(async (topic) => ({
        name: topic.name,
        partitions: await Promise.all(
          topic.partitions.map(async (it) => ({
            partitionIndex: it.partitionIndex,
            ...(await deleteBefore(broker, topic.name, it.partitionIndex, it.offset, mayWait)),
          })),
        ),
      })),
    );
    removeCloseListener();
    return { topics };
  },
});

const deleteBefore = async (
  broker: BrokerServices,
  topic: string,
  partition: number,
  before: number,
  mayWait: () => boolean,
): Promise<{ lowWatermark: number; errorCode: ErrorCode }> => {
  const failed = (errorCode: ErrorCode): { lowWatermark: number; errorCode: ErrorCode } => ({
    lowWatermark: -1,
    errorCode,
  });
  const found = findPartition(broker, null, topic, partition);
  if (!found.ok) return failed(found.errorCode);
  if (found.topic.isInternal) return failed(ErrorCode.INVALID_TOPIC_EXCEPTION);
  const error = found.replica.leaderError(-1);
  const log = found.replica.log;
  if (error !== ErrorCode.NONE || log === undefined) return failed(error);
  if (!log.config.cleanupPolicy.includes('delete')) return failed(ErrorCode.POLICY_VIOLATION);
  const target = before === TO_HIGH_WATERMARK ? log.highWatermark : before;
  if (target < 0 || target > log.highWatermark) return failed(ErrorCode.OFFSET_OUT_OF_RANGE);
  try {
    if (found.replica.isMirror) {
      const noted = await broker.controller.changeMirror(found.topic, () => ({ isTrimmed: true }));
      if (!noted.ok) return failed(noted.errorCode);
    }
    if (log.deleteRecordsBefore(offset(target)) === undefined)
      return failed(ErrorCode.OFFSET_OUT_OF_RANGE);
    await broker.replicas.checkpointLogStarts();
    return await deletedEverywhere(broker, found.replica, target, mayWait);
  } catch (cause) {
    broker.logger.error('the records could not be deleted', { topic, partition, error: cause });
    return failed(ErrorCode.KAFKA_STORAGE_ERROR);
  }
};

const deletedEverywhere = async (
  { clock }: BrokerServices,
  replica: PartitionReplica,
  target: number,
  mayWait: () => boolean,
): Promise<{ lowWatermark: number; errorCode: ErrorCode }> => {
  for (;;) {
    // A mirror has no followers.
    const lowWatermark = replica.isMirror ? replica.log?.logStartOffset : replica.lowWatermark;
    if (lowWatermark === undefined)
      return { lowWatermark: -1, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    if (lowWatermark >= target) return { lowWatermark, errorCode: ErrorCode.NONE };
    if (!mayWait()) return { lowWatermark, errorCode: ErrorCode.REQUEST_TIMED_OUT };
    await new Promise<void>((resolve) => clock.setTimeout(resolve, LOOK_INTERVAL_MS));
  }
};
