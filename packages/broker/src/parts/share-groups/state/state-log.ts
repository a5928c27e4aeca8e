/**
 * Lets the share coordinator append and delete records in __share_group_state, the internal topic that holds the state
 * of share groups. A write to a partition of this topic fails unless the local broker is its leader.
 */
import type { AppendedRecords, ShareStateHost } from '@odradek/coordinator/share-groups';
import { ErrorCode, offset } from '@odradek/protocol';
import { appendRecords, type BatchStamp } from '../../../replicas/coordinator-log.ts';
import { SHARE_STATE_TOPIC } from '../../../replicas/internal-topics.ts';
import type { ReplicaManager } from '../../../replicas/replica-manager.ts';

export const shareStateLog = (
  replicas: ReplicaManager,
  stamp: BatchStamp,
): Pick<ShareStateHost, 'append' | 'deleteRecords'> => ({
  async append(partition, records): Promise<AppendedRecords> {
    const replica = replicas.get(SHARE_STATE_TOPIC, partition);
    // The records are in the log when `appendRecords` returns, before they are committed.
    const baseOffset = replica?.log?.logEndOffset ?? -1;
    return { errorCode: await appendRecords(replica, records, undefined, stamp), baseOffset };
  },
  async deleteRecords(partition, below): Promise<ErrorCode> {
    const replica = replicas.get(SHARE_STATE_TOPIC, partition);
    const errorCode = replica?.leaderError(-1) ?? ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (errorCode !== ErrorCode.NONE) return errorCode;
    try {
      if (replica?.log?.deleteRecordsBefore(offset(below)) === undefined)
        return ErrorCode.OFFSET_OUT_OF_RANGE;
      await replicas.checkpointLogStarts();
      return ErrorCode.NONE;
    } catch {
      return ErrorCode.KAFKA_STORAGE_ERROR;
    }
  },
});
