/**
 * Implements unclean recovery (KIP-966), which elects a leader for a partition when every replica may have lost
 * committed records, even the in-sync replicas and the eligible leader replicas. The controller asks each replica for
 * the state of its log, and chooses the leader from the answers (see `electedReplica`).
 */
import type { NodeId } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import { elrOf, lastKnownElrOf, type PartitionAssignment } from '@odradek/replication';
import type { MetadataImage } from '../../../metadata/image.ts';
import { electionIn, isActive, partitionOp } from '../../../controller/broker-changes.ts';
import { changePartition } from '../../../controller/partition-change.ts';
import type { TopicPolicy } from '../../../controller/topic-policy.ts';

/** The state of a replica's log, as the broker reports it. */
export interface ReplicaLogInfo {
  readonly nodeId: NodeId;
  /** The broker epoch in which the state was reported. */
  readonly brokerEpoch: number;
  /** -1 for an empty log. */
  readonly lastEpoch: number;
  /** -1 for a damaged log whose end is unknown. */
  readonly logEndOffset: number;
  readonly isDamaged: boolean;
  /** Each append was flushed before it was acknowledged: a torn write at the end of the log was never acknowledged. */
  readonly isFlushed: boolean;
  /**
   * The log is certain to have every record that it acknowledged: it is flushed, and nothing was truncated when it was
   * opened.
   */
  readonly isWhole: boolean;
}

export interface LeaderlessPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly known: PartitionAssignment;
}

export const needsUncleanRecovery = (known: PartitionAssignment): boolean =>
  known.leader < 0 &&
  known.isr.length === 0 &&
  elrOf(known).length === 0 &&
  known.replicas.length > 1 &&
  lastKnownOf(known).length > 0;

export const partitionsToRecover = (image: MetadataImage): readonly LeaderlessPartition[] => {
  const found: LeaderlessPartition[] = [];
  for (const { name: topic, topicId, partitions } of image.topics.values()) {
    for (let partition = 0; partition < partitions.length; partition++) {
      const known = partitions[partition]!;
      if (needsUncleanRecovery(known)) found.push({ topic, topicId, partition, known });
    }
  }
  return found;
};

/** `infos` has the keys of `replicaLogKey`. */
export const decideUncleanRecovery = (
  infos: ReadonlyMap<string, readonly ReplicaLogInfo[]>,
  image: MetadataImage,
  policy: TopicPolicy,
): TreeOp[] => {
  const ops: TreeOp[] = [];
  for (const { topic, topicId, partition, known } of partitionsToRecover(image)) {
    const leader = electedReplica(known, infos.get(replicaLogKey(topicId, partition)) ?? [], image);
    if (leader === undefined) continue;
    const next = changePartition(
      known,
      { longestLogReplica: leader },
      electionIn(image, policy, topic),
    );
    if (next !== null) ops.push(partitionOp(topic, partition, next));
  }
  return ops;
};

export const replicaLogKey = (topicId: string, partition: number): string =>
  `${topicId}:${partition}`;

/**
 * Chooses the new leader:
 *
 * 1. If one of the last in-sync or eligible replicas certainly has every record that it acknowledged, this replica
 *    leads at once. No record was committed without the acknowledgement of this replica.
 * 2. Otherwise the controller waits until every registered replica has answered. Then the replica with the longest
 *    undamaged log leads.
 *
 * The result is undefined if the controller has to wait, or if an operator has to decide.
 */
const electedReplica = (
  known: PartitionAssignment,
  infos: readonly ReplicaLogInfo[],
  image: MetadataImage,
): NodeId | undefined => {
  const valid = infos.filter(
    (it) =>
      known.replicas.includes(it.nodeId) &&
      image.brokers.get(it.nodeId)?.brokerEpoch === it.brokerEpoch,
  );
  const lastKnown = lastKnownOf(known);
  const whole = longestOf(
    valid.filter((it) => it.isWhole && lastKnown.includes(it.nodeId) && isActive(image, it.nodeId)),
  );
  if (whole !== undefined) return whole.nodeId;
  const isAnswered = (it: NodeId): boolean => valid.some((info) => info.nodeId === it);
  if (!known.replicas.every((it) => !image.brokers.has(it) || isAnswered(it))) return undefined;
  const undamaged = valid.filter((it) => !it.isDamaged);
  const best = longestOf(undamaged.filter((it) => isActive(image, it.nodeId)));
  // A broker that shuts down may have a longer log. It can lead when it has started again.
  if (best === undefined || undamaged.some((it) => isLonger(it, best))) return undefined;
  // A damaged log may have had committed records that all other logs lack. This is possible if the end of the damaged
  // log is unknown, or beyond the end of all other logs. Then the controller elects no leader, and an operator has to
  // decide.
  const mayLackRecords = valid.some(
    (it) =>
      it.isDamaged && lastKnown.includes(it.nodeId) && (it.logEndOffset < 0 || isLonger(it, best)),
  );
  // No operator is needed if another one of the last in-sync or eligible replicas has an undamaged log that was flushed
  // before each acknowledgement. Such a log has lost at most a write that a crash interrupted, and this write was never
  // acknowledged.
  const hasOnlyLostTornWrite = valid.some(
    (it) => !it.isDamaged && it.isFlushed && lastKnown.includes(it.nodeId),
  );
  return mayLackRecords && !hasOnlyLostTornWrite ? undefined : best.nodeId;
};

const longestOf = (infos: readonly ReplicaLogInfo[]): ReplicaLogInfo | undefined =>
  infos.reduce<ReplicaLogInfo | undefined>(
    (best, it) => (best === undefined || isLonger(it, best) ? it : best),
    undefined,
  );

/**
 * The log with the higher last epoch is longer. If the epochs are equal, the log with the higher end offset is longer.
 */
const isLonger = (one: ReplicaLogInfo, other: ReplicaLogInfo): boolean =>
  one.lastEpoch > other.lastEpoch ||
  (one.lastEpoch === other.lastEpoch && one.logEndOffset > other.logEndOffset);

const lastKnownOf = (known: PartitionAssignment): readonly NodeId[] =>
  known.lastKnownLeader === undefined
    ? lastKnownElrOf(known)
    : [known.lastKnownLeader, ...lastKnownElrOf(known)];
