/** What a leader does only for the fetches of its followers: it skips idle partitions, and throttles replication. */
import type { NodeId } from '@odradek/protocol';
import type { ReadablePartition } from '../../fetch/gather.ts';
import { IdlePartitions } from '../../fetch/idle-partitions.ts';
import type { FollowerFetches, LeaderThrottle } from '../../membership/replication.ts';

export function followerFetches({ leader }: LeaderThrottle): FollowerFetches {
  const isThrottled = (follower: NodeId, replica: ReadablePartition): boolean =>
    leader.isThrottled(replica.topic, replica.partition) && !replica.isInSync(follower);
  return {
    activePartitions(replicaOf, session, follower) {
      const known = session.idle?.follower;
      if (known?.nodeId !== follower.nodeId || known.brokerEpoch !== follower.brokerEpoch)
        session.close();
      session.idle ??= new IdlePartitions(follower, session.partitions());
      return session.idle.beginFetch(session.lastUsedMs, replicaOf);
    },
    options: (readsFromFollowers, follower, partitions) => ({
      isThrottled: (replica) => isThrottled(follower, replica) && leader.quota.waitMs() > 0,
      // Consumers may read from this follower. They can read new records only when the follower knows the new high
      // watermark. So the response must not wait for the next record.
      ...(partitions !== undefined &&
        readsFromFollowers && {
          isNewHighWatermark: (index, highWatermark) =>
            partitions[index]!.sentHighWatermark < highWatermark,
        }),
    }),
    charge(replicaOf, follower, targets, reads) {
      reads.forEach(({ sizeBytes }, i) => {
        if (sizeBytes === 0) return;
        const replica = replicaOf(targets[i]!);
        if (replica !== undefined && isThrottled(follower, replica)) leader.quota.take(sizeBytes);
      });
    },
  };
}
