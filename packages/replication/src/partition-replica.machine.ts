/**
 * The state machine for the lifecycle and the role of one partition replica. First the replica opens its log. Then, in
 * each leader epoch, it is the leader or a follower, as the cluster's metadata specifies. Appends and reads do not go
 * through this machine: partition-replica.ts handles them directly.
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
    starting: {
      always: [
        { guard: 'startsClosed', target: 'loading' },
        { guard: 'isLeader', target: 'leader' },
        { guard: 'isAssigned', target: 'follower' },
        { target: 'assigning' },
      ],
    },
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
    loadingThenDeleting: {
      invoke: {
        src: 'openLog',
        input: ({ context }) => context.key,
        onDone: 'deleting',
        onError: 'deleting',
      },
    },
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
     * If the log fails, the replica is offline until the broker restarts, because after a failed flush the content of
     * the disk is unknown. There are two exceptions:
     *
     * - The disk was full, or the limit of open files was reached. The log is opened again as soon as files can be
     *   opened and written. A leader also waits for a new leader epoch, because consumers may have read records that
     *   are lost now, and new records will get the offsets of the lost ones.
     * - The log is damaged. It is set aside for inspection when the controller has recorded the loss and another
     *   replica leads. The replica then starts with an empty log.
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
    settingAsideThenDeleting: {
      invoke: {
        src: 'setLogAside',
        input: ({ context }) => ({ key: context.key, reason: context.failure }),
        onDone: 'deleting',
        onError: 'deleting',
      },
    },
    /** Keeps its failure, so that the next start recovers the log. */
    settingAsideThenClosing: {
      invoke: {
        src: 'setLogAside',
        input: ({ context }) => ({ key: context.key, reason: context.failure }),
        onDone: 'closed',
        onError: 'closed',
      },
    },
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
    /** The files could not be removed. The metadata log still has the deletion, and the next start carries it out. */
    deletionFailed: { type: 'final' },
    deleted: { type: 'final' },
    /**
     * If there is a `failure`, the log was not closed correctly. The next start of the broker must then recover the
     * log.
     */
    closed: { type: 'final' },
  },
});
