/**
 * Measures each client's usage against its quotas, and calculates how long a client that exceeds a quota has to wait.
 * Each broker measures only the requests that it receives itself. Clients without a quota are not measured.
 */
import type { Clock } from '@odradek/ports';
import { TokenBucket } from '@odradek/ports/token-bucket';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Principal } from '../../security/principal.ts';
import type { Settings } from '../../config/settings.ts';
import type { ClientQuotaKey } from '../../quotas/quota-keys.ts';
import type { Limit } from '../../quotas/quota-table.ts';
import { RecentMap } from '../../quotas/recent-map.ts';
import { ThrottledTime } from './throttled-time.ts';
import { WAIT_MS_MAX, WindowedRate, type Windows } from '../../quotas/windowed-rate.ts';

/** Clients choose their client ids, so the number of measured clients has a limit. */
const MEASURED_MAX = 10_000;

export interface ClientQuotasOptions {
  readonly image: Pick<MetadataImage, 'quotas'>;
  readonly settings: Pick<Settings, 'broker'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

type Limits = Partial<Record<ClientQuotaKey, Limit | null>>;

export class ClientQuotas {
  readonly throttledTime = new ThrottledTime();
  readonly #options: ClientQuotasOptions;
  readonly #rates = new RecentMap<WindowedRate>(MEASURED_MAX);
  readonly #buckets = new RecentMap<TokenBucket>(MEASURED_MAX);
  #limits = new RecentMap<Limits>(MEASURED_MAX);
  #version = -1;

  constructor(options: ClientQuotasOptions) {
    this.#options = options;
  }

  /** The quotas for one request of a client. Undefined while the cluster has no quotas for clients. */
  of({ name }: Principal, clientId: string): ClientQuota | undefined {
    return this.#options.image.quotas.hasClientQuotas
      ? new ClientQuota(this, name, clientId)
      : undefined;
  }

  get nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  get windows(): Windows {
    const config = this.#options.settings.broker;
    return {
      count: config['quota.window.num'],
      sizeMs: config['quota.window.size.seconds'] * 1000,
    };
  }

  limitOf(key: ClientQuotaKey, user: string, clientId: string): Limit | undefined {
    const { quotas } = this.#options.image;
    if (this.#version !== quotas.version) {
      this.#version = quotas.version;
      this.#limits = new RecentMap(MEASURED_MAX);
    }
    const known = this.#limits.getOrCreate(`${user}\n${clientId}`, () => ({}));
    if (known[key] === undefined) known[key] = quotas.limitOf(key, user, clientId) ?? null;
    return known[key] ?? undefined;
  }

  rateOf(key: ClientQuotaKey, { sharedBy }: Limit): WindowedRate {
    return this.#rates.getOrCreate(`${key} ${sharedBy}`, () => new WindowedRate(this.windows));
  }

  /** Each partition that is created or deleted costs one token (KIP-599). */
  bucketOf({ sharedBy }: Limit): TokenBucket {
    const config = this.#options.settings.broker;
    return this.#buckets.getOrCreate(
      sharedBy,
      () =>
        new TokenBucket(
          config['controller.quota.window.num'] *
            config['controller.quota.window.size.seconds'] *
            1000,
        ),
    );
  }
}

/** The quotas for one request. The methods that return milliseconds return 0 if the client need not wait. */
export class ClientQuota {
  readonly #quotas: ClientQuotas;
  readonly #user: string;
  readonly #clientId: string;

  constructor(quotas: ClientQuotas, user: string, clientId: string) {
    this.#quotas = quotas;
    this.#user = user;
    this.#clientId = clientId;
  }

  /** Bytes that a fetch may return. More would exceed the quota even if the client had fetched nothing before. */
  get fetchBytesMax(): number {
    const limit = this.#limitOf('consumer_byte_rate');
    const { count, sizeMs } = this.#quotas.windows;
    return limit === undefined ? Infinity : (limit.value * (count - 1) * sizeMs) / 1000;
  }

  produced(bytes: number): number {
    return this.#record('producer_byte_rate', bytes);
  }

  /** Counts the time for which the broker has worked on the request. One second of work per second is 100 %. */
  worked(workMs: number): number {
    const waitMs = this.#record('request_percentage', workMs / 10);
    return Math.min(waitMs, this.#quotas.windows.sizeMs);
  }

  /** Counts the bytes of a fetch. If the client has to wait, it gets no records, and the bytes do not count. */
  fetched(bytes: number): number {
    const limit = this.#limitOf('consumer_byte_rate');
    if (limit === undefined) return 0;
    const { nowMs } = this.#quotas;
    const rate = this.#quotas.rateOf('consumer_byte_rate', limit);
    // The first fetch after a pause is always allowed, because a single batch may exceed the quota of all windows. With
    // Apache Kafka a consumer never receives such a batch.
    const isFirst = rate.isIdle(nowMs);
    rate.record(bytes, nowMs);
    const waitMs = rate.excessMs(limit.value, nowMs);
    if (waitMs === 0 || isFirst) return 0;
    rate.record(-bytes, nowMs);
    return waitMs;
  }

  /**
   * Counts partitions that the client creates or deletes. While the client is in debt, a strict quota does not count
   * them, because the request is refused.
   */
  mutates(partitions: number, isStrict: boolean): number {
    const limit = this.#limitOf('controller_mutation_rate');
    if (limit === undefined) return 0;
    const { nowMs } = this.#quotas;
    const bucket = this.#quotas.bucketOf(limit);
    const debtMs = (): number =>
      Math.min(WAIT_MS_MAX, Math.max(0, Math.round(bucket.waitMs(0, limit.value, nowMs))));
    if (isStrict && debtMs() > 0) return debtMs();
    bucket.take(partitions, limit.value, nowMs);
    return isStrict ? 0 : debtMs();
  }

  /** Counts the time for which the broker does not read the requests of the client. */
  throttled(waitMs: number): void {
    this.#quotas.throttledTime.add(this.#user, this.#clientId, waitMs);
  }

  #record(key: ClientQuotaKey, value: number): number {
    const limit = this.#limitOf(key);
    if (limit === undefined) return 0;
    const { nowMs } = this.#quotas;
    const rate = this.#quotas.rateOf(key, limit);
    rate.record(value, nowMs);
    return rate.excessMs(limit.value, nowMs);
  }

  #limitOf(key: ClientQuotaKey): Limit | undefined {
    return this.#quotas.limitOf(key, this.#user, this.#clientId);
  }
}
