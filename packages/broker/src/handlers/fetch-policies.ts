/**
 * Policies for Fetch requests: directing a consumer to a replica in its rack, skipping idle partitions in a follower's
 * fetch, and throttling replication.
 */
import { offset, type NodeId } from '@odradek/protocol';
import { replicaSelectorOf } from '../config/index.ts';
import type { FetchSession, FetchTarget, SessionPartition } from '../fetch/fetch-session.ts';
import type { GatherHost, GatheredRead, ReadablePartition } from '../fetch/gather.ts';
import type { ActivePartitions, SessionFollower } from '../fetch/idle-partitions.ts';
import type { FetchServices } from '../services.ts';
import { findPartition } from './partitions.ts';

const selectorOf = (broker: FetchServices): 'leader' | 'rack' =>
  replicaSelectorOf(broker.settings.broker['replica.selector.class']);

/** Directs clients to a replica in their rack. */
export const clientOptions = (
  broker: FetchServices,
  rackId: string,
): Pick<GatherHost, 'nearerReplica'> =>
  rackId === '' || selectorOf(broker) !== 'rack'
    ? {}
    : {
        nearerReplica: (target, replica) =>
          replica.preferredReadReplica(rackId, offset(target.fetchOffset)),
      };

/** The fetch of a follower skips the idle partitions of its session. */
export const activePartitions = (
  broker: FetchServices,
  session: FetchSession,
  follower: SessionFollower,
): ActivePartitions =>
  session.activePartitions(follower, ({ topicId, topic, partition }) => {
    const found = findPartition(broker, topicId, topic, partition);
    return found.ok ? found.replica : undefined;
  });

export const followerOptions = (
  broker: FetchServices,
  follower: NodeId,
  partitions: readonly SessionPartition[] | undefined,
): Pick<GatherHost, 'isThrottled' | 'isNewHighWatermark'> => ({
  isThrottled: (replica) =>
    isThrottled(broker, follower, replica) && broker.throttle!.leader.quota.waitMs() > 0,
  // Consumers may read from this follower. They can read new records only when the follower knows the new high
  // watermark. So the response must not wait for the next record.
  ...(partitions !== undefined &&
    selectorOf(broker) === 'rack' && {
      isNewHighWatermark: (index, highWatermark) =>
        partitions[index]!.sentHighWatermark < highWatermark,
    }),
});

const isThrottled = (
  broker: FetchServices,
  follower: NodeId,
  replica: ReadablePartition,
): boolean =>
  broker.throttle?.leader.isThrottled(replica.topic, replica.partition) === true &&
  !replica.isInSync(follower);

/** Charges the bytes that throttled replicas received to the quota for replication. */
export const chargeFollower = (
  broker: FetchServices,
  follower: NodeId,
  targets: readonly FetchTarget[],
  reads: readonly GatheredRead[],
): void => {
  reads.forEach(({ sizeBytes }, i) => {
    if (sizeBytes === 0) return;
    const { topicId, topic, partition } = targets[i]!;
    const found = findPartition(broker, topicId, topic, partition);
    if (found.ok && isThrottled(broker, follower, found.replica))
      broker.throttle!.leader.quota.take(sizeBytes);
  });
};
