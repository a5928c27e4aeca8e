/** A cluster with room servers in front of it, in virtual time. */
import type { App } from '@odradek/rooms/app';
import { Network } from '../network/network.ts';
import { BrokerNode, KAFKA_PORT } from '../nodes/broker-node.ts';
import {
  clusterSettings,
  entriesFor,
  machineOf,
  type ClusterSettings,
} from '../nodes/cluster-settings.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { MicrotaskQueue } from '../time/microtask-queue.ts';
import { Scheduler } from '../time/scheduler.ts';
import { EXACT_TIME } from '../time/virtual-clock.ts';
import { Trace, type TraceLine } from '../trace.ts';
import type { ClientEnvironment } from '../workload/client-host.ts';
import { ServerNode } from './server-node.ts';

const WAIT_MS_MAX = 180_000;
const REQUEST_TIMEOUT_MS = 10_000;
const LINES_IN_ERROR = 8;

export interface RoomsWorldOptions {
  readonly seed: number;
  readonly app: App;
  readonly jobs: MicrotaskQueue;
  readonly brokers: number;
  readonly servers: number;
  readonly settings?: ClusterSettings;
  readonly print?: ((line: TraceLine) => void) | undefined;
}

export class RoomsWorld {
  readonly trace: Trace;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly environment: ClientEnvironment;
  readonly brokers: readonly BrokerNode[];
  readonly servers: readonly ServerNode[];
  /** The first rule that was broken. */
  violation: string | undefined;

  constructor({ seed, app, jobs, brokers, servers, settings, print }: RoomsWorldOptions) {
    const trace = (this.trace = new Trace(print));
    const scheduler = (this.scheduler = new Scheduler(trace, jobs));
    const network = (this.network = new Network(scheduler, new SeededRandom(seed, 'network')));
    const ids = Array.from({ length: brokers }, (_, index) => index + 1);
    const all = {
      ...clusterSettings(new SeededRandom(seed, 'settings'), ids),
      'min.insync.replicas': String(Math.min(2, brokers)),
      ...settings,
    };
    this.brokers = ids.map(
      (nodeId) =>
        new BrokerNode({
          nodeId,
          machine: machineOf(nodeId),
          entries: entriesFor(nodeId, all, false),
          seed,
          scheduler,
          network,
          trace,
          time: { ...EXACT_TIME },
          probe: {},
          onStart() {},
          onBrokenInvariant: (message) => this.violate(message),
        }),
    );
    const bootstrap = ids.map((nodeId) => ({ host: machineOf(nodeId), port: KAFKA_PORT }));
    this.environment = {
      seed,
      scheduler,
      network,
      bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    };
    this.servers = Array.from(
      { length: servers },
      (_, index) => new ServerNode(this.environment, `s${index + 1}`, app),
    );
  }

  /** Starts brokers and servers at the same moment. */
  async start(): Promise<void> {
    for (const node of [...this.brokers, ...this.servers]) node.start();
    await this.until(() => this.servers.every(({ isReady }) => isReady));
  }

  violate(message: string): void {
    this.violation ??= `at ${Math.round(this.scheduler.nowMs)} ms: ${message}`;
  }

  async wait(delayMs: number): Promise<void> {
    await this.scheduler.run(this.scheduler.nowMs + delayMs, () => this.violation !== undefined);
  }

  /** Runs the world until the condition holds. Rejects if it does not in time. */
  async until(holds: () => boolean, withinMs = WAIT_MS_MAX): Promise<void> {
    if (await this.scheduler.run(this.scheduler.nowMs + withinMs, holds)) return;
    const lines = this.servers.flatMap(({ machine }) =>
      this.trace.lastLines(machine, LINES_IN_ERROR),
    );
    const log = lines.map(({ source, text }) => `\n${source}: ${text}`).join('');
    throw new Error(`not reached in ${withinMs} ms: ${holds.toString()}${log}`);
  }

  /** Runs the world until the promise has settled. */
  async result<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = (): boolean => (isSettled = true);
    void promise.then(settled, settled);
    await this.until(() => isSettled);
    return promise;
  }
}
