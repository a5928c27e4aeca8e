/**
 * Contains the state machine of an outbox's sender (docs/outbox.md). An outbox stores records on a local broker, and
 * the sender uploads them to a server. The sender keeps its own state in a local topic (the journal), and repeats three
 * steps:
 *
 * 1. It writes a plan to its journal. The plan groups the records into batches (planner.ts).
 * 2. It sends the planned batches to the server.
 * 3. It writes the results to its journal.
 */
import { assign, fromPromise, setup } from 'xstate';

export interface OutboxSenderContext {
  /** The step that is repeated after a failure. */
  readonly step: 'recovering' | 'planning' | 'delivering' | 'settling';
  /** Failed attempts in a row. */
  readonly failures: number;
  readonly error: unknown;
}

export type OutboxSenderEvent =
  /** The network is back, as far as the host knows: the next attempt can start. */
  | { readonly type: 'upstream.reachable' }
  /** A person has looked at the reason of the stall. */
  | { readonly type: 'resume.requested' }
  | { readonly type: 'close.requested' };

const notProvided = (): Promise<never> => Promise.reject(new Error('not provided'));

export const outboxSenderMachine = setup({
  types: {
    context: {} as OutboxSenderContext,
    events: {} as OutboxSenderEvent,
  },
  delays: { retryBackoff: 1000 },
  guards: {
    isRecovering: ({ context }) => context.step === 'recovering',
    isDelivering: ({ context }) => context.step === 'delivering',
    isSettling: ({ context }) => context.step === 'settling',
    hasPlan: (_, { hasPlan }: { hasPlan: boolean }) => hasPlan,
    /** Whether a person must solve the error, because waiting does not help. */
    needsIntervention: (_, _params: { error: unknown }): boolean => false,
  },
  actions: {
    remember: assign({ step: (_, { step }: { step: OutboxSenderContext['step'] }) => step }),
    noteFailure: assign({
      failures: ({ context }) => context.failures + 1,
      error: (_, { error }: { error: unknown }) => error,
    }),
    clearFailures: assign({ failures: 0, error: undefined }),
  },
  actors: {
    /** Resolves with whether the last plan is unfinished. */
    recover: fromPromise<boolean>(notProvided),
    /** Resolves when there is an entry to send. */
    awaitEntry: fromPromise<void>(notProvided),
    /** Resolves with whether there is anything to deliver. */
    makePlan: fromPromise<boolean>(notProvided),
    deliver: fromPromise<void>(notProvided),
    settle: fromPromise<void>(notProvided),
  },
}).createMachine({
  id: 'outboxSender',
  context: { step: 'recovering', failures: 0, error: undefined },
  initial: 'recovering',
  on: { 'close.requested': '.closed' },
  states: {
    recovering: {
      entry: { type: 'remember', params: { step: 'recovering' } },
      invoke: {
        src: 'recover',
        onDone: [
          {
            guard: { type: 'hasPlan', params: ({ event }) => ({ hasPlan: event.output }) },
            target: 'draining.delivering',
            actions: 'clearFailures',
          },
          { target: 'draining.planning', actions: 'clearFailures' },
        ],
        onError: {
          target: 'failed',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    empty: {
      invoke: {
        src: 'awaitEntry',
        onDone: 'draining.planning',
        onError: {
          target: 'failed',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    draining: {
      initial: 'planning',
      states: {
        planning: {
          entry: { type: 'remember', params: { step: 'planning' } },
          invoke: {
            src: 'makePlan',
            onDone: [
              {
                guard: { type: 'hasPlan', params: ({ event }) => ({ hasPlan: event.output }) },
                target: 'delivering',
                actions: 'clearFailures',
              },
              { target: '#outboxSender.empty', actions: 'clearFailures' },
            ],
            onError: {
              target: '#outboxSender.failed',
              actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
            },
          },
        },
        delivering: {
          entry: { type: 'remember', params: { step: 'delivering' } },
          invoke: {
            src: 'deliver',
            onDone: { target: 'settling', actions: 'clearFailures' },
            onError: {
              target: '#outboxSender.failed',
              actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
            },
          },
        },
        settling: {
          entry: { type: 'remember', params: { step: 'settling' } },
          invoke: {
            src: 'settle',
            onDone: { target: 'planning', actions: 'clearFailures' },
            onError: {
              target: '#outboxSender.failed',
              actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
            },
          },
        },
      },
    },
    failed: {
      always: [
        {
          guard: { type: 'needsIntervention', params: ({ context }) => ({ error: context.error }) },
          target: 'stalled',
        },
        { target: 'pending' },
      ],
    },
    /** The server cannot be reached, or cannot accept records. Entries wait. */
    pending: {
      after: { retryBackoff: 'resuming' },
      on: { 'upstream.reachable': 'resuming' },
    },
    stalled: { on: { 'resume.requested': 'resuming' } },
    resuming: {
      always: [
        { guard: 'isRecovering', target: 'recovering' },
        { guard: 'isDelivering', target: 'draining.delivering' },
        { guard: 'isSettling', target: 'draining.settling' },
        { target: 'draining.planning' },
      ],
    },
    closed: { type: 'final' },
  },
});
