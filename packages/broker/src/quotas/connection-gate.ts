/**
 * Limits the rate of new client connections, per listener and per IP address (KIP-612). A connection that exceeds the
 * listener's limit waits in a queue. A connection that exceeds the quota of its IP address is closed after a delay.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { MetadataImage } from '../metadata/image.ts';
import { canonicalHost } from '../security/host.ts';
import type { Settings } from '../config/settings.ts';
import { RecentMap } from './recent-map.ts';
import { WindowedRate, type Windows } from './windowed-rate.ts';

/** Connections that may wait, on all listeners together. Apache Kafka leaves them in the backlog of the socket. */
const WAITING_MAX = 1_000;
const MEASURED_HOSTS_MAX = 10_000;
const NO_LIMIT = 2 ** 31 - 1;
const KEY = 'max.connection.creation.rate';
const ALL_LISTENERS = '';

export interface Arrival {
  readonly host: string;
  readonly accept: () => void;
  readonly refuse: (reason: string) => void;
}

export interface ConnectionGateOptions {
  readonly image: Pick<MetadataImage, 'quotas'>;
  readonly settings: Pick<Settings, 'broker' | 'ofListener'>;
  readonly clock: Clock;
}

export class ConnectionGate {
  readonly #options: ConnectionGateOptions;
  readonly #windows: Windows;
  /** By listener name. */
  readonly #listenerRates = new Map<string, WindowedRate>();
  readonly #hostRates = new RecentMap<WindowedRate>(MEASURED_HOSTS_MAX);
  /**
   * By listener: the connections that wait behind the first waiting connection. A listener without waiting connections
   * has no entry.
   */
  readonly #queues = new Map<string, Arrival[]>();
  readonly #waiting = new Map<Arrival, TimerHandle | undefined>();

  constructor(options: ConnectionGateOptions) {
    const config = options.settings.broker;
    this.#options = options;
    this.#windows = {
      count: config['quota.window.num'],
      sizeMs: config['quota.window.size.seconds'] * 1000,
    };
  }

  /** Calls one of the methods of `arrival`, now or later. */
  pass(arrival: Arrival, listener: string): void {
    const queue = this.#queues.get(listener);
    const waitMs = queue === undefined ? this.#listenerWaitMs(listener) : 0;
    if (queue === undefined && waitMs === 0) this.#checkHost(arrival, listener);
    else if (this.#waiting.size >= WAITING_MAX)
      arrival.refuse(`${WAITING_MAX} connections wait because of ${KEY}`);
    else if (queue !== undefined) {
      queue.push(arrival);
      this.#waiting.set(arrival, undefined);
    } else {
      this.#queues.set(listener, []);
      this.#holdUp(arrival, listener, waitMs);
    }
  }

  /** Refuses all connections that wait. */
  close(reason: string): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#queues.clear();
    for (const [arrival, timer] of waiting) {
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
      arrival.refuse(reason);
    }
  }

  #after(waitMs: number, arrival: Arrival, proceed: () => void): void {
    const timer = this.#options.clock.setTimeout(() => {
      this.#waiting.delete(arrival);
      proceed();
    }, waitMs);
    this.#waiting.set(arrival, timer);
  }

  /** Delays the first connection. The connections behind it are counted when it is their turn. */
  #holdUp(first: Arrival, listener: string, firstWaitMs: number): void {
    this.#after(firstWaitMs, first, () => {
      this.#checkHost(first, listener);
      const queue = this.#queues.get(listener) ?? [];
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        const waitMs = this.#listenerWaitMs(listener);
        if (waitMs > 0) return this.#holdUp(next, listener, waitMs);
        this.#waiting.delete(next);
        this.#checkHost(next, listener);
      }
      this.#queues.delete(listener);
    });
  }

  #checkHost(arrival: Arrival, listener: string): void {
    const { image, clock } = this.#options;
    const limit = image.quotas.hasIpQuotas
      ? image.quotas.connectionRateOf(arrival.host)
      : undefined;
    if (limit === undefined) return arrival.accept();
    const nowMs = clock.monotonicMs();
    const host = canonicalHost(arrival.host);
    const rate = this.#hostRates.getOrCreate(host, () => new WindowedRate(this.#windows));
    const waitMs = this.#waitMs(rate, limit, nowMs);
    if (waitMs === 0) return arrival.accept();
    // The connection does not count anywhere, because it is not accepted.
    for (const it of [
      rate,
      this.#listenerRates.get(ALL_LISTENERS),
      this.#listenerRates.get(listener),
    ])
      it?.record(-1, nowMs);
    const reason = `the quota connection_creation_rate (${limit}) of ${host} is exceeded`;
    // The refusal is delayed, because the client would otherwise try again at once.
    if (this.#waiting.size >= WAITING_MAX) arrival.refuse(reason);
    else this.#after(waitMs, arrival, () => arrival.refuse(reason));
  }

  /** Counts a connection. Returns how long the listener has to wait before it accepts the connection. */
  #listenerWaitMs(listener: string): number {
    const { settings, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const limits = [
      [ALL_LISTENERS, settings.broker[KEY]],
      [listener, settings.ofListener(listener)[KEY]],
    ] as const;
    const waits = limits.map(([name, limit]) => {
      if (limit === NO_LIMIT) {
        this.#listenerRates.delete(name);
        return 0;
      }
      const rate = this.#listenerRates.get(name) ?? new WindowedRate(this.#windows);
      this.#listenerRates.set(name, rate);
      return this.#waitMs(rate, limit, nowMs);
    });
    return Math.max(...waits);
  }

  #waitMs(rate: WindowedRate, limit: number, nowMs: number): number {
    rate.record(1, nowMs);
    return Math.min(rate.excessMs(limit, nowMs), this.#windows.sizeMs);
  }
}
