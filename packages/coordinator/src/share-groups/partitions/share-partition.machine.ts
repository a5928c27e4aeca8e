/**
 * The state machine of one share partition. A share partition tracks the delivery of one partition's records to the
 * members of one share group (KIP-932), and runs on the leader of that partition. The share coordinator stores the
 * delivery state, which says where the group continues to read and which records are already acknowledged.
 *
 * Once the state machine reaches `fenced` or `failed`, it stops for good. If a member fetches from the partition after
 * that, the leader creates a new state machine.
 */
import type { ErrorCode } from '@odradek/protocol';
import { assign, setup } from 'xstate';

export interface SharePartitionContext {
  /** Why the share partition has ended, for its members. */
  readonly errorCode: ErrorCode | null;
}

export type SharePartitionEvent =
  | { readonly type: 'state.loaded' }
  | { readonly type: 'state.unreadable'; readonly errorCode: ErrorCode }
  /** The partition has another leader or is deleted, its state was reset, or nobody reads it any more. */
  | { readonly type: 'partition.fenced'; readonly errorCode: ErrorCode };

export type SharePartitionPhase = 'loading' | 'active' | 'fenced' | 'failed';

const noteError = {
  type: 'noteError',
  params: ({ event }: { event: { readonly errorCode: ErrorCode } }) => ({
    errorCode: event.errorCode,
  }),
} as const;

export const sharePartitionMachine = setup({
  types: {
    context: {} as SharePartitionContext,
    events: {} as SharePartitionEvent,
    tags: {} as SharePartitionPhase,
  },
  actions: {
    noteError: assign({ errorCode: (_, { errorCode }: { errorCode: ErrorCode }) => errorCode }),

    // Effects. share-partition.ts implements them.
    loadState() {},
    dropDeliveries(_, _params: { errorCode: ErrorCode }) {},
  },
}).createMachine({
  id: 'sharePartition',
  context: { errorCode: null },
  initial: 'loading',
  on: {
    'partition.fenced': {
      target: '.fenced',
      actions: [
        noteError,
        {
          type: 'dropDeliveries',
          params: ({ event }) => ({ errorCode: event.errorCode }),
        },
      ],
    },
  },
  states: {
    /**
     * The partition leader reads the delivery state from the share coordinator, and delivers no records yet. If the
     * group has never read the partition, the leader also chooses a start offset and stores it, so that a later leader
     * begins at the same offset.
     */
    loading: {
      tags: 'loading',
      entry: 'loadState',
      on: {
        'state.loaded': 'active',
        'state.unreadable': { target: 'failed', actions: noteError },
      },
    },
    /**
     * Members fetch records and acknowledge them. A delivered record is locked for one member until that member
     * acknowledges the record or leaves, or until the lock expires.
     *
     * Deliveries are too frequent to send each one to the state machine as an event.
     */
    active: { tags: 'active' },
    /**
     * This broker has stopped delivering records and has dropped all record locks. This happens when the partition gets
     * another leader or is deleted. It also happens when the delivery state is reset, or when no member reads the
     * partition any more.
     */
    fenced: { type: 'final', tags: 'fenced' },
    /**
     * The delivery state could not be read, or the first start offset could not be determined or stored. Members get an
     * error, and the next fetch tries again with a new state machine.
     */
    failed: { type: 'final', tags: 'failed' },
  },
});
