/**
 * Decides whether a follower is idle on a partition, which means that the leader has nothing new to send to it. The
 * leader can then skip that partition in the follower's fetch requests: processing it would change nothing except the
 * time of the last fetch.
 */
import type { FollowerFetch } from './follower-progress.ts';
import { leadershipOf, type ReplicaState } from './replica-state.ts';

/** The state of one partition in a follower's fetch session. */
export interface RepeatedFetch extends FollowerFetch {
  readonly currentLeaderEpoch: number;
  /** The offsets that the follower has received from the leader. */
  readonly sentHighWatermark: number;
  readonly sentLogStartOffset: number;
}

/**
 * True if the follower is in sync, the leader has recorded this fetch before, all records are committed, and the
 * follower knows the leader's offsets. A follower outside the ISR is never idle, because only a fetch lets it join.
 */
export const isFollowerIdle = (replica: ReplicaState, fetch: RepeatedFetch): boolean => {
  const { log } = replica;
  const leadership = leadershipOf(replica);
  if (log === undefined || leadership === undefined) return false;
  return (
    fetch.currentLeaderEpoch === leadership.assignment.leaderEpoch &&
    fetch.fetchOffset === log.logEndOffset &&
    fetch.fetchOffset === log.highWatermark &&
    fetch.sentHighWatermark === log.highWatermark &&
    fetch.sentLogStartOffset === log.logStartOffset &&
    leadership.follower(fetch.nodeId)?.hasRecorded(fetch) === true &&
    leadership.isr.committed.includes(fetch.nodeId) &&
    !leadership.isOfOldBrokerEpoch(fetch.nodeId, fetch.brokerEpoch)
  );
};
