/** Runs the partitions of one kind that this host has been given. */
import { backoffMs, pause } from '@odradek/client/internals';
import type { AbortSignalLike } from '@odradek/ports';
import { ActorError } from '../errors.ts';
import type { Durable } from '../kind.ts';
import { PREFIX, topicsOf } from '../records/topics.ts';
import type { HostBus, HostOptions } from './api.ts';
import type { KindContext } from './context.ts';
import { HostGroup } from './host-group.ts';
import { Lanes } from './lanes.ts';
import { PartitionRunner } from './partition-runner.ts';
import { endsOf, type Rest } from './rest.ts';
import { startsOf } from './review.ts';

const MEMORY_BYTES = 64 * 1024 * 1024;
const IDLE_MS = 60_000;
const SESSION_TIMEOUT_MS = 6000;
/** Of the running effects with one name, unless the kind has a limit. */
const EFFECTS_PER_PARTITION = 10_000;

type Shared = Pick<KindContext, 'producer' | 'report' | 'time' | 'grace' | 'targets'>;

export class KindHost {
  readonly counts: KindContext['counts'] = { steps: 0, setAside: 0 };
  readonly #bus: HostBus;
  readonly #options: HostOptions;
  readonly #context: KindContext;
  readonly #runners = new Map<number, PartitionRunner>();
  readonly #stopping = new Set<Promise<void>>();
  #group: HostGroup | undefined;
  #hasOwned = false;

  constructor(
    bus: HostBus,
    kind: Durable,
    partitionCount: number,
    shared: Shared,
    options: HostOptions,
  ) {
    const { inspect, memoryBytes = MEMORY_BYTES, idleMs = IDLE_MS } = options;
    const { random } = bus.cluster.host;
    const hostId = [0, 1].map(() => random.uint32().toString(36)).join('');
    const limit = EFFECTS_PER_PARTITION * partitionCount;
    const lanes = new Lanes(hostId, limit, ({ name }) =>
      shared.report(
        new ActorError(`${limit} of ${name} run in ${kind.name}, so further ones wait`),
      ),
    );
    this.#bus = bus;
    this.#options = options;
    this.#context = {
      ...shared,
      cluster: bus.cluster,
      kind,
      topics: topicsOf(kind.name),
      partitionCount,
      lanes,
      inspect,
      idleMs,
      counts: this.counts,
      memoryBytes: () => memoryBytes / Math.max(1, this.#runners.size),
      onProgress: (partition, offset) => this.#group?.noteProgress(partition, offset),
    };
  }

  get name(): string {
    return this.#context.kind.name;
  }

  /** Of the earliest timer, or 0. */
  get overdueMs(): number {
    const { cluster, time } = this.#context;
    const nowMs = cluster.host.clock.wallTimeMs() + time.aheadMs;
    return Math.max(0, ...this.runners.map(({ nextDueMs }) => nowMs - nextDueMs));
  }

  get runners(): readonly PartitionRunner[] {
    return [...this.#runners.values()];
  }

  /** Never rejects. */
  async run(signal: AbortSignalLike): Promise<void> {
    const { cluster, report } = this.#context;
    for (let failures = 0; !signal.aborted && !cluster.isClosed; failures++)
      try {
        await this.#share(signal);
      } catch (error) {
        if (signal.aborted || cluster.isClosed) break;
        report(error);
        await pause(cluster.host, backoffMs(cluster.host, cluster.retry, failures), signal).catch(
          () => {},
        );
      } finally {
        await this.#own([]);
      }
  }

  /** Returns a test for whether the events that exist now, and the timers that are due, have had their steps. */
  async idleCheck(): Promise<() => boolean> {
    const ends = await this.#ends();
    return () => this.#isIdleAt(ends);
  }

  /** Undefined while there is a step to take, or an effect runs. Only for a host that has all partitions. */
  async rest(): Promise<Rest | undefined> {
    const ends = await this.#ends();
    const { runners } = this;
    if (!this.#isIdleAt(ends) || runners.some((runner) => runner.hasRunningEffects))
      return undefined;
    const dueMs = Math.min(...runners.map(({ nextDueMs }) => nextDueMs));
    const hasWaiting = runners.some((runner) => runner.describe().actorsWaiting > 0);
    const starts = startsOf(this.#context.kind);
    return {
      ends,
      dueMs: dueMs === Infinity ? null : dueMs,
      starts,
      ...(hasWaiting && { hasWaiting }),
    };
  }

  async #ends(): Promise<readonly number[]> {
    const { cluster, topics, partitionCount } = this.#context;
    return endsOf(cluster, topics.events, partitionCount);
  }

  #isIdleAt(ends: readonly number[]): boolean {
    return (
      this.#hasOwned && this.runners.every((runner) => runner.isIdleAt(ends[runner.partition]!))
    );
  }

  async #share(signal: AbortSignalLike): Promise<void> {
    const { isAlone, sessionTimeoutMs = SESSION_TIMEOUT_MS } = this.#options;
    const name = PREFIX + this.#context.kind.name;
    if (isAlone === true) return this.#ownAll(signal);
    // Browsers slow down the timers of hidden tabs, so these would drop out of a group.
    if (this.#bus.whileLeading !== undefined)
      return this.#bus.whileLeading(name, signal, (leading) => this.#ownAll(leading));
    this.#group = new HostGroup(this.#context, name, sessionTimeoutMs, (all) => this.#own(all));
    return this.#group.run(signal);
  }

  async #ownAll(signal: AbortSignalLike): Promise<void> {
    if (signal.aborted) return;
    await this.#own(this.#all());
    await new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => resolve());
      if (signal.aborted) resolve();
    });
    await this.#own([]);
  }

  /** Resolves when all other partitions have stored their last steps. */
  async #own(partitions: readonly number[]): Promise<void> {
    for (const [partition, runner] of this.#runners) {
      if (partitions.includes(partition)) continue;
      this.#runners.delete(partition);
      const stopped: Promise<void> = runner.stop().finally(() => this.#stopping.delete(stopped));
      this.#stopping.add(stopped);
    }
    for (const partition of partitions)
      if (!this.#runners.has(partition))
        this.#runners.set(partition, new PartitionRunner(this.#context, partition));
    this.#hasOwned = true;
    await Promise.all(this.#stopping);
  }

  #all(): number[] {
    return Array.from({ length: this.#context.partitionCount }, (_, partition) => partition);
  }
}
