/**
 * The state machine of one share partition. A share partition tracks the delivery of one partition's records to the
 * members of one share group (KIP-932). The state machine runs on the leader of the partition, and has these states:
 *
 * - loading: the leader reads the stored delivery state of the records.
 * - active: records are delivered to the members.
 * - fenced: this broker has stopped delivering, for example because another broker now leads the partition.
 * - failed: the stored delivery state could not be read.
 *
 * The states `fenced` and `failed` are final. The next fetch creates a new state machine.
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
    loading: {
      tags: 'loading',
      entry: 'loadState',
      on: {
        'state.loaded': 'active',
        'state.unreadable': { target: 'failed', actions: noteError },
      },
    },
    // Deliveries are too frequent to send each one to the state machine as an event.
    active: { tags: 'active' },
    fenced: { type: 'final', tags: 'fenced' },
    failed: { type: 'final', tags: 'failed' },
  },
});
