/** Defines the guards, actions and tasks of a partition replica's state machine (partition-replica.machine.ts). */
import { VolumeError } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { leaderEpoch, type LeaderEpoch, type NodeId } from '@odradek/protocol';
import { assign, fromPromise, setup } from 'xstate';
import { elrOf, isNewerAssignment, offlineOf, type PartitionAssignment } from './assignment.ts';
import type { Truncation } from './following.ts';
import type {
  Failure,
  ReplicaContext,
  ReplicaEvent,
  ReplicaInput,
  ReplicaKey,
} from './partition-replica.events.ts';

export interface NewAssignment {
  readonly next: PartitionAssignment;
  readonly isPromoted: boolean | undefined;
}

export const newAssignment = ({
  assignment,
  isPromoted,
}: Extract<ReplicaEvent, { type: 'leadership.assigned' }>): NewAssignment => ({
  next: assignment,
  isPromoted,
});

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the broker`);
};

/** Compares the name, since this package imports only types from the log package. */
export const isDamage = (error: unknown): boolean =>
  error instanceof Error && error.name === 'LogCorruptError';

const isShortage = (error: unknown): boolean =>
  error instanceof VolumeError && error.kind === 'full';

/** The parameters of a `log.failed` event for an error of the log. */
export const failureOf = (error: unknown): Failure => ({
  reason: messageOf(error),
  isDamaged: isDamage(error),
  isShortage: isShortage(error),
});

const isElectable = ({ isr }: PartitionAssignment, elr: readonly NodeId[], nodeId: NodeId) =>
  isr.includes(nodeId) || elr.includes(nodeId);

/**
 * Whether the log may be set aside. Another replica must lead, and the controller must have recorded the loss. This
 * replica must be neither in the ISR nor eligible as a leader, so that it cannot be elected.
 */
const mayBeRebuilt = (assignment: PartitionAssignment | null, nodeId: NodeId): boolean =>
  assignment !== null &&
  assignment.leader >= 0 &&
  assignment.leader !== nodeId &&
  offlineOf(assignment).includes(nodeId) &&
  !isElectable(assignment, elrOf(assignment), nodeId);

const epochOf = (assignment: PartitionAssignment | null): LeaderEpoch =>
  assignment?.leaderEpoch ?? leaderEpoch(-1);

export const replica = setup({
  types: {
    context: {} as ReplicaContext,
    events: {} as ReplicaEvent,
    input: {} as ReplicaInput,
    tags: {} as 'acceptsWrites' | 'servesReads' | 'settled',
  },
  guards: {
    isAssigned: ({ context }) => context.assignment !== null,
    startsClosed: ({ context }) => context.startsOpen !== true,
    hasFailed: ({ context }) => context.failure !== null,
    /** Without another in-sync replica the damaged log stays in use: its readable records may exist nowhere else. */
    hasOthersInSync: ({ context: { assignment, nodeId, isMirror } }) =>
      isMirror === true || (assignment !== null && assignment.isr.some((it) => it !== nodeId)),
    mayBeRebuilt: ({ context }) =>
      context.isDamaged &&
      (context.isMirror === true || mayBeRebuilt(context.assignment, context.nodeId)),
    mayBeRebuiltIn: ({ context }, { next }: { next: PartitionAssignment }) =>
      context.isDamaged &&
      isNewerAssignment(context.assignment, next) &&
      mayBeRebuilt(next, context.nodeId),
    mayReopen: ({ context: { shortSince, assignment, nodeId } }) =>
      shortSince !== null &&
      assignment !== null &&
      (assignment.leader !== nodeId || assignment.leaderEpoch > shortSince),
    /**
     * The replica of a mirror (a copy of another cluster's topic) is always a follower, even if this cluster's metadata
     * names it as the leader.
     */
    isLeader: ({ context }) =>
      context.isMirror !== true && context.assignment?.leader === context.nodeId,
    isOfThisEpoch: ({ context }, { epoch }: { epoch: LeaderEpoch }) =>
      context.assignment?.leaderEpoch === epoch,
    isNewer: ({ context }, { next }: { next: PartitionAssignment }) =>
      isNewerAssignment(context.assignment, next),
  },
  actions: {
    rememberTruncation: assign((_, { truncation }: { truncation: Truncation }) => ({ truncation })),
    takeAssignment: assign((_, { next, isPromoted }: NewAssignment) => ({
      assignment: next,
      ...(isPromoted === true && { isMirror: false }),
    })),
    rememberClose: assign((_, { clean }: { clean: boolean }) => ({ closeCleanly: clean })),
    recordFailure: assign(({ context }, failure: Failure) => ({
      failure: failure.reason,
      isDamaged: failure.isDamaged === true,
      shortSince: failure.isShortage === true ? epochOf(context.assignment) : null,
    })),
    forgetFailure: assign({ failure: null, isDamaged: false, shortSince: null }),
    /** Effect: the replica accepts reads and writes in the new epoch. */
    lead: unprovided('lead') as (
      _: unknown,
      params: { key: ReplicaKey; assignment: PartitionAssignment | null },
    ) => void,
    /** Effect: the replica refuses writes, and answers waiting producers with NOT_LEADER_OR_FOLLOWER. */
    follow: unprovided('follow') as (
      _: unknown,
      params: { key: ReplicaKey; assignment: PartitionAssignment | null },
    ) => void,
    /** Effect: the fetcher of the leader's broker fetches the partition. There may be no leader. */
    startFetching: (_, _params: { key: ReplicaKey; assignment: PartitionAssignment | null }) => {},
    /** Effect: no fetcher fetches the partition. */
    stopFetching: (_, _params: { key: ReplicaKey }) => {},
    /** Effect: the replica answers waiting requests with KAFKA_STORAGE_ERROR, and the broker is notified. */
    goOffline: unprovided('goOffline') as (
      _: unknown,
      params: { key: ReplicaKey; reason: string | null; isShortage: boolean },
    ) => void,
  },
  actors: {
    openLog: fromPromise<void, ReplicaKey>(unprovided('openLog')),
    truncateLog: fromPromise<void, { key: ReplicaKey; truncation: Truncation }>(
      unprovided('truncateLog'),
    ),
    closeLog: fromPromise<void, { key: ReplicaKey; clean: boolean }>(unprovided('closeLog')),
    deleteLog: fromPromise<void, ReplicaKey>(unprovided('deleteLog')),
    /**
     * Moves the files of the log elsewhere and leaves an empty folder. After a failure it can be called again, and
     * continues.
     */
    setLogAside: fromPromise<void, { key: ReplicaKey; reason: string | null }>(
      unprovided('setLogAside'),
    ),
  },
});
