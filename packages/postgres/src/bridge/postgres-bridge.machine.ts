/**
 * The life cycle of a bridge from Postgres. Of the bridges of one log, one leads and the others stand by. That only saves
 * work: the rooms recognise what two bridges bring.
 */
import { assign, fromPromise, setup } from 'xstate';

export interface BridgeContext {
  /** In a row. */
  readonly failures: number;
  /** Counts the registrations that have ended. `error` is set if the last one has failed. */
  readonly registrations: { readonly count: number; readonly error?: unknown };
}

export const errorOf = (event: object): unknown => (event as { error?: unknown }).error;

const unprovided = (): never => {
  throw new Error('this is provided by the bridge');
};

export const postgresBridgeMachine = setup({
  types: { context: {} as BridgeContext, events: {} as { type: 'step.succeeded' } },
  actors: {
    register: fromPromise<void>(unprovided),
    standBy: fromPromise<void>(unprovided),
    lead: fromPromise<void>(unprovided),
    keepUp: fromPromise<void>(unprovided),
  },
  actions: {
    countRegistration: assign(({ context, event }) => ({
      registrations: { count: context.registrations.count + 1, error: errorOf(event) },
    })),
    countFailure: assign(({ context }) => ({ failures: context.failures + 1 })),
    forgetFailures: assign({ failures: 0 }),
    reportFailure: unprovided as () => void,
    reportUpkeepFailure: unprovided as () => void,
  },
  delays: { retryBackoff: 100, upkeepInterval: 2000 },
}).createMachine({
  id: 'postgres-bridge',
  context: { failures: 0, registrations: { count: 0 } },
  type: 'parallel',
  on: { 'step.succeeded': { actions: 'forgetFailures' } },
  states: {
    /** Brings changes to the rooms. */
    relay: {
      initial: 'registering',
      states: {
        /** Finds or makes the log's cursors, and checks that the log has what they say. A new bridge takes the turn. */
        registering: {
          invoke: { src: 'register', onDone: 'standingBy', onError: 'failed' },
          exit: 'countRegistration',
        },
        /** Waits until it has the turn, the turn is free, or its holder does not get on. */
        standingBy: { invoke: { src: 'standBy', onDone: 'leading', onError: 'failed' } },
        /** Collects, relays and reconciles, until another bridge takes the turn. */
        leading: { invoke: { src: 'lead', onDone: 'standingBy', onError: 'failed' } },
        /** Pauses. Either side may have been restored meanwhile, so it registers again. */
        failed: {
          entry: ['countFailure', 'reportFailure'],
          after: { retryBackoff: 'registering' },
        },
      },
    },
    /** Goes on during a long step, and on a bridge that stands by. */
    upkeep: {
      initial: 'resting',
      states: {
        /** Waits for the next look. */
        resting: { after: { upkeepInterval: 'working' } },
        /** Reads the status, adapts to migrations, and deletes what has expired. */
        working: {
          invoke: {
            src: 'keepUp',
            onDone: 'resting',
            onError: { target: 'resting', actions: 'reportUpkeepFailure' },
          },
        },
      },
    },
  },
});
