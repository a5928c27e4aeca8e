/**
 * The state machine of one share group (KIP-932) on its group coordinator. As in Kafka, a group with members is always
 * Stable. There is no rebalance, because several members can read the same partition. The group's data, such as the
 * list of members, is in share-group-state.ts.
 *
 * A delivery state records how far the group has read a partition. The share coordinator must create this state before
 * the partition can be assigned to members.
 */
import { setup } from 'xstate';

export type ShareGroupEvent =
  | { readonly type: 'members.present' }
  | { readonly type: 'members.gone' }
  /** A member subscribes to partitions that have no state yet. */
  | { readonly type: 'partitions.missing' }
  | { readonly type: 'initialization.succeeded' }
  | { readonly type: 'initialization.failed' }
  /** The group was deleted, or its partition moved to another broker. */
  | { readonly type: 'group.closed' };

/** The group state with Kafka's names. These are the tags of the state machine. */
export type ShareGroupPhase = 'Empty' | 'Stable' | 'Dead';

/** A failed initialization already took its time, because its requests were repeated. */
const PAUSE_MS = 2_000;

export const shareGroupMachine = setup({
  types: { events: {} as ShareGroupEvent, tags: {} as ShareGroupPhase },
  delays: { pause: PAUSE_MS },
  actions: {
    // share-group.ts implements it.
    initializePartitions() {},
  },
}).createMachine({
  id: 'shareGroup',
  initial: 'empty',
  on: { 'group.closed': '.dead' },
  states: {
    /**
     * The group has no members. The share coordinator keeps the group's delivery states, so later members continue
     * where earlier ones stopped.
     */
    empty: {
      tags: 'Empty',
      on: { 'members.present': 'stable' },
    },
    /** The group has at least one member. The members get their assignments in the responses to their heartbeats. */
    stable: {
      tags: 'Stable',
      on: { 'members.gone': 'empty' },
      initial: 'ready',
      states: {
        /**
         * The group is not creating any delivery states. It starts to create them when a heartbeat finds a subscribed
         * partition that has none.
         */
        ready: {
          on: { 'partitions.missing': 'initializing' },
        },
        /**
         * The group coordinator asks the share coordinator to create the missing delivery states, and records the
         * result in `__consumer_offsets`. Meanwhile, the members keep reading the partitions that they already have.
         */
        initializing: {
          entry: 'initializePartitions',
          on: {
            'initialization.succeeded': 'ready',
            'initialization.failed': 'pausing',
          },
        },
        /**
         * Some delivery states could not be created. The group waits for two seconds before a heartbeat may start the
         * next attempt.
         */
        pausing: {
          after: { pause: 'ready' },
        },
      },
    },
    /**
     * This broker no longer manages the group. The group was deleted, or its partition of `__consumer_offsets` moved to
     * another broker.
     */
    dead: { type: 'final', tags: 'Dead' },
  },
});
