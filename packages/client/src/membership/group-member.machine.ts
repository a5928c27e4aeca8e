/**
 * The state machine for a member of a share group (KIP-932), or of a consumer group that uses the new protocol
 * (KIP-848). In both kinds of group, the group coordinator assigns the partitions and sends the assignment in its
 * heartbeat responses. The member also uses heartbeats to join and to leave. The state machine only decides what the
 * member does next, and group-member.ts carries it out.
 */
import { assign, fromPromise, sendTo } from 'xstate';
import { heartbeatMachine } from '../consumer/heartbeat.machine.ts';
import type {
  HeartbeatInput,
  HeartbeatRefused,
  HeartbeatRequested,
  Refusal,
} from '../consumer/heartbeat.machine.ts';
import type { MembershipTag } from '../consumer/membership.machine.ts';
import { asError } from '../errors/errors.ts';
import { setup } from '../machines/machine.ts';

export interface GroupMemberContext {
  readonly heartbeat: HeartbeatInput;
  /** Failed attempts in a row. The pause before the next one depends on it. */
  readonly failures: number;
  /** Why the member rebalances, retries or has failed. Shown to people. */
  readonly reason: string | undefined;
  readonly error: unknown;
  /** Another assignment has arrived while the member takes over the last one. */
  readonly hasNewAssignment: boolean;
}

export type GroupMemberEvent =
  | { readonly type: 'group.joined' }
  | HeartbeatRefused
  | HeartbeatRequested
  /** A heartbeat was answered with an assignment that differs from the last one, or that is the first one. */
  | { readonly type: 'assignment.received' }
  /** The subscription has changed. */
  | { readonly type: 'rejoin.requested'; readonly reason: string }
  /** A commit was rejected because the group has removed the member. */
  | { readonly type: 'generation.lost' }
  | { readonly type: 'leave.requested' };

const refused = ({ event }: { event: { readonly error: unknown } }): { refusal: Refusal } => ({
  refusal: event.error as Refusal,
});

