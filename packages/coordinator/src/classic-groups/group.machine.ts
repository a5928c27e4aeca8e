/**
 * The state machine of one classic group on its group coordinator. The members of a classic group rebalance with
 * JoinGroup and SyncGroup requests. Each completed round of joins begins a new generation, in which one member, the
 * group leader, computes the assignment. A static member (KIP-345) has a `group.instance.id`, and keeps its place in
 * the group when it restarts.
 *
 * Clients see Kafka's five states, which are the tags of the state machine: Empty, PreparingRebalance,
 * CompletingRebalance, Stable and Dead. The members and their sessions are in group-state.ts.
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
    /**
     * The group was just created or loaded from `__consumer_offsets`, and leaves this state at once. If the group was
     * loaded with members, it becomes stable without a rebalance, and the members keep their stored assignments.
     * Otherwise it starts empty.
     */
    restored: {
      always: [{ guard: 'hasMembers', target: 'generation.stable' }, { target: 'empty' }],
    },

    /**
     * The group has no members, but may still have committed offsets. The first member that joins starts a rebalance.
     */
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

    /**
     * A rebalance has begun, and the coordinator collects JoinGroup requests. It holds back the responses until it
     * knows the members of the next generation.
     */
    preparingRebalance: {
      tags: 'PreparingRebalance',
      entry: 'stampStateChange',
      on: {
        'member.left': { actions: noteRoster },
        'pending.changed': { actions: noteRoster },
      },
      initial: 'joining',
      states: {
        /**
         * The group was empty, so the coordinator waits `group.initial.rebalance.delay.ms` for more members. Members
         * that start together then need only one rebalance. The wait is extended while new members arrive, up to the
         * rebalance timeout.
         */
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
        /**
         * The coordinator waits until every member has sent JoinGroup. If it has given a new client a member id
         * (MEMBER_ID_REQUIRED), it also waits for that client to send JoinGroup again with the id. The time limit for
         * the wait is the longest rebalance timeout of all members.
         */
        joining: {
          on: {
            'member.joined': { actions: noteRoster },
          },
          always: { guard: 'everyoneJoined', target: 'closing' },
          after: { rebalanceTimeout: 'closing' },
        },
        /**
         * The coordinator stops waiting for JoinGroup requests, and removes the members that have not rejoined, except
         * static members. If at least one member has sent JoinGroup in this rebalance, a new generation begins at once.
         * If no members are left, the group becomes empty. If the only members left are static members that have not
         * rejoined, the group returns to `joining` and waits for them again.
         *
         * This state is transient: the entry action sends one of the three events at once.
         */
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

    /**
     * The members and the group leader of the current generation are chosen. The generation lasts until a member joins
     * or leaves, or something else requires a rebalance.
     *
     * A member gets a successful join response when a generation starts. A static member also gets one when it returns.
     * If a member did not receive its response, the same response is sent again.
     */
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
        /**
         * The coordinator has answered the JoinGroup requests, and the members ask for their assignments with
         * SyncGroup. The responses wait until the group leader's assignment is stored.
         */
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
            /**
             * The group leader computes the assignment. The coordinator waits for the leader's SyncGroup request, which
             * contains the result.
             */
            awaitingAssignment: {
              on: { 'assignment.received': 'storingAssignment' },
            },
            /**
             * The coordinator writes the assignment to `__consumer_offsets`. Members get their assignments only after
             * the write is committed, because no member may use an assignment that a crash could undo. If the write
             * fails, a new rebalance begins.
             */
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
        /**
         * The assignment is stored, and each member gets its part in the response to its SyncGroup request. The members
         * send heartbeats to stay in the group.
         */
        stable: {
          tags: 'Stable',
          entry: 'stampStateChange',
          initial: 'settled',
          states: {
            /**
             * The group runs with its current members and assignment. This is the normal state of a stable group. If a
             * static member returns after a restart and its return needs no rebalance, the group moves to
             * `storingReplacement`.
             */
            settled: {
              on: { 'replacement.requested': 'storingReplacement' },
            },
            /**
             * One or more static members have returned, and get new member ids without a rebalance. The coordinator
             * writes the new ids to `__consumer_offsets` before it answers these members, so that a crash cannot bring
             * back the old ids.
             */
            storingReplacement: {
              entry: 'storeReplacement',
              on: { 'replacement.settled': 'settled' },
            },
          },
        },
      },
    },

    /**
     * The state machine has ended, for example because the group was deleted or its partition of `__consumer_offsets`
     * moved to another broker. It also ends when a consumer group (KIP-848) replaces the classic group. Waiting
     * JoinGroup and SyncGroup requests get an error. The coordinator also stops the state machine of an empty group
     * once all changes to the group are stored. This does not delete the group, which gets a new state machine when a
     * member joins.
     */
    dead: { type: 'final', tags: 'Dead' },
  },
});
