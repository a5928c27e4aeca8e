/**
 * The states in which a partition replica is the leader or a follower. partition-replica.machine.ts contains the whole
 * state machine.
 */
import { failureOf, newAssignment, replica } from './partition-replica.setup.ts';

/**
 * The replica leads the partition in the current leader epoch. It accepts writes from producers, and serves fetches
 * from consumers and followers.
 */
export const leader = replica.createStateConfig({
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
});

/** The replica copies the log of the partition's leader. It refuses writes with `NOT_LEADER_OR_FOLLOWER`. */
export const follower = replica.createStateConfig({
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
});
