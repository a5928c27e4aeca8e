/**
 * The state machine of one consumer group (KIP-848) on its group coordinator, with the same states as in Kafka. The
 * coordinator computes a target assignment, which says which partitions each member should own. The members then move
 * to that assignment through their heartbeats.
 *
 * consumer-group.ts sends the state machine an event when a change of the group affects its state.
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
    /** The group has no members. It may still have committed offsets. */
    empty: { tags: 'Empty' },
    /**
     * The members, their subscriptions or the subscribed topics have changed, so the group needs a new target
     * assignment. The coordinator computes one when `consumer.assignment.interval.ms` has passed since the previous
     * one. If several members join or leave during this wait, one assignment covers all of them.
     */
    assigning: {
      tags: 'Assigning',
      after: { assignmentDelay: { actions: 'computeTarget' } },
    },
    /**
     * The target assignment is up to date, but some members have not reached it yet. A member gets a new partition only
     * after the previous owner has given that partition up.
     */
    reconciling: { tags: 'Reconciling' },
    /** Every member owns exactly the partitions that the target assignment gives it. No rebalance is in progress. */
    stable: { tags: 'Stable' },
    /**
     * The state machine has ended, for example because the group was deleted or its partition of `__consumer_offsets`
     * moved to another broker. The coordinator also stops the state machine of an empty group once all changes to the
     * group are stored. That group still exists and clients see it as Empty. It gets a new state machine when a member
     * joins.
     */
    dead: { type: 'final', tags: 'Dead' },
  },
});
