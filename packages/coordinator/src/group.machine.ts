/**
 * The state machine of one classic group, with Kafka's five states. The members and their sessions are in
 * group-state.ts.
 *
 * - empty: the group has no members.
 * - preparingRebalance: members join.
 * - completingRebalance: the group leader computes the assignment, and the coordinator writes it to __consumer_offsets.
 * - stable: the members have their assignments.
 * - dead: this broker no longer manages the group.
 */
import { ErrorCode } from '@odradek/protocol';
import { assign, setup } from 'xstate';

/**
 * The facts about the members that the state machine needs. Every event that changes these facts contains them, except
 * `generation.emptied`.
 */
export interface RosterFacts {
  readonly memberCount: number;
  /** Every member waits for its join response, and every assigned member id was used. */
  readonly everyoneJoined: boolean;
  /** The longest rebalance timeout of all members. */
  readonly rebalanceTimeoutMs: number;
}

export interface GroupContext {
  readonly roster: RosterFacts;
  /** group.initial.rebalance.delay.ms */
  readonly initialRebalanceDelayMs: number;
  /**
   * The first rebalance of an empty group waits for more members. The wait is extended while new members join, up to
   * the rebalance timeout.
   */
  readonly gathering: {
    readonly delayMs: number;
    readonly remainingMs: number;
    readonly newMember: boolean;
  };
}

export interface GroupInput {
  readonly roster: RosterFacts;
  readonly initialRebalanceDelayMs: number;
}

export type GroupEvent =
  /** A new or known member waits for the response to its JoinGroup. */
  | { readonly type: 'member.joined'; readonly roster: RosterFacts; readonly isNew: boolean }
  /** A member left, expired, or was removed. */
  | { readonly type: 'member.left'; readonly roster: RosterFacts }
  /** A member id was assigned (MEMBER_ID_REQUIRED), or an unused one has expired. */
  | { readonly type: 'pending.changed'; readonly roster: RosterFacts }
  | { readonly type: 'rebalance.requested'; readonly roster: RosterFacts }
  /** The three possible results of closing the join phase. */
  | { readonly type: 'generation.begun'; readonly roster: RosterFacts }
  | { readonly type: 'generation.emptied' }
  /** Only absent static members are left. They stay in the group until their sessions expire. */
  | { readonly type: 'join.postponed'; readonly roster: RosterFacts }
  | { readonly type: 'assignment.received' }
  | { readonly type: 'assignment.stored' }
  | {
      readonly type: 'assignment.refused';
      readonly errorCode: ErrorCode;
      readonly roster: RosterFacts;
    }
  /** A static member returned with a new member id, and nothing else changed (KIP-345). */
  | { readonly type: 'replacement.requested' }
  | { readonly type: 'replacement.settled' }
  /** The group was deleted, has no members and nothing to store, or its partition moved to another broker. */
  | { readonly type: 'group.closed'; readonly errorCode: ErrorCode };

/** The group state with Kafka's names, as clients see it. These are the tags of the state machine. */
export type GroupPhase = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead';

const notGathering: GroupContext['gathering'] = { delayMs: 0, remainingMs: 0, newMember: false };

/** Copies the facts of the event into the context. */
const noteRoster = {
  type: 'noteRoster',
  params: ({ event }: { event: { readonly roster: RosterFacts } }) => ({ roster: event.roster }),
} as const;

/** A rebalance that starts before the assignment is stored. Members that wait for the assignment must join again. */
const rebalanceFromHere = {
  target: '#group.preparingRebalance.joining',
  actions: [
    noteRoster,
    { type: 'refuseSyncs', params: { errorCode: ErrorCode.REBALANCE_IN_PROGRESS } },
  ],
} as const;

