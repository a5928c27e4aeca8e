/**
 * The state machine of a consumer's membership in a group with the classic protocol (JoinGroup and SyncGroup). It
 * decides when the member joins, rebalances and leaves. An eager member gives up all its partitions before each
 * rebalance. A cooperative member gives up only the partitions that are missing from its new assignment. A member is
 * cooperative if all its assignors are.
 *
 * membership.ts sends the requests, and tells the consumer which partitions are assigned or revoked.
 */
import { assign, fromPromise } from 'xstate';
import { asError } from '../errors/errors.ts';
import { setup } from '../machines/machine.ts';
import { heartbeatMachine } from './heartbeat.machine.ts';
import type { HeartbeatInput, HeartbeatRefused, Refusal } from './heartbeat.machine.ts';

export interface MembershipContext {
  readonly heartbeat: HeartbeatInput;
  /** Failed attempts in a row. The pause before the next one depends on it. */
  readonly failures: number;
  /** Why the member rebalances, retries or has failed. Shown to people, and sent with JoinGroup. */
  readonly reason: string | undefined;
  readonly error: unknown;
  /** The subscription or a topic has changed during this rebalance. The member joins once more afterwards. */
  readonly mustRejoin: boolean;
}

export type MembershipEvent =
  | { readonly type: 'group.joined' }
  | HeartbeatRefused
  /** The subscription or the number of partitions has changed. */
  | { readonly type: 'rejoin.requested'; readonly reason: string }
  /** A commit was rejected because the generation has ended. */
  | { readonly type: 'generation.lost' }
  | { readonly type: 'leave.requested' };

export type MembershipTag = 'rebalancing' | 'stable' | 'leaving' | 'over' | 'failed';

const refused = ({ event }: { event: { readonly error: unknown } }): { refusal: Refusal } => ({
  refusal: event.error as Refusal,
});

/** The transitions after an effect has rejected with a `Refusal`. */
const onRefusal = [
  {
    guard: { type: 'is', params: (args: ErrorArgs) => ({ ...refused(args), kind: 'rejoin' }) },
    target: '#membership.joining',
    reenter: true,
  },
  {
    guard: { type: 'is', params: (args: ErrorArgs) => ({ ...refused(args), kind: 'expelled' }) },
    target: '#membership.joining',
    reenter: true,
    actions: ['loseEverything', { type: 'noteRefusal', params: refused }],
  },
  {
    guard: { type: 'is', params: (args: ErrorArgs) => ({ ...refused(args), kind: 'fatal' }) },
    target: '#membership.failed',
    actions: { type: 'noteRefusal', params: refused },
  },
  { target: '#membership.backingOff', actions: { type: 'noteRefusal', params: refused } },
] as const;

/**
 * JoinGroup has sent the subscription already, or the partitions are counted already, so this rebalance does not
 * include the change.
 */
const rejoinLater = {
  actions: [
    'rememberToRejoin',
    {
      type: 'noteReason',
      params: ({ event }: { event: { readonly reason: string } }) => ({ reason: event.reason }),
    },
  ],
} as const;

interface ErrorArgs {
  readonly event: { readonly error: unknown };
}

