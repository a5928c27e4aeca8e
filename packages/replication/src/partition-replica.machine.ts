/**
 * The lifecycle and the role of one partition replica on a broker. First the replica opens its log. Then, in each
 * leader epoch, it is the leader or a follower, as its assignment specifies. The assignment comes from the cluster's
 * metadata and contains the partition's leader, leader epoch and ISR. If the topic is a mirror (a read-only copy of
 * another cluster's topic), the replica is always a follower, regardless of its assignment.
 *
 * A damaged log can be set aside: its files are moved to another folder for inspection, and the replica starts again
 * with an empty log. Appends and reads do not go through the state machine: partition-replica.ts handles them directly.
 */
import { VolumeError } from '@odradek/ports';
import { assign, fromPromise, setup } from 'xstate';
import { elrOf, isNewerAssignment, offlineOf, type PartitionAssignment } from './assignment.ts';
import { leaderEpoch, type LeaderEpoch, type NodeId } from '@odradek/protocol';
import type { Truncation } from './following.ts';

/** Identifies a replica of a broker. A topic that was deleted and created again has another topic id. */
export interface ReplicaKey {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface ReplicaContext {
  readonly key: ReplicaKey;
  readonly nodeId: NodeId;
  readonly assignment: PartitionAssignment | null;
  readonly isMirror?: boolean;
  /** The log was open before the state machine started. */
  readonly startsOpen?: boolean;
  /** For people: why the replica is offline, or why its log could not be closed or deleted. */
  readonly failure: string | null;
  /** The replica is offline because flushed bytes have changed on the disk. */
  readonly isDamaged: boolean;
  /**
   * The leader epoch in which the disk became full, or the limit of open files was reached. Null if the replica is not
   * offline, or is offline for another reason.
   */
  readonly shortSince: LeaderEpoch | null;
  /** The truncation in progress. */
  readonly truncation: Truncation | null;
  /** The requested close is a clean one: the next start may skip recovery. */
  readonly closeCleanly: boolean;
}

export interface Failure {
  readonly reason: string;
  readonly isDamaged?: boolean;
  /** The disk was full, or the limit of open files was reached: the log can be opened again later. */
  readonly isShortage?: boolean;
}

export type ReplicaEvent =
  | {
      type: 'leadership.assigned';
      assignment: PartitionAssignment;
      /** The topic was a mirror, and is an ordinary topic from this leader epoch on. */
      isPromoted?: boolean;
    }
  /** The log diverges from the log of the leader of this epoch. */
  | { type: 'divergence.found'; leaderEpoch: LeaderEpoch; truncation: Truncation }
  | ({ type: 'log.failed' } & Failure)
  /** The disk has room again, and files can be opened. */
  | { type: 'space.freed' }
  /** A read found damaged records. */
  | { type: 'damage.found'; reason: string }
  | { type: 'deletion.requested' }
  | { type: 'close.requested'; clean: boolean };

export interface ReplicaInput {
  readonly key: ReplicaKey;
  readonly nodeId: NodeId;
  readonly assignment: PartitionAssignment | null;
  /** The replica copies a partition of another cluster, which has all records. */
  readonly isMirror?: boolean;
  /** The log is open already, so the replica takes its role at once. */
  readonly isLogOpen?: boolean;
}

interface NewAssignment {
  readonly next: PartitionAssignment;
  readonly isPromoted: boolean | undefined;
}

const newAssignment = ({
  assignment,
  isPromoted,
}: Extract<ReplicaEvent, { type: 'leadership.assigned' }>): NewAssignment => ({
  next: assignment,
  isPromoted,
});

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the broker`);
};

const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** Compares the name, since this package imports only types from the log package. */
export const isDamage = (error: unknown): boolean =>
  error instanceof Error && error.name === 'LogCorruptError';

const isShortage = (error: unknown): boolean =>
  error instanceof VolumeError && error.kind === 'full';

/** The parameters of a `log.failed` event for an error of the log. */
export const failureOf = (error: unknown): Failure => ({
  reason: reasonOf(error),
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

/** Opening, truncating, closing and deleting the log are separate states, which wait for the disk. */
export const partitionReplicaMachine = setup({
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
}).createMachine({
  id: 'partitionReplica',
  context: ({ input }) => ({
    key: input.key,
    nodeId: input.nodeId,
    assignment: input.assignment,
    isMirror: input.isMirror ?? false,
    startsOpen: input.isLogOpen ?? false,
    failure: null,
    isDamaged: false,
    shortSince: null,
    truncation: null,
    closeCleanly: false,
  }),
  initial: 'starting',
  on: {
    'leadership.assigned': {
      guard: { type: 'isNewer', params: ({ event }) => ({ next: event.assignment }) },
      actions: { type: 'takeAssignment', params: ({ event }) => newAssignment(event) },
    },
  },
  states: {
    /**
     * The replica has just been created, and leaves this state immediately. It goes to `loading`, unless its log is
     * already open.
     */
    starting: {
      always: [
        { guard: 'startsClosed', target: 'loading' },
        { guard: 'isLeader', target: 'leader' },
        { guard: 'isAssigned', target: 'follower' },
        { target: 'assigning' },
      ],
    },
    /**
     * The replica opens its log, and recovers the log if it was not closed cleanly. The replica serves no reads or
     * writes yet.
     */
    loading: {
      invoke: {
        src: 'openLog',
        input: ({ context }) => context.key,
        onDone: 'assigning',
        onError: {
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => failureOf(event.error),
          },
        },
      },
      on: {
        // The log has failed right after it was opened: the replica takes no role.
        'log.failed': {
          actions: { type: 'recordFailure', params: ({ event }) => event },
        },
        // These requests wait until the log is open.
        'deletion.requested': 'loadingThenDeleting',
        'close.requested': {
          target: 'loadingThenClosing',
          actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
        },
      },
    },
    /**
     * The replica's deletion was requested while its log was being opened. The replica waits for the opening to succeed
     * or fail, and then deletes the log.
     */
    loadingThenDeleting: {
      invoke: {
        src: 'openLog',
        input: ({ context }) => context.key,
        onDone: 'deleting',
        onError: 'deleting',
      },
    },
    /**
     * The replica was asked to close while its log was being opened. It waits until the log is open, and then closes
     * the log.
     */
    loadingThenClosing: {
      invoke: {
        src: 'openLog',
        input: ({ context }) => context.key,
        onDone: 'closing',
        onError: {
          target: 'closed',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: reasonOf(event.error) }),
          },
        },
      },
    },
    /**
     * The log is open. If the replica has an assignment, it immediately becomes the leader or a follower, as the latest
     * assignment specifies. Otherwise it waits in this state for its first assignment.
     */
    assigning: {
      always: [
        { guard: 'hasFailed', target: 'offline' },
        { guard: 'isLeader', target: 'leader' },
        { guard: 'isAssigned', target: 'follower' },
      ],
      on: {
        'deletion.requested': 'deleting',
        'close.requested': {
          target: 'closing',
          actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
        },
      },
    },
    /**
     * The replica leads the partition in the current leader epoch. It accepts writes from producers, and serves fetches
     * from consumers and followers.
     */
    leader: {
      tags: ['acceptsWrites', 'servesReads', 'settled'],
      entry: {
        type: 'lead',
        params: ({ context }) => ({ key: context.key, assignment: context.assignment }),
      },
      on: {
        'leadership.assigned': {
          guard: { type: 'isNewer', params: ({ event }) => ({ next: event.assignment }) },
          target: 'assigning',
          actions: { type: 'takeAssignment', params: ({ event }) => newAssignment(event) },
        },
        'log.failed': {
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => event,
          },
        },
        'damage.found': {
          guard: 'hasOthersInSync',
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: event.reason, isDamaged: true }),
          },
        },
        'deletion.requested': 'deleting',
        'close.requested': {
          target: 'closing',
          actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
        },
      },
    },
    /** The replica copies the log of the partition's leader. It refuses writes with `NOT_LEADER_OR_FOLLOWER`. */
    follower: {
      tags: ['settled'],
      entry: {
        type: 'follow',
        params: ({ context }) => ({ key: context.key, assignment: context.assignment }),
      },
      initial: 'fetching',
      on: {
        'log.failed': {
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => event,
          },
        },
        'damage.found': {
          guard: 'hasOthersInSync',
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: event.reason, isDamaged: true }),
          },
        },
        'deletion.requested': 'deleting',
        'close.requested': {
          target: 'closing',
          actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
        },
      },
      states: {
        /**
         * The replica fetches records from the leader and appends them to its log. If the partition has no leader, the
         * replica waits for a new assignment.
         */
        fetching: {
          entry: {
            type: 'startFetching',
            params: ({ context }) => ({ key: context.key, assignment: context.assignment }),
          },
          exit: { type: 'stopFetching', params: ({ context }) => ({ key: context.key }) },
          on: {
            'leadership.assigned': {
              guard: { type: 'isNewer', params: ({ event }) => ({ next: event.assignment }) },
              target: '#partitionReplica.assigning',
              actions: {
                type: 'takeAssignment',
                params: ({ event }) => newAssignment(event),
              },
            },
            'divergence.found': {
              guard: {
                type: 'isOfThisEpoch',
                params: ({ event }) => ({ epoch: event.leaderEpoch }),
              },
              target: 'truncating',
              actions: {
                type: 'rememberTruncation',
                params: ({ event }) => ({ truncation: event.truncation }),
              },
            },
          },
        },
        /**
         * The replica has stopped fetching, and removes the records that diverge from the leader's log. If the leader's
         * log starts after the end of the replica's log, the replica removes all records and continues at the leader's
         * log start offset.
         *
         * The `on` of the whole state machine stores an assignment that arrives during the truncation. The assignment
         * takes effect afterwards.
         */
        truncating: {
          invoke: {
            src: 'truncateLog',
            input: ({ context }) => ({ key: context.key, truncation: context.truncation! }),
            onDone: '#partitionReplica.assigning',
            onError: {
              target: '#partitionReplica.offline',
              actions: {
                type: 'recordFailure',
                params: ({ event }) => failureOf(event.error),
              },
            },
          },
        },
      },
    },
    /**
     * The log has failed or is damaged, and the replica answers requests with `KAFKA_STORAGE_ERROR`. If the disk was
     * full or file descriptors ran out, the replica can reopen its log once the shortage is over. If the log is
     * damaged, the replica can set it aside and copy the records again from a leader on another broker. After any other
     * failure the replica stays offline until the broker restarts, because after a failed flush the content of the disk
     * is unknown.
     *
     * Before a leader reopens its log, it also waits for a new leader epoch. Consumers may have read records that are
     * lost now, and new records will get the offsets of the lost ones.
     *
     * A damaged log is set aside only when the controller has recorded the loss and another replica leads. The log of a
     * mirror is set aside at once.
     */
    offline: {
      tags: ['settled'],
      entry: {
        type: 'goOffline',
        params: ({ context }) => ({
          key: context.key,
          reason: context.failure,
          isShortage: context.shortSince !== null,
        }),
      },
      always: { guard: 'mayBeRebuilt', target: 'settingAside' },
      on: {
        'space.freed': { guard: 'mayReopen', target: 'loading', actions: 'forgetFailure' },
        'leadership.assigned': [
          {
            guard: { type: 'mayBeRebuiltIn', params: ({ event }) => ({ next: event.assignment }) },
            target: 'settingAside',
            actions: {
              type: 'takeAssignment',
              params: ({ event }) => newAssignment(event),
            },
          },
          {
            guard: { type: 'isNewer', params: ({ event }) => ({ next: event.assignment }) },
            actions: {
              type: 'takeAssignment',
              params: ({ event }) => newAssignment(event),
            },
          },
        ],
        'deletion.requested': 'deleting',
        'close.requested': {
          target: 'closing',
          actions: { type: 'rememberClose', params: ({ event }) => ({ clean: event.clean }) },
        },
      },
    },
    /**
     * The replica moves the files of its damaged log to another folder for inspection. It then opens an empty log and
     * copies all records from the leader again.
     *
     * A deletion or a close waits until the files have been moved. The `on` of the whole state machine stores the
     * newest assignment.
     */
    settingAside: {
      invoke: {
        src: 'setLogAside',
        input: ({ context }) => ({ key: context.key, reason: context.failure }),
        onDone: { target: 'loading', actions: 'forgetFailure' },
        onError: {
          target: 'offline',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: reasonOf(event.error) }),
          },
        },
      },
      on: {
        'deletion.requested': 'settingAsideThenDeleting',
        'close.requested': 'settingAsideThenClosing',
      },
    },
    /**
     * The replica's deletion was requested while its damaged log was being set aside. The replica waits for the move to
     * end, and then deletes its files, including the moved ones.
     */
    settingAsideThenDeleting: {
      invoke: {
        src: 'setLogAside',
        input: ({ context }) => ({ key: context.key, reason: context.failure }),
        onDone: 'deleting',
        onError: 'deleting',
      },
    },
    /**
     * The replica was asked to close while its damaged log was being set aside. It waits for the move to end, and then
     * closes without opening a new log.
     *
     * The replica keeps its `failure`, so that the next start recovers the log.
     */
    settingAsideThenClosing: {
      invoke: {
        src: 'setLogAside',
        input: ({ context }) => ({ key: context.key, reason: context.failure }),
        onDone: 'closed',
        onError: 'closed',
      },
    },
    /** The replica removes the files of its log from the disk, for example because its topic was deleted. */
    deleting: {
      invoke: {
        src: 'deleteLog',
        input: ({ context }) => context.key,
        onDone: 'deleted',
        onError: {
          target: 'deletionFailed',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: reasonOf(event.error) }),
          },
        },
      },
    },
    /**
     * The replica closes its log and keeps the files, for example because the broker stops. After a clean close, the
     * next start of the broker may skip log recovery.
     */
    closing: {
      invoke: {
        src: 'closeLog',
        input: ({ context }) => ({ key: context.key, clean: context.closeCleanly }),
        onDone: 'closed',
        onError: {
          target: 'closed',
          actions: {
            type: 'recordFailure',
            params: ({ event }) => ({ reason: reasonOf(event.error) }),
          },
        },
      },
    },
    /**
     * The replica's files could not be removed. The metadata log still records the deletion, and the broker carries it
     * out at its next start.
     */
    deletionFailed: { type: 'final' },
    /** The replica's files are removed, and the replica no longer exists on this broker. */
    deleted: { type: 'final' },
    /**
     * The replica has stopped, and its files remain on the disk. If its log had failed or was not closed correctly, the
     * next start of the broker must recover the log.
     *
     * In that case, `failure` in the context holds the reason.
     */
    closed: { type: 'final' },
  },
});
