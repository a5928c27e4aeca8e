/** The life cycle of a bridge. Of the bridges of one log, one leads and the others stand by. */
import type { AbortSignalLike } from '@odradek/ports';
import { retryPauseMs, type BridgePort } from '@odradek/rooms/bridges';
import { assign, createActor, fromPromise, setup } from 'xstate';
import { stateOf } from '../tables/session.ts';
import { CursorsOutdated } from './cursors.ts';
import { Upkeep } from './upkeep.ts';
import { isLockTimeout, type Worker } from './worker.ts';

const UPKEEP_MS = 2000;
const RETRY_MS_MAX = 2000;
const WARNING_MS = 60_000;
/** So often in a row a bridge meets a migration or a restore before it warns. */
const QUIET_FAILURES = 8;

export interface LifeCycle {
  /** Counts the ends of registrations. `error` is set if the last one has failed. */
  registrations(): { readonly count: number; readonly error?: unknown };
  stop(): void;
}

export const isPassing = (error: unknown): boolean =>
  error instanceof CursorsOutdated ||
  isLockTimeout(error) ||
  stateOf(Object(error)).startsWith('40');

export function startLifeCycle(worker: Worker, port: BridgePort, onChange: () => void): LifeCycle {
  const { clock, random, logger } = port;
  const upkeep = new Upkeep(worker.metrics);
  let warnedMs = -Infinity;
  const warn = (error: unknown, isNew: boolean): void => {
    if (!isNew && clock.monotonicMs() - warnedMs < WARNING_MS) return;
    warnedMs = clock.monotonicMs();
    logger.warn('the bridge from Postgres has failed, and tries again', { error });
  };
  const onHealthy = (): void => {
    const { status, context } = actor.getSnapshot();
    if (status === 'active' && context.failures > 0) actor.send({ type: 'healthy' });
  };
  const errorOf = (event: object): unknown => (event as { error?: unknown }).error;
  const machine = setup({
    types: {} as {
      context: { failures: number; registrations: ReturnType<LifeCycle['registrations']> };
      events: { type: 'healthy' };
    },
    actors: {
      register: fromPromise(() => worker.register()),
      standBy: fromPromise(({ signal }) => worker.standBy(signal as AbortSignalLike, onHealthy)),
      lead: fromPromise(({ signal }) => worker.lead(signal as AbortSignalLike, onHealthy)),
      keepUp: fromPromise(async () => worker.cursors && upkeep.run(worker.cursors)),
    },
    actions: {
      countRegistration: assign(({ context, event }) => ({
        registrations: { count: context.registrations.count + 1, error: errorOf(event) },
      })),
      countFailure: assign(({ context }) => ({ failures: context.failures + 1 })),
      reportFailure({ context: { failures }, event }) {
        if (!isPassing(errorOf(event)) || failures > QUIET_FAILURES)
          warn(errorOf(event), failures === 1);
      },
    },
    delays: { retry: ({ context }) => retryPauseMs(random, context.failures, RETRY_MS_MAX) },
  }).createMachine({
    id: 'postgres-bridge',
    context: { failures: 0, registrations: { count: 0 } },
    type: 'parallel',
    on: { healthy: { actions: assign({ failures: 0 }) } },
    states: {
      relay: {
        initial: 'registering',
        states: {
          registering: {
            invoke: { src: 'register', onDone: 'standingBy', onError: 'failed' },
            exit: 'countRegistration',
          },
          standingBy: { invoke: { src: 'standBy', onDone: 'leading', onError: 'failed' } },
          leading: { invoke: { src: 'lead', onDone: 'standingBy', onError: 'failed' } },
          failed: { entry: ['countFailure', 'reportFailure'], after: { retry: 'registering' } },
        },
      },
      upkeep: {
        initial: 'resting',
        states: {
          resting: { after: { [UPKEEP_MS]: 'working' } },
          working: {
            invoke: {
              src: 'keepUp',
              onDone: 'resting',
              onError: { target: 'resting', actions: ({ event }) => warn(event.error, false) },
            },
          },
        },
      },
    },
  });
  const actor = createActor(machine, { clock });
  actor.subscribe(onChange);
  actor.start();
  return {
    registrations: () => actor.getSnapshot().context.registrations,
    stop: () => void actor.stop(),
  };
}
