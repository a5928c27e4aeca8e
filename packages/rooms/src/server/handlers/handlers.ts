/** Starts and stops the handlers of an app. */
import type { Logger } from '@odradek/ports';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { HandlerContext } from '../../app/rules.ts';
import type { HandlerFailures } from './api.ts';
import type { Services } from '../services.ts';
import { Turns } from '../users/turns.ts';
import { Changes } from '../waiting.ts';
import { FailedWrites } from './failed-writes.ts';
import { settleFormerHandlers } from './former-handlers.ts';
import { HandlerCalls } from './handler-calls.ts';
import { handlerMetrics } from './handler-metrics.ts';
import type { HandlerParts } from './open-writes.ts';
import { GRACE_MS, PartitionHandler } from './partition-handler.ts';

/** How long a server that stops tries to store the progress. */
const LAST_SAVE_MS = 1000;

interface HandlersOptions {
  readonly logger: Logger;
  readonly localBroker?: { readonly nodeId: number } | undefined;
  readonly isAlone?: boolean | undefined;
}

export interface HandlersHost extends Pick<HandlerContext, 'room'> {
  readonly serverId: string;
  ready(): Promise<void>;
}

export class Handlers {
  readonly #services: Services;
  readonly #logger: Logger;
  readonly #parts: readonly HandlerParts[];
  readonly #holder: string;
  readonly #changes: Changes;
  readonly #running = new Set<PartitionHandler>();
  #abandoned = 0;

  constructor(
    { logger, localBroker, isAlone }: HandlersOptions,
    services: Services,
    host: HandlersHost,
  ) {
    this.#services = services;
    this.#logger = logger;
    this.#changes = new Changes(services.clock);
    // A broker has the same name after a restart, and so knows that the former holder has gone.
    this.#holder = localBroker ? `broker ${localBroker.nodeId}` : isAlone ? 'alone' : host.serverId;
    this.#parts = (services.app.handlers ?? []).map((handler) => {
      const calls = new HandlerCalls(handler, services.logs, host.room, this.#changes);
      const failures = new FailedWrites(services, calls, host.ready);
      return { services, logger, calls, failures, turns: new Turns(handler.concurrency) };
    });
  }

  get areIdle(): boolean {
    return [...this.#running].every(({ isIdle }) => isIdle);
  }

  /** The logs must be open. */
  async open(): Promise<void> {
    this.#abandoned = await settleFormerHandlers(this.#services, this.#logger);
    for (const { failures } of this.#parts) await failures.open();
    for (const parts of this.#parts)
      for (const { partition } of parts.services.logs.partitionsOf(parts.calls.topic)) {
        const handler = new PartitionHandler(parts, partition, this.#holder);
        await handler.open();
        if (this.#changes.isClosed) return;
        this.#running.add(handler);
        void handler.run().then(() => {
          this.#running.delete(handler);
          this.#changes.notify();
        });
      }
  }

  metrics(): MetricFamily[] {
    return handlerMetrics(this.#parts, [...this.#running], this.#abandoned);
  }

  failuresOf(name: string): HandlerFailures {
    const found = this.#parts.find(({ calls }) => calls.handler.name === name);
    if (found === undefined) throw new RangeError(`the app has no handler ${JSON.stringify(name)}`);
    const { failures } = found;
    return {
      list: () => failures.list(),
      retry: (id) => failures.retry(id),
      discard: (id) => failures.discard(id),
    };
  }

  /** Undefined if there is nothing to wait for. */
  close(): Promise<void> | undefined {
    if (this.#running.size === 0) return void this.#changes.close();
    for (const handler of this.#running) handler.stop();
    return this.#changes
      .until(() => this.#running.size === 0, GRACE_MS + LAST_SAVE_MS)
      .then(() => this.#changes.close());
  }
}
