/**
 * The state machine of one share group. As in Kafka, a group with members is always Stable. There is no rebalance,
 * because several members can read the same partition. The group's data, such as the list of members, is in
 * share-group-state.ts.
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
    empty: {
      tags: 'Empty',
      on: { 'members.present': 'stable' },
    },
    stable: {
      tags: 'Stable',
      on: { 'members.gone': 'empty' },
      initial: 'ready',
      states: {
        ready: {
          on: { 'partitions.missing': 'initializing' },
        },
        /** The group creates the delivery states of new partitions at the share coordinator. */
        initializing: {
          entry: 'initializePartitions',
          on: {
            'initialization.succeeded': 'ready',
            'initialization.failed': 'pausing',
          },
        },
        pausing: {
          after: { pause: 'ready' },
        },
      },
    },
    dead: { type: 'final', tags: 'Dead' },
  },
});
