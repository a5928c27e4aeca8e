/**
 * Hosts one kind in a server that is stopped whenever it is idle. Starting a host reads and writes several topics, so
 * that happens only when the kind gets an event or a timer is due.
 */
import { readRanges } from '@odradek/client';
import { AbortSource, backoffMs, pause } from '@odradek/client/internals';
import { createTopics } from '../create-topics.ts';
import type { Durable } from '../kind.ts';
import type { HostBus, HostOptions } from './api.ts';
import { startHost, type Host } from './host.ts';
import { endsOf, type Rest } from './rest.ts';
import { startsOf } from './review.ts';

export type { Durable, Rest };

const RETRY = { timeoutMs: Infinity, backoffMs: 100, backoffMaxMs: 5000 };

export class OnDemandHost {
  readonly #bus: HostBus;
  readonly #kind: Durable;
  readonly #options: HostOptions;
  readonly #earlier: Rest | undefined;
  /** Aborted when the host is needed, or closed. */
  readonly #waiting = new AbortSource();
  readonly #closing = new AbortSource();
  #started: Promise<void> | undefined;
  #host: Host | undefined;

  /** Creates missing topics with one partition: more would only spread the actors over hosts. */
  static async open(
    bus: HostBus,
    kind: Durable,
    earlier: Rest | undefined,
    options: HostOptions,
  ): Promise<OnDemandHost> {
    if (earlier === undefined) await createTopics(bus, kind, 1);
    return new OnDemandHost(bus, kind, earlier, options);
  }

  private constructor(
    bus: HostBus,
    kind: Durable,
    earlier: Rest | undefined,
    options: HostOptions,
  ) {
    this.#bus = bus;
    this.#kind = kind;
    this.#earlier = earlier;
    this.#options = { ...options, isAlone: true };
  }

  /** Nothing is written before this call. */
  run(): void {
    this.#started = this.#whenNeeded().then(() => this.#start());
  }

  /** Undefined while the actors have something to do. */
  async rest(): Promise<Rest | undefined> {
    if (this.#waiting.aborted) return this.#host?.rest();
    const { ends } = this.#earlier!;
    const now = await endsOf(this.#bus.cluster, this.#kind.topics.events.name, ends.length);
    if (now.join() !== ends.join()) this.#waiting.abort(undefined);
    return this.#waiting.aborted ? undefined : this.#earlier;
  }

  async close(): Promise<void> {
    this.#closing.abort(undefined);
    this.#waiting.abort(undefined);
    await this.#started;
    await this.#host?.close();
  }

  async #whenNeeded(): Promise<void> {
    const { cluster } = this.#bus;
    const signal = this.#waiting;
    const earlier = this.#earlier;
    if (earlier === undefined || earlier.hasWaiting || earlier.starts !== startsOf(this.#kind))
      return signal.abort(undefined);
    const lane = cluster.newLane('resting actors');
    const ranges = earlier.ends.map((from, partition) => ({ partition, from, until: Infinity }));
    const topic = this.#kind.topics.events.name;
    const waits: Promise<unknown>[] = [readRanges(cluster, { topic, ranges, lane, signal }).next()];
    if (earlier.dueMs !== null)
      waits.push(
        pause(cluster.host, Math.max(0, earlier.dueMs - cluster.host.clock.wallTimeMs()), signal),
      );
    // After a failure the host finds out what is wrong with the topic, and reports it.
    await Promise.race(waits).catch(() => {});
    signal.abort(undefined);
    cluster.closeLane(lane);
  }

  async #start(): Promise<void> {
    const { cluster } = this.#bus;
    for (let failures = 0; this.#host === undefined && !this.#closing.aborted; failures++)
      try {
        this.#host = await startHost(this.#bus, [this.#kind], this.#options);
      } catch (error) {
        (this.#options.onError ?? cluster.report)(error);
        await pause(cluster.host, backoffMs(cluster.host, RETRY, failures), this.#closing).catch(
          () => {},
        );
      }
  }
}