export const groupMachine = setup({
  types: {
    context: {} as GroupContext,
    events: {} as GroupEvent,
    input: {} as GroupInput,
    tags: {} as GroupPhase,
  },
  delays: {
    gatheringDelay: ({ context }) => context.gathering.delayMs,
    rebalanceTimeout: ({ context }) => context.roster.rebalanceTimeoutMs,
    syncTimeout: ({ context }) => context.roster.rebalanceTimeoutMs,
  },
  guards: {
    hasMembers: ({ context }) => context.roster.memberCount > 0,
    everyoneJoined: ({ context }) => context.roster.everyoneJoined,
    mayGatherLonger: ({ context }) =>
      context.gathering.newMember && context.gathering.remainingMs > 0,
  },
  actions: {
    noteRoster: assign({ roster: (_, { roster }: { roster: RosterFacts }) => roster }),
    startGathering: assign({
      gathering: ({ context }) => ({
        delayMs: context.initialRebalanceDelayMs,
        remainingMs: Math.max(
          context.roster.rebalanceTimeoutMs - context.initialRebalanceDelayMs,
          0,
        ),
        newMember: false,
      }),
    }),
    noteNewMember: assign({
      gathering: ({ context }, { isNew }: { isNew: boolean }) => ({
        ...context.gathering,
        newMember: context.gathering.newMember || isNew,
      }),
    }),
    gatherLonger: assign({
      gathering: ({ context: { gathering, initialRebalanceDelayMs } }) => ({
        delayMs: Math.min(initialRebalanceDelayMs, gathering.remainingMs),
        remainingMs: Math.max(gathering.remainingMs - gathering.delayMs, 0),
        newMember: false,
      }),
    }),

    // Effects. group-effects.ts implements them.
    stampStateChange() {},
    closeJoinPhase() {},
    announceGeneration() {},
    storeEmptyGroup() {},
    storeAssignment() {},
    deliverAssignments() {},
    refuseSyncs(_, _params: { errorCode: ErrorCode }) {},
    expirePendingSyncs() {},
    storeReplacement() {},
    dismissEveryone(_, _params: { errorCode: ErrorCode }) {},
  },
}).createMachine({
  id: 'group',
  context: ({ input }) => ({ ...input, gathering: notGathering }),
  initial: 'restored',
  on: {
    'group.closed': {
      target: '.dead',
      actions: { type: 'dismissEveryone', params: ({ event }) => ({ errorCode: event.errorCode }) },
    },
  },
  states: {
    /** The state from the log. A stored generation with members continues. */
    restored: {
      always: [{ guard: 'hasMembers', target: 'generation.stable' }, { target: 'empty' }],
    },

    empty: {
      tags: 'Empty',
      entry: 'stampStateChange',
      on: {
        'member.joined': {
          target: 'preparingRebalance.gathering',
          actions: [noteRoster, 'startGathering'],
        },
      },
    },

    preparingRebalance: {
      tags: 'PreparingRebalance',
      entry: 'stampStateChange',
      on: {
        'member.left': { actions: noteRoster },
        'pending.changed': { actions: noteRoster },
      },
      initial: 'joining',
      states: {
        gathering: {
          on: {
            'member.joined': {
              actions: [
                noteRoster,
                { type: 'noteNewMember', params: ({ event }) => ({ isNew: event.isNew }) },
              ],
            },
          },
          after: {
            gatheringDelay: [
              {
                guard: 'mayGatherLonger',
                target: 'gathering',
                reenter: true,
                actions: 'gatherLonger',
              },
              { target: 'closing' },
            ],
          },
        },
        joining: {
          on: {
            'member.joined': { actions: noteRoster },
          },
          always: { guard: 'everyoneJoined', target: 'closing' },
          after: { rebalanceTimeout: 'closing' },
        },
        /** A transient state. The entry action removes absent members and sends one of the three events at once. */
        closing: {
          entry: 'closeJoinPhase',
          on: {
            'generation.begun': {
              target: '#group.generation',
              actions: noteRoster,
            },
            'generation.emptied': { target: '#group.empty', actions: 'storeEmptyGroup' },
            'join.postponed': { target: 'joining', actions: noteRoster },
          },
        },
      },
    },

    // A member gets a successful join response when a generation starts. A static member also gets one when it returns.
    // If a member did not receive its response, the same response is sent again.
    generation: {
      // Each generation has one time limit for the SyncGroup requests of all members. Members that have not sent their
      // SyncGroup by then are removed, even if the group is already stable.
      after: { syncTimeout: { actions: 'expirePendingSyncs' } },
      on: {
        'member.joined': {
          target: 'preparingRebalance.joining',
          actions: noteRoster,
        },
        'member.left': {
          target: 'preparingRebalance.joining',
          actions: noteRoster,
        },
        'rebalance.requested': {
          target: 'preparingRebalance.joining',
          actions: noteRoster,
        },
      },
      initial: 'completingRebalance',
      states: {
        completingRebalance: {
          tags: 'CompletingRebalance',
          entry: ['stampStateChange', 'announceGeneration'],
          on: {
            'member.joined': rebalanceFromHere,
            'member.left': rebalanceFromHere,
            'rebalance.requested': rebalanceFromHere,
          },
          initial: 'awaitingAssignment',
          states: {
            awaitingAssignment: {
              on: { 'assignment.received': 'storingAssignment' },
            },
            // Successful sync responses are sent only after the assignment is committed in the log. No member may use
            // an assignment that a crash could undo.
            storingAssignment: {
              entry: 'storeAssignment',
              on: {
                'assignment.stored': {
                  target: '#group.generation.stable',
                  actions: 'deliverAssignments',
                },
                'assignment.refused': {
                  target: '#group.preparingRebalance.joining',
                  actions: [
                    noteRoster,
                    {
                      type: 'refuseSyncs',
                      params: ({ event }) => ({ errorCode: event.errorCode }),
                    },
                  ],
                },
              },
            },
          },
        },
        stable: {
          tags: 'Stable',
          entry: 'stampStateChange',
          initial: 'settled',
          states: {
            settled: {
              on: { 'replacement.requested': 'storingReplacement' },
            },
            storingReplacement: {
              entry: 'storeReplacement',
              on: { 'replacement.settled': 'settled' },
            },
          },
        },
      },
    },

    dead: { type: 'final', tags: 'Dead' },
  },
});
