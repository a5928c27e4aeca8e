/** Runs a bridge's state machine, and logs its failures. */
import type { AbortSignalLike } from '@odradek/ports';
import { retryPauseMs, type BridgePort } from '@odradek/rooms/bridges';
import { createActor, fromPromise } from 'xstate';
import { stateOf } from '../tables/session.ts';
import { isLockTimeout } from './connection.ts';
import { CursorsOutdated } from './cursors.ts';
import { errorOf, postgresBridgeMachine, type BridgeContext } from './postgres-bridge.machine.ts';
import { Upkeep } from './upkeep.ts';
import type { Worker } from './worker.ts';

const RETRY_MS_MAX = 2000;
const WARNING_MS = 60_000;
/** So often in a row a bridge meets a migration or a restore before it warns. */
const QUIET_FAILURES = 8;

export interface LifeCycle {
  registrations(): BridgeContext['registrations'];
  stop(): void;
}

/** `transaction_timeout` (25P04) can still end the wait for the turn. */
export const isPassing = (error: unknown): boolean =>
  error instanceof CursorsOutdated ||
  isLockTimeout(error) ||
  /^(40|25P04)/.test(stateOf(Object(error)));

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
    if (status === 'active' && context.failures > 0) actor.send({ type: 'step.succeeded' });
  };
  const machine = postgresBridgeMachine.provide({
    actors: {
      register: fromPromise(() => worker.register()),
      standBy: fromPromise(({ signal }) => worker.standBy(signal as AbortSignalLike, onHealthy)),
      lead: fromPromise(({ signal }) => worker.lead(signal as AbortSignalLike, onHealthy)),
      keepUp: fromPromise<void>(async () => worker.cursors && upkeep.run(worker.cursors)),
    },
    actions: {
      reportFailure({ context: { failures }, event }) {
        if (!isPassing(errorOf(event)) || failures > QUIET_FAILURES)
          warn(errorOf(event), failures === 1);
      },
      reportUpkeepFailure: ({ event }) => warn(errorOf(event), false),
    },
    delays: { retryBackoff: ({ context }) => retryPauseMs(random, context.failures, RETRY_MS_MAX) },
  });
  const actor = createActor(machine, { clock });
  actor.subscribe(onChange);
  actor.start();
  return {
    registrations: () => actor.getSnapshot().context.registrations,
    stop: () => void actor.stop(),
  };
}