export const groupMemberMachine = setup({
  types: {
    context: {} as GroupMemberContext,
    events: {} as GroupMemberEvent,
    input: {} as HeartbeatInput,
    tags: {} as MembershipTag,
  },
  delays: { retryPause: 100, rejoinPause: 0 },
  guards: {
    is: (_, { refusal, kind }: { refusal: Refusal; kind: string }) => refusal.kind === kind,
    hasNewAssignment: ({ context }) => context.hasNewAssignment,
  },
  actions: {
    noteReason: assign({ reason: (_, { reason }: { reason: string }) => reason }),
    noteRefusal: assign({
      failures: ({ context }) => context.failures + 1,
      error: (_, { refusal }: { refusal: Refusal }) => refusal.error,
      reason: (_, { refusal }: { refusal: Refusal }) => asError(refusal.error).message,
    }),
    clearFailures: assign({ failures: 0, error: undefined }),
    rememberAssignment: assign({ hasNewAssignment: true }),
    forgetAssignment: assign({ hasNewAssignment: false }),
    requestHeartbeat: sendTo('heartbeat', { type: 'heartbeat.requested' }),
    // The effect is provided in group-member.ts.
    loseEverything() {},
  },
  actors: {
    heartbeat: heartbeatMachine,
    // These reject with a `Refusal`.
    /** Gives back the partitions that are not in the last assignment, reports that, and takes over new ones. */
    reconcile: unprovided(),
    leave: unprovided(),
  },
}).createMachine({
  id: 'groupMember',
  context: ({ input }) => ({
    heartbeat: input,
    failures: 0,
    reason: undefined,
    error: undefined,
    hasNewAssignment: false,
  }),
  initial: 'idle',
  on: { 'leave.requested': '.leaving' },
  states: {
    /** The consumer has not started to join the group, and sends no heartbeats yet. */
    idle: { on: { 'group.joined': 'member', 'leave.requested': 'left' } },
    /**
     * The consumer sends heartbeats to join the group and to stay in it. The heartbeats continue while records are
     * processed, because processing may take longer than the session timeout.
     */
    member: {
      invoke: {
        id: 'heartbeat',
        src: 'heartbeat',
        input: ({ context }) => context.heartbeat,
      },
      on: {
        'heartbeat.requested': { actions: 'requestHeartbeat' },
        'rejoin.requested': {
          actions: [
            { type: 'noteReason', params: ({ event }) => ({ reason: event.reason }) },
            'requestHeartbeat',
          ],
        },
        'heartbeat.refused': [
          {
            guard: { type: 'is', params: ({ event }) => ({ refusal: event, kind: 'expelled' }) },
            target: 'fenced',
            actions: { type: 'noteRefusal', params: ({ event }) => ({ refusal: event }) },
          },
          {
            target: 'failed',
            actions: { type: 'noteRefusal', params: ({ event }) => ({ refusal: event }) },
          },
        ],
        'generation.lost': 'fenced',
      },
      initial: 'joining',
      states: {
        /** The member sends a heartbeat with member epoch 0 to join the group, and waits for its first assignment. */
        joining: {
          tags: ['rebalancing'],
          on: { 'assignment.received': 'reconciling' },
        },
        /**
         * The member applies an assignment: it gives up the partitions that are no longer assigned to it, takes over
         * the new ones, and sends a heartbeat after each change. The member applies one assignment at a time. If a
         * newer assignment arrives meanwhile, the member applies it afterwards.
         */
        reconciling: {
          tags: ['rebalancing'],
          entry: 'forgetAssignment',
          on: { 'assignment.received': { actions: 'rememberAssignment' } },
          invoke: {
            src: 'reconcile',
            onDone: [
              { guard: 'hasNewAssignment', target: 'reconciling', reenter: true },
              { target: 'stable' },
            ],
            onError: [
              {
                guard: {
                  type: 'is',
                  params: (args: ErrorArgs) => ({ ...refused(args), kind: 'fatal' }),
                },
                target: '#groupMember.failed',
                actions: { type: 'noteRefusal', params: refused },
              },
              { target: 'backingOff', actions: { type: 'noteRefusal', params: refused } },
            ],
          },
        },
        /**
         * The member could not apply its whole assignment because of a retriable error. One such error is an unknown
         * topic id: the member needs each topic's name, but the assignment gives only the id, and the metadata may not
         * list that topic yet. The error can also come from another step, such as a callback of the application. The
         * member tries again after a backoff, or as soon as a new assignment arrives.
         */
        backingOff: {
          tags: ['rebalancing'],
          after: { retryPause: 'reconciling' },
          on: { 'assignment.received': 'reconciling' },
        },
        /**
         * The member has applied its latest assignment and consumes the assigned partitions. It stays in this state
         * until a heartbeat response brings a different assignment.
         */
        stable: {
          tags: ['stable'],
          entry: 'clearFailures',
          on: { 'assignment.received': 'reconciling' },
        },
      },
    },
    /**
     * The group has removed the member or rejected its member epoch, so other members may own its partitions already.
     * The member drops all its partitions without committing, and joins again. If this happens several times in a row,
     * the member backs off before it joins.
     */
    fenced: {
      tags: ['rebalancing'],
      entry: 'loseEverything',
      after: { rejoinPause: 'member' },
    },
    /**
     * The member finishes its work on its partitions and gives them up. It then sends a last heartbeat to tell the
     * coordinator that it is leaving. It skips that heartbeat if the coordinator has not yet accepted its request to
     * join.
     */
    leaving: {
      tags: ['leaving'],
      // Heartbeats continue, because only a member can commit the last records.
      invoke: [
        { src: 'leave', onDone: 'left', onError: 'left' },
        { id: 'heartbeat', src: 'heartbeat', input: ({ context }) => context.heartbeat },
      ],
      on: { 'leave.requested': {} },
    },
    /**
     * The membership has ended, and the member sends no more heartbeats. If the coordinator could not be told, the
     * group keeps the member until the session timeout expires.
     */
    left: { tags: ['over'], type: 'final' },
    /**
     * A heartbeat, or the attempt to apply an assignment, has failed with a fatal error. The member sends no heartbeats
     * and does not join again. It can only leave.
     */
    failed: { tags: ['failed', 'over'], on: { 'leave.requested': 'leaving' } },
  },
});

interface ErrorArgs {
  readonly event: { readonly error: unknown };
}

function unprovided() {
  return fromPromise<void>(() => Promise.reject(new Error('not provided')));
}
