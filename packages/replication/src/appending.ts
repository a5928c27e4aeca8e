/**
 * Appends records to the log of a partition, and acknowledges them. The records come from clients or from coordinators.
 * With acks=all, the acknowledgement waits until the records are committed. With acks=1, the acknowledgement waits
 * until the leader has flushed the records. This differs from Apache Kafka, where acks=1 does not wait for the disk.
 */
import type { AppendOutcome } from '@odradek/log';
import { ErrorCode, type Offset } from '@odradek/protocol';
import type { Acknowledge, Acknowledgements } from './acknowledgements.ts';
import { roleFacts } from './committing.ts';
import type { Leadership } from './leadership.ts';
import { readOnlyMessage } from './mirroring.ts';
import { leadershipOf, type ReplicaState } from './replica-state.ts';

/** 0: no answer; 1: flushed by the leader; -1: committed. */
export type RequiredAcks = 0 | 1 | -1;

export interface AppendRequest {
  /** The batches as received. The log copies them, so the caller may reuse the array after the call. */
  readonly records: Uint8Array;
  readonly acks: RequiredAcks;
  readonly origin: 'client' | 'coordinator';
  /** The number of the client's connection. Later connections have higher numbers. */
  readonly connection?: number | undefined;
  /** The version of the transaction protocol that the marker or the client uses. */
  readonly transactionVersion?: number;
}

export const append = (
  replica: ReplicaState,
  request: AppendRequest,
  acknowledge: Acknowledge,
): AppendOutcome => {
  const { role, log, settings, watchers } = replica;
  if (replica.mirror !== undefined)
    return refused(ErrorCode.POLICY_VIOLATION, readOnlyMessage(replica.topic));
  if (role.kind !== 'leader' || log === undefined) {
    return role.kind === 'offline'
      ? refused(ErrorCode.KAFKA_STORAGE_ERROR, `the partition is offline: ${role.reason}`)
      : refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker does not lead the partition');
  }
  if (settings.isPaused && request.origin === 'client' && !log.hasBegun(request.records))
    return refused(
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
      'the topic is paused while it moves to another cluster (odradek.paused)',
    );
  const { assignment, isr, isUnderMinIsr } = role.leadership;
  if (request.acks === -1 && isUnderMinIsr) {
    return refused(
      ErrorCode.NOT_ENOUGH_REPLICAS,
      `${isr.committed.length} replica(s) are in sync, min.insync.replicas is ${settings.minInsyncReplicas}`,
    );
  }
  const outcome = log.appendAsLeader(request.records, {
    leaderEpoch: assignment.leaderEpoch,
    origin: request.origin,
    connection: request.connection,
    transactionVersion: request.transactionVersion,
  });
  if (outcome.status === 'refused') return outcome;
  watchers.notifyOfAppend();
  if (request.acks === 0) return outcome;
  const nextOffset = (outcome.lastOffset + 1) as Offset;
  if (request.acks === 1) waitFor(replica.flushed, log.flushedOffset, nextOffset, acknowledge);
  else {
    const reported = reportingAcknowledge(replica, role.leadership, nextOffset, acknowledge);
    waitFor(replica.committed, log.highWatermark, nextOffset, reported);
  }
  return outcome;
};

const waitFor = (
  queue: Acknowledgements,
  reached: Offset,
  nextOffset: Offset,
  acknowledge: Acknowledge,
): void => {
  // A duplicate may be flushed or committed already. Its acknowledgement must not come before `append` has returned.
  if (nextOffset <= reached) void Promise.resolve().then(() => acknowledge(ErrorCode.NONE));
  else queue.wait(nextOffset, acknowledge);
};

/** Reports an acknowledgement to the observer of a simulation before the producer receives it. */
const reportingAcknowledge = (
  replica: ReplicaState,
  appended: Leadership,
  nextOffset: Offset,
  acknowledge: Acknowledge,
): Acknowledge => {
  const { observer } = replica.cluster;
  if (observer === undefined) return acknowledge;
  return (errorCode) => {
    // The replica may lead in a later epoch by now.
    const leadership = leadershipOf(replica) ?? appended;
    if (errorCode === ErrorCode.NONE)
      observer.acknowledged?.({
        ...roleFacts(replica, leadership.assignment),
        nextOffset,
        isr: leadership.isr.committed,
        minInsyncReplicas: leadership.minIsr,
      });
    acknowledge(errorCode);
  };
};

const refused = (errorCode: ErrorCode, message: string): AppendOutcome => ({
  status: 'refused',
  errorCode,
  message,
  recordErrors: [],
});
