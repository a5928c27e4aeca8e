/**
 * The state machine for a member of a share group (KIP-932), or of a consumer group that uses the new protocol
 * (KIP-848). In both kinds of group, the broker assigns the partitions and sends the assignment in its heartbeat
 * responses. The machine only decides what the member does next, and group-member.ts carries it out.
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
import { asError } from '../errors.ts';
import { setup } from '../machine.ts';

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
    idle: { on: { 'group.joined': 'member', 'leave.requested': 'left' } },
    /** Heartbeats continue while records are processed, because this may take longer than the session timeout. */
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
        joining: {
          tags: ['rebalancing'],
          on: { 'assignment.received': 'reconciling' },
        },
        /**
         * The member applies one assignment at a time. If a newer assignment arrives meanwhile, the member applies it
         * afterwards.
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
        /** The topics of some partitions are not known yet, or a function of the program has failed for now. */
        backingOff: {
          tags: ['rebalancing'],
          after: { retryPause: 'reconciling' },
          on: { 'assignment.received': 'reconciling' },
        },
        stable: {
          tags: ['stable'],
          entry: 'clearFailures',
          on: { 'assignment.received': 'reconciling' },
        },
      },
    },
    /**
     * The group has removed the member. Other members may own its partitions already. So the member gives up all its
     * partitions before it joins again.
     */
    fenced: {
      tags: ['rebalancing'],
      entry: 'loseEverything',
      after: { rejoinPause: 'member' },
    },
    leaving: {
      tags: ['leaving'],
      // Heartbeats continue, because only a member can commit the last records.
      invoke: [
        { src: 'leave', onDone: 'left', onError: 'left' },
        { id: 'heartbeat', src: 'heartbeat', input: ({ context }) => context.heartbeat },
      ],
      on: { 'leave.requested': {} },
    },
    left: { tags: ['over'], type: 'final' },
    failed: { tags: ['failed', 'over'], on: { 'leave.requested': 'leaving' } },
  },
});

interface ErrorArgs {
  readonly event: { readonly error: unknown };
}

function unprovided() {
  return fromPromise<void>(() => Promise.reject(new Error('not provided')));
}