export const membershipMachine = setup({
  types: {
    context: {} as MembershipContext,
    events: {} as MembershipEvent,
    input: {} as HeartbeatInput,
    tags: {} as MembershipTag,
  },
  delays: { retryPause: 100 },
  guards: {
    is: (_, { refusal, kind }: { refusal: Refusal; kind: string }) => refusal.kind === kind,
    /** A cooperative member that gave back partitions joins once more, so that the group can give them to others. */
    gaveBack: (_, { gaveBack }: { gaveBack: boolean }) => gaveBack,
    mustRejoin: ({ context }) => context.mustRejoin,
  },
  actions: {
    noteReason: assign({ reason: (_, { reason }: { reason: string }) => reason }),
    noteRefusal: assign({
      failures: ({ context }) => context.failures + 1,
      error: (_, { refusal }: { refusal: Refusal }) => refusal.error,
      reason: (_, { refusal }: { refusal: Refusal }) => asError(refusal.error).message,
    }),
    clearFailures: assign({ failures: 0, error: undefined }),
    rememberToRejoin: assign({ mustRejoin: true }),
    forgetToRejoin: assign({ mustRejoin: false }),
    // Effects are provided in membership.ts. This one runs when the group has removed the member or ended its
    // generation. The member loses its partitions and then joins again.
    loseEverything() {},
  },
  actors: {
    heartbeat: heartbeatMachine,
    // These reject with a `Refusal`.
    findCoordinator: unprovided<void>(),
    join: unprovided<void>(),
    sync: unprovided<void>(),
    /**
     * Gives back the partitions that are not in the new assignment, and takes over new ones. Resolves with whether any
     * were given back.
     */
    adoptAssignment: unprovided<boolean>(),
    /** Processes and commits the records of partitions that must be given back before joining. */
    revoke: unprovided<void>(),
    leave: unprovided<void>(),
  },
}).createMachine({
  id: 'membership',
  context: ({ input }) => ({
    heartbeat: input,
    failures: 0,
    reason: undefined,
    error: undefined,
    mustRejoin: false,
  }),
  initial: 'idle',
  on: { 'leave.requested': '.leaving' },
  states: {
    /** The consumer has not started to join the group, and has sent no request to the group coordinator. */
    idle: { on: { 'group.joined': 'findingCoordinator', 'leave.requested': 'left' } },
    /** The member looks up which broker is the group's coordinator, unless it knows the coordinator already. */
    findingCoordinator: {
      tags: ['rebalancing'],
      invoke: { src: 'findCoordinator', onDone: 'joining', onError: onRefusal },
    },
    /**
     * The member sends JoinGroup with its subscription, and waits while the coordinator gathers the members of the next
     * generation. An eager member can still own partitions here, for example if it comes straight from `adopting`
     * because its subscription changed during the rebalance. It then commits and gives them up before it sends
     * JoinGroup.
     */
    joining: {
      tags: ['rebalancing'],
      entry: 'forgetToRejoin',
      on: { 'rejoin.requested': rejoinLater },
      invoke: { src: 'join', onDone: 'syncing', onError: onRefusal },
    },
    /**
     * The member sends SyncGroup and waits for its assignment. If the member is the group leader, it first computes the
     * assignments of all members and includes them in the request.
     */
    syncing: {
      tags: ['rebalancing'],
      on: { 'rejoin.requested': rejoinLater },
      invoke: { src: 'sync', onDone: 'member', onError: onRefusal },
    },
    /**
     * The consumer belongs to a generation of the group and sends heartbeats. Processing records can take longer than
     * the session timeout, and the coordinator removes a member that is silent for that long. The heartbeats therefore
     * continue in all three substates: `adopting`, `stable` and `revoking`.
     */
    member: {
      entry: 'clearFailures',
      invoke: { src: 'heartbeat', input: ({ context }) => context.heartbeat },
      on: {
        'heartbeat.refused': [
          // Do nothing: the next heartbeat gets the same answer, and by then the current step may be done.
          { guard: { type: 'is', params: ({ event }) => ({ refusal: event, kind: 'rejoin' }) } },
          {
            guard: { type: 'is', params: ({ event }) => ({ refusal: event, kind: 'expelled' }) },
            target: 'joining',
            actions: [
              'loseEverything',
              { type: 'noteRefusal', params: ({ event }) => ({ refusal: event }) },
            ],
          },
          {
            target: 'failed',
            actions: { type: 'noteRefusal', params: ({ event }) => ({ refusal: event }) },
          },
        ],
        'generation.lost': { target: 'joining', actions: 'loseEverything' },
      },
      initial: 'adopting',
      states: {
        /**
         * The member applies its new assignment: it gives up the partitions that are no longer assigned to it, and
         * takes over the new ones. A cooperative member that gave up partitions then joins again, so that the group can
         * assign those partitions to other members.
         */
        adopting: {
          tags: ['rebalancing'],
          on: { 'rejoin.requested': rejoinLater },
          invoke: {
            src: 'adoptAssignment',
            onDone: [
              {
                guard: { type: 'gaveBack', params: ({ event }) => ({ gaveBack: event.output }) },
                target: '#membership.joining',
                actions: {
                  type: 'noteReason',
                  params: () => ({ reason: 'partitions were revoked' }),
                },
              },
              { guard: 'mustRejoin', target: '#membership.joining' },
              { target: 'stable' },
            ],
            onError: onRefusal,
          },
        },
        /**
         * The member owns its assigned partitions and consumes them. It stays in this state until the group rebalances,
         * or until its subscription or the partition count of a topic changes.
         */
        stable: {
          tags: ['stable'],
          on: {
            'heartbeat.refused': {
              guard: { type: 'is', params: ({ event }) => ({ refusal: event, kind: 'rejoin' }) },
              target: 'revoking',
              actions: {
                type: 'noteReason',
                params: () => ({ reason: 'the group is rebalancing' }),
              },
            },
            'rejoin.requested': {
              target: 'revoking',
              actions: {
                type: 'noteReason',
                params: ({ event }) => ({ reason: event.reason }),
              },
            },
          },
        },
        /**
         * The member prepares to join again for a rebalance. An eager member first waits for the records that are being
         * processed, commits, and gives up all its partitions. A cooperative member keeps its partitions and joins at
         * once.
         */
        revoking: {
          tags: ['rebalancing'],
          invoke: { src: 'revoke', onDone: '#membership.joining', onError: onRefusal },
        },
      },
    },
    /**
     * A step of joining or rebalancing has failed with a retriable error, for example because the coordinator has
     * moved. The member waits for a backoff that grows with each failure, and then starts again by finding the
     * coordinator.
     */
    backingOff: { tags: ['rebalancing'], after: { retryPause: 'findingCoordinator' } },
    /**
     * The member waits for the records that are being processed, commits, and sends LeaveGroup. A static member sends
     * no LeaveGroup, so that it can return to its partitions within the session timeout (KIP-345).
     */
    leaving: {
      tags: ['leaving'],
      // Heartbeats continue, because only a member can commit the last records.
      invoke: [
        { src: 'leave', onDone: 'left', onError: 'left' },
        { src: 'heartbeat', input: ({ context }) => context.heartbeat },
      ],
      on: { 'leave.requested': {} },
    },
    /**
     * The membership has ended, and the member sends no more requests. If the consumer had joined the group and no
     * LeaveGroup reached the coordinator, the coordinator still counts it as a member until the session timeout
     * expires.
     */
    left: { tags: ['over'], type: 'final' },
    /**
     * A fatal error has stopped the member, for example because another consumer uses the same group instance id. The
     * member sends no heartbeats and does not join again. It can only leave.
     */
    failed: { tags: ['failed', 'over'], on: { 'leave.requested': 'leaving' } },
  },
});

function unprovided<Out>() {
  return fromPromise<Out>(() => Promise.reject(new Error('not provided')));
}
