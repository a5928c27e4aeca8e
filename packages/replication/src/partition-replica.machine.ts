/**
 * The lifecycle and the role of one partition replica on a broker. First the replica opens its log. Then, in each
 * leader epoch, it is the leader or a follower, as its assignment specifies. The assignment comes from the cluster's
 * metadata and contains the partition's leader, leader epoch and ISR. If the topic is a mirror (a read-only copy of
 * another cluster's topic), the replica is always a follower, regardless of its assignment.
 *
 * A damaged log can be set aside: its files are moved to another folder for inspection, and the replica starts again
 * with an empty log. Appends and reads do not go through the state machine: partition-replica.ts handles them directly.
 */
import { messageOf } from '@odradek/ports/errors';
import {
  offline,
  settingAside,
  settingAsideThenClosing,
  settingAsideThenDeleting,
} from './partition-replica.offline.ts';
import { follower, leader } from './partition-replica.roles.ts';
import { failureOf, newAssignment, replica } from './partition-replica.setup.ts';

export type * from './partition-replica.events.ts';
export { failureOf, isDamage } from './partition-replica.setup.ts';

/** Opening, truncating, closing and deleting the log are separate states, which wait for the disk. */
export const partitionReplicaMachine = replica.createMachine({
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
            params: ({ event }) => ({ reason: messageOf(event.error) }),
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
    leader,
    follower,
    offline,
    settingAside,
    settingAsideThenDeleting,
    settingAsideThenClosing,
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
            params: ({ event }) => ({ reason: messageOf(event.error) }),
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
            params: ({ event }) => ({ reason: messageOf(event.error) }),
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
