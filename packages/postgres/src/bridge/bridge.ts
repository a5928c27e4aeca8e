/** Assembles a bridge. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { Changes, retryPauseMs, splitName, type BridgePort } from '@odradek/rooms/bridges';
import type { Pool } from '../pool.ts';
import type { Bridge, BridgeOptions, ReconcileOptions } from './api.ts';
import { stopped } from './connection.ts';
import { isPassing, startLifeCycle } from './life-cycle.ts';
import { caughtUp, reconcile, type Request } from './requests.ts';
import { retireSilentLogs } from './retirement.ts';
import { statusOf } from './status.ts';
import { Worker } from './worker.ts';

const POLL_MS = 20;
const POLL_MS_MAX = 1000;
const BRIDGE_OPTIONS: OptionTable<BridgeOptions> = {
  pollMs: 'any',
  rulesRead: 'array',
  '*': 'refused',
};
const RECONCILE_OPTIONS: OptionTable<ReconcileOptions> = {
  topic: ['string', 'object'],
  dryRun: 'truthy',
  onProgress: 'function',
  '*': 'refused',
};
const ATTEMPTS_MAX = 20;
const RETRY_MS_MAX = 1000;
/** How long a bridge that stops tries to hand over its turn. */
const FAREWELL_MS = 500;

export interface StartedBridge {
  readonly bridge: Bridge;
  /** This process has committed something. */
  wake(): void;
}

/** A table stands for its topic. */
function topicsOf(
  { app }: BridgePort,
  rulesRead: BridgeOptions['rulesRead'],
): string[] | undefined {
  const topics = rulesRead?.map((it) => {
    const name: unknown = typeof it === 'string' ? it : it?.name;
    const topic = typeof name === 'string' ? splitName(name)[0] : '';
    if (app.topics.has(topic)) return topic;
    throw new RangeError(`\`rulesRead\` has ${JSON.stringify(name)}, which is no topic of the app`);
  });
  return topics && [...new Set(topics)];
}

export function startBridge(
  pool: Pool,
  port: BridgePort,
  options: BridgeOptions,
  onStop: () => void,
): StartedBridge {
  checkOptions('bridge', options, BRIDGE_OPTIONS);
  const { pollMs = POLL_MS } = options;
  if (!(Number.isInteger(pollMs) && pollMs >= 1 && pollMs <= POLL_MS_MAX))
    throw new RangeError(`\`pollMs\` is ${pollMs}: use 1 to ${POLL_MS_MAX}`);
  const changes = new Changes(port.clock);
  const worker = new Worker(pool, port, changes, pollMs, topicsOf(port, options.rulesRead));
  const life = startLifeCycle(worker, port, () => changes.notify());
  const removeMetrics = port.addMetrics(() => worker.metrics.read());

  async function ask<T>(answer: (request: Request) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++)
      try {
        const { count } = life.registrations();
        await changes.until(
          () => worker.cursors !== undefined || life.registrations().count > count,
        );
        if (worker.cursors === undefined) throw life.registrations().error;
        return await answer({ cursors: worker.cursors, worker, changes });
      } catch (error) {
        if (changes.isClosed) throw stopped();
        if (!isPassing(error) || attempt === ATTEMPTS_MAX) throw error;
        await changes.pause(retryPauseMs(port.random, attempt, RETRY_MS_MAX));
      }
  }

  async function close(): Promise<void> {
    onStop();
    removeMetrics();
    life.stop();
    worker.earlyHold.onBridgeStopped();
    // If this fails, another bridge takes over a little later.
    const left = worker.step(() => worker.leaveTurn()).finally(() => changes.close());
    await Promise.race([left, changes.pause(FAREWELL_MS)]).catch(() => {});
    changes.close();
    worker.sql.close();
  }

  let closing: Promise<void> | undefined;
  const stop = (): Promise<void> => (closing ??= close());
  const bridge: Bridge = {
    status: () => ask(({ cursors }) => statusOf(cursors)),
    caughtUp: async () => void (await ask(caughtUp)),
    async reconcile(chosen = {}) {
      checkOptions('reconcile', chosen, RECONCILE_OPTIONS);
      return ask((request) => reconcile(request, chosen));
    },
    retireSilentLogs: () => ask(({ cursors }) => retireSilentLogs(cursors)),
    stop,
    [Symbol.asyncDispose]: stop,
  };
  return { bridge, wake: () => worker.wake() };
}
