/** A cluster in virtual time, for the simulations of what stands on the client. */
import { restartIfUnhealthy } from './faults/disk-faults.ts';
import { FaultInjector, type FaultInjectorOptions } from './faults/fault-injector.ts';
import { Network } from './network/network.ts';
import { BrokerNode, KAFKA_PORT } from './nodes/broker-node.ts';
import {
  clusterSettings,
  entriesFor,
  machineOf,
  type ClusterSettings,
} from './nodes/cluster-settings.ts';
import { SeededRandom } from './seeded-random.ts';
import type { MicrotaskQueue } from './time/microtask-queue.ts';
import { Scheduler } from './time/scheduler.ts';
import { EXACT_TIME } from './time/virtual-clock.ts';
import { Trace, type TraceLine } from './trace.ts';
import type { ClientEnvironment, SimulatedClient } from './workload/client-host.ts';

const WAIT_MS_MAX = 180_000;
const REQUEST_TIMEOUT_MS = 10_000;
const LINES_IN_ERROR = 8;
const CHECK_INTERVAL_MS = 500;
const LIVENESS_MS_MAX = 300_000;

export interface ClusterWorldOptions {
  readonly seed: number;
  readonly jobs: MicrotaskQueue;
  readonly brokers: number;
  readonly settings?: ClusterSettings;
  readonly print?: ((line: TraceLine) => void) | undefined;
  /** Shares the time and the network of another world. `prefix` begins the names of the new machines. For one broker only. */
  readonly beside?: { readonly world: ClusterWorld; readonly prefix: string } | undefined;
}

export class ClusterWorld {
  readonly trace: Trace;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly environment: ClientEnvironment;
  readonly brokers: readonly BrokerNode[];
  /** The first rule that was broken. */
  violation: string | undefined;

  constructor({ seed, jobs, brokers, settings, print, beside }: ClusterWorldOptions) {
    const { world, prefix = '' } = beside ?? {};
    const trace = (this.trace = world?.trace ?? new Trace(print));
    const scheduler = (this.scheduler = world?.scheduler ?? new Scheduler(trace, jobs));
    const network = (this.network =
      world?.network ?? new Network(scheduler, new SeededRandom(seed, 'network')));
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
          machine: prefix + machineOf(nodeId),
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
    const bootstrap = this.brokers.map(({ machine }) => ({ host: machine, port: KAFKA_PORT }));
    this.environment = {
      seed,
      scheduler,
      network,
      bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    };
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
    const lines = this.trace.sources
      .filter((source) => this.brokers.every(({ machine }) => machine !== source))
      .flatMap((source) => this.trace.lastLines(source, LINES_IN_ERROR));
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

  /** Repairs the brokers until nothing is missing. */
  async reach(missing: () => string | undefined): Promise<void> {
    for (
      let waitedMs = 0;
      this.violation === undefined && missing() !== undefined;
      waitedMs += CHECK_INTERVAL_MS
    ) {
      if (waitedMs >= LIVENESS_MS_MAX) return this.violate(`not live: ${missing()}`);
      if (waitedMs % 10_000 === 0)
        for (const broker of this.brokers) restartIfUnhealthy(broker, this);
      await this.wait(CHECK_INTERVAL_MS);
    }
  }

  /** Its faults kill and pause `clients`, and damage the links between the `involved` machines. */
  injector(
    name: string,
    choice: Pick<FaultInjectorOptions, 'kinds' | 'only'>,
    clients: readonly SimulatedClient[],
    involved: readonly { readonly machine: string }[],
  ): FaultInjector {
    const { scheduler, trace, network, brokers, environment } = this;
    const randomness = new SeededRandom(environment.seed, `faults of ${name}`);
    const context = {
      randomness,
      trace,
      network,
      nodes: brokers,
      clients,
      machines: involved.map(({ machine }) => machine),
      canLoseDisk: () => false,
      othersHaveAll: () => false,
      pauseClient({ process }: SimulatedClient): () => void {
        trace.milestone(process!.name, 'is paused');
        scheduler.pause(process!);
        return () => scheduler.resume(process!);
      },
      after: (delayMs: number, run: () => void) =>
        void scheduler.after(delayMs, undefined, 'fault', run),
      cluster: undefined,
    };
    return new FaultInjector({ scheduler, randomness, context, ...choice });
  }
}
