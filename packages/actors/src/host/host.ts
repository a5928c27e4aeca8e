/** Runs durable actors over a bus. */
import { loadClusterAccess } from '#cluster-access';
import { Producer } from '@odradek/client';
import { ClientClosed } from '@odradek/client/errors';
import { AbortSource, pause, runningWorkOf } from '@odradek/client/internals';
import { asyncDispose } from '@odradek/ports';
import { rejectBadOptions } from '@odradek/ports/options';
import { checkStatesAreKept, createTopics } from '../create-topics.ts';
import type { Durable } from '../kind.ts';
import { ActorError } from '../errors.ts';
import { hasRooms } from '../handle/bus-kind.ts';
import { checkPolicies } from '../step/policy.ts';
import { versionOf } from '../step/restore.ts';
import {
  HOST_OPTIONS,
  type ActorHost,
  type HostBus,
  type HostedPartition,
  type HostOptions,
} from './api.ts';
import { storeChart } from './charts.ts';
import type { ActorTime, Grace } from './context.ts';
import { hostMetrics } from './host-metrics.ts';
import { KindHost } from './kind-host.ts';
import { rarely } from './rarely.ts';
import type { Rest } from './rest.ts';
import { Targets } from './targets.ts';

const DURATIONS = ['sessionTimeoutMs', 'memoryBytes', 'idleMs'] as const;
const CLOSE_TIMEOUT_MS = 5000;
const SETTLE_POLL_MS = 1;
/** Actors that keep each other busy never settle. */
const SETTLE_ROUNDS_MAX = 10_000;

/**
 * Runs the actors of these kinds. Call it in any number of processes, or in every tab: the hosts share the ids, and take
 * over from each other. Resolves when the topics exist.
 *
 * @throws RangeError when the bus has a room server, or an option is invalid
 * @throws ActorError when existing topics do not fit each other
 */
export function host(
  bus: HostBus,
  kinds: readonly Durable[],
  options: HostOptions = {},
): Promise<ActorHost> {
  return rejectBadOptions('host', options, HOST_OPTIONS) ?? startHost(bus, kinds, options);
}

export async function startHost(
  bus: HostBus,
  kinds: readonly Durable[],
  options: HostOptions,
): Promise<Host> {
  if (hasRooms(bus as object))
    throw new RangeError(
      "a bus with a room server cannot host actors: call `host` on the app's server",
    );
  if (new Set(kinds.map(({ name }) => name)).size !== kinds.length)
    throw new RangeError('two kinds of actors have the same name');
  for (const key of DURATIONS)
    if (!((options[key] ?? 1) > 0)) throw new RangeError(`\`${key}\` must be above 0`);
  if (!Number.isSafeInteger(options.closeTimeoutMs ?? 0) || (options.closeTimeoutMs ?? 0) < 0)
    throw new RangeError('`closeTimeoutMs` must be a whole number from 0 on');
  for (const kind of kinds) checkPolicies(kind);
  // A page with a host may be offline at the first use of a handle, which then reports what is missing.
  loadClusterAccess().catch(() => {});
  const counts = await Promise.all(kinds.map((kind) => createTopics(bus, kind)));
  await Promise.all(kinds.map((kind) => checkStatesAreKept(bus, kind)));
  return new Host(bus, kinds, counts, options);
}

export class Host implements ActorHost {
  readonly #bus: HostBus;
  readonly #kinds: readonly KindHost[];
  readonly #time: ActorTime = { aheadMs: 0 };
  readonly #grace: Grace = { untilMs: -Infinity };
  readonly #closeTimeoutMs: number;
  readonly #closing = new AbortSource();
  readonly #ended: Promise<void>;

  constructor(
    bus: HostBus,
    kinds: readonly Durable[],
    counts: readonly number[],
    options: HostOptions,
  ) {
    const { cluster } = bus;
    const producer = new Producer(cluster);
    const report = rarely(cluster, options.onError ?? cluster.report);
    const targets = new Targets(cluster, new Map(kinds.map((it) => [it.name, versionOf(it)])));
    const shared = { producer, report, time: this.#time, grace: this.#grace, targets };
    this.#closeTimeoutMs = options.closeTimeoutMs ?? CLOSE_TIMEOUT_MS;
    this.#bus = bus;
    this.#kinds = kinds.map((kind, at) => new KindHost(bus, kind, counts[at]!, shared, options));
    // A bus that is closing no longer serves the promises, so they get no time.
    const close = (): void =>
      this.#stop(options.signal?.aborted === true ? this.#closeTimeoutMs : 0);
    this.#ended = runningWorkOf(cluster).during('the actors', options.signal, async (signal) => {
      signal.addEventListener('abort', close);
      if (signal.aborted) close();
      for (const kind of kinds) void storeChart(cluster, shared, kind, this.#closing);
      await Promise.all(this.#kinds.map((kind) => kind.run(this.#closing)));
      await producer.close().catch(report);
    });
  }

  get partitions(): readonly HostedPartition[] {
    return this.#kinds.flatMap(({ runners }) => runners.map((runner) => runner.describe()));
  }

  metrics(): string {
    return hostMetrics(this.#kinds);
  }

  async settled(): Promise<void> {
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      const before = this.#storedSteps();
      const checks = await Promise.all(this.#kinds.map((kind) => kind.idleCheck()));
      while (!checks.every((isIdle) => isIdle()))
        await pause(this.#bus.cluster.host, SETTLE_POLL_MS, this.#closing).catch(() => {
          throw new ClientClosed('the host is closed');
        });
      if (this.#storedSteps() === before) return;
    }
    throw new ActorError(`the actors are still busy after ${SETTLE_ROUNDS_MAX} rounds`);
  }

  /** Of the first kind. */
  rest(): Promise<Rest | undefined> {
    return this.#kinds[0]!.rest();
  }

  async advanceTime(ms: number): Promise<void> {
    if (!(ms >= 0 && ms < Infinity)) throw new RangeError('time can only move forward');
    const { clock } = this.#bus.cluster.host;
    const targetMs = this.#time.aheadMs + ms;
    await this.settled();
    while (this.#time.aheadMs < targetMs) {
      const runners = this.#kinds.flatMap((kind) => kind.runners);
      const nextMs = Math.min(...runners.map(({ nextDueMs }) => nextDueMs)) - clock.wallTimeMs();
      this.#time.aheadMs = Math.min(targetMs, Math.max(this.#time.aheadMs, nextMs));
      for (const runner of runners) runner.wake();
      await this.settled();
    }
  }

  close(): Promise<void> {
    this.#stop(this.#closeTimeoutMs);
    return this.#ended;
  }

  [asyncDispose](): Promise<void> {
    return this.close();
  }

  #stop(graceMs: number): void {
    if (this.#closing.aborted) return;
    this.#grace.untilMs = this.#bus.cluster.host.clock.monotonicMs() + graceMs;
    this.#closing.abort(undefined);
  }

  #storedSteps(): string {
    return this.partitions.map(({ storedSteps }) => storedSteps).join();
  }
}
