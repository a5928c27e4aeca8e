/**
 * The state machine of one consumer group (KIP-848), with the same states as in Kafka. consumer-group.ts sends the
 * machine an event when the members of the group have changed.
 */
import { assign, setup } from 'xstate';
import type { ConsumerGroupPhase } from './group-state.ts';

export type ConsumerGroupEvent =
  | { readonly type: 'group.emptied' }
  /** The members or their topics have changed, so that the target is outdated. */
  | { readonly type: 'target.outdated'; readonly delayMs: number }
  /** There is a new target, and some members do not have everything of it yet. */
  | { readonly type: 'target.computed' }
  /** Every member has what it shall have. */
  | { readonly type: 'members.reconciled' }
  /** The group was deleted, or its partition moved to another broker. */
  | { readonly type: 'group.closed' };

export const consumerGroupMachine = setup({
  types: {
    context: {} as { readonly delayMs: number },
    events: {} as ConsumerGroupEvent,
    tags: {} as ConsumerGroupPhase,
  },
  delays: { assignmentDelay: ({ context }) => context.delayMs },
  actions: {
    noteDelay: assign({ delayMs: (_, { delayMs }: { delayMs: number }) => delayMs }),
    // consumer-group.ts implements it.
    computeTarget() {},
  },
}).createMachine({
  id: 'consumerGroup',
  context: { delayMs: 0 },
  initial: 'empty',
  on: {
    'group.emptied': '.empty',
    'target.outdated': {
      target: '.assigning',
      actions: { type: 'noteDelay', params: ({ event }) => ({ delayMs: event.delayMs }) },
    },
    'target.computed': '.reconciling',
    'members.reconciled': '.stable',
    'group.closed': '.dead',
  },
  states: {
    empty: { tags: 'Empty' },
    // The group may wait for a short time before it computes the next target assignment. If several members join or
    // leave within this time, the group computes only one assignment for all of them.
    assigning: {
      tags: 'Assigning',
      after: { assignmentDelay: { actions: 'computeTarget' } },
    },
    reconciling: { tags: 'Reconciling' },
    stable: { tags: 'Stable' },
    dead: { type: 'final', tags: 'Dead' },
  },
});
