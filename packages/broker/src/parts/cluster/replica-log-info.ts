/**
 * Sends and answers GetReplicaLogInfo requests (KIP-966). When every replica of a partition may have lost committed
 * records, the controller uses this request to ask the brokers for the state of their logs. It then compares the
 * answers to choose the new leader.
 */
import {
  ErrorCode,
  nodeId,
  type Body,
  type Input,
  type NodeId,
  type Uuid,
} from '@odradek/protocol';
import {
  replicaLogKey,
  type LeaderlessPartition,
  type ReplicaLogInfo,
} from './controller/unclean-recovery.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import { GET_REPLICA_LOG_INFO } from './controller-apis.ts';
import type { PeerApi } from '../../membership/peer-requests.ts';

type Request = Body<typeof GET_REPLICA_LOG_INFO.request>;
type Response = Input<typeof GET_REPLICA_LOG_INFO.response>;

/** A broker that has just failed must not delay the others. */
const TIMEOUT_MS = 2_000;

/**
 * Describes only logs that are open or damaged. Any other log may still open later, for example after a restart. The
 * response for such a log is REPLICA_NOT_AVAILABLE.
 */
export const answerLogInfo = (
  { topicPartitions }: Request,
  replicas: Pick<ReplicaManager, 'logInfo'>,
  brokerEpoch: number,
): Response => ({
  brokerEpoch,
  topicPartitionLogInfoList: topicPartitions.map(({ topicId, partitions }) => ({
    topicId,
    partitionLogInfo: partitions.map((partition) => {
      const info = replicas.logInfo(topicId, partition);
      if (info === undefined) {
        return { partition, errorCode: ErrorCode.REPLICA_NOT_AVAILABLE };
      }
      return {
        partition,
        lastWrittenLeaderEpoch: info.lastEpoch,
        logEndOffset: info.logEndOffset,
        errorCode: info.isDamaged ? ErrorCode.CORRUPT_MESSAGE : ErrorCode.NONE,
        isWhole: info.isWhole,
        isFlushed: info.isFlushed,
      };
    }),
  })),
});

export type AskReplica = (
  node: NodeId,
  api: PeerApi<typeof GET_REPLICA_LOG_INFO.request, typeof GET_REPLICA_LOG_INFO.response>,
  request: Input<typeof GET_REPLICA_LOG_INFO.request>,
  timeoutMs: number,
) => Promise<Body<typeof GET_REPLICA_LOG_INFO.response>>;

/** Asks one broker. The result is empty if it does not answer. */
export const askLogInfo = async (
  ask: AskReplica,
  asker: NodeId,
  node: NodeId,
  partitions: readonly LeaderlessPartition[],
): Promise<ReadonlyMap<string, ReplicaLogInfo>> => {
  const infos = new Map<string, ReplicaLogInfo>();
  const byTopic = new Map<string, number[]>();
  for (const { topicId, partition } of partitions) {
    const known = byTopic.get(topicId);
    if (known === undefined) byTopic.set(topicId, [partition]);
    else known.push(partition);
  }
  const topicPartitions = [...byTopic].map(([topicId, indexes]) => ({
    topicId: topicId as Uuid,
    partitions: indexes,
  }));
  let answer: Body<typeof GET_REPLICA_LOG_INFO.response>;
  try {
    answer = await ask(
      node,
      GET_REPLICA_LOG_INFO,
      { brokerId: asker, topicPartitions },
      TIMEOUT_MS,
    );
  } catch {
    return infos;
  }
  for (const { topicId, partitionLogInfo } of answer.topicPartitionLogInfoList) {
    for (const it of partitionLogInfo) {
      const isDamaged = it.errorCode === ErrorCode.CORRUPT_MESSAGE;
      if (it.errorCode !== ErrorCode.NONE && !isDamaged) continue;
      infos.set(replicaLogKey(topicId, it.partition), {
        nodeId: nodeId(node),
        brokerEpoch: answer.brokerEpoch,
        lastEpoch: it.lastWrittenLeaderEpoch,
        logEndOffset: it.logEndOffset,
        isDamaged,
        isWhole: it.isWhole && !isDamaged,
        isFlushed: it.isFlushed,
      });
    }
  }
  return infos;
};
