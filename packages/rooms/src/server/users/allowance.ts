/** What a connection and its user have used of their limits. */
import type { Clock } from '@odradek/ports';
import { TokenBucket } from '@odradek/ports/token-bucket';
import type { Rates } from '../../app/limits.ts';

/** `work` is what judging a write costs beyond its own bytes. It has the rate of records. */
export type RateName = Exclude<keyof Rates, 'rooms'> | 'work';

/** A larger record counts as several, so that the rate of records also limits the bytes. */
export const BYTES_PER_RECORD = 16 * 1024;

/** For how many seconds a rate can be saved up. */
const BURST_SECONDS: Readonly<Record<RateName, number>> = {
  recordsPerSecond: 10,
  signalsPerSecond: 2,
  requestsPerSecond: 10,
  scannedRowsPerSecond: 10,
  work: 10,
};

const RATES = /* @__PURE__ */ Object.keys(BURST_SECONDS) as readonly RateName[];

/** By rate, when it has paid for everything that was taken, on the wall clock. */
export type Debts = Readonly<Partial<Record<RateName, number>>>;

export class Allowance {
  rooms = 0;
  readonly #rates: Rates;
  readonly #clock: Clock;
  readonly #ofUser: Allowance | undefined;
  /** Each is made at its first use. */
  readonly #buckets: Partial<Record<RateName, TokenBucket>> = {};

  constructor(rates: Rates, clock: Clock, ofUser?: Allowance) {
    this.#rates = rates;
    this.#clock = clock;
    this.#ofUser = ofUser;
  }

  get mayJoin(): boolean {
    return this.rooms < this.#rates.rooms && (this.#ofUser?.mayJoin ?? true);
  }

  addRooms(count: number): void {
    this.rooms += count;
    this.#ofUser?.addRooms(count);
  }

  /** How long until `count` more are within the limits. 0 if they are now, and Infinity if they exceed the burst. */
  waitMs(rate: RateName, count = 1): number {
    return this.#waitMs(rate, count, this.#clock.monotonicMs());
  }

  /** How many may come at once. */
  burstOf(rate: RateName): number {
    return Math.floor(BURST_SECONDS[rate] * this.#perSecond(rate));
  }

  #waitMs(rate: RateName, count: number, nowMs: number): number {
    if (count > 1 && count > this.burstOf(rate)) return Infinity;
    const ownMs = this.#buckets[rate]?.waitMs(count, this.#perSecond(rate), nowMs) ?? 0;
    // The tolerance is for rounding, which would otherwise cost the last of a burst.
    return Math.max(
      ownMs < 1e-3 ? 0 : ownMs,
      this.#ofUser ? this.#ofUser.#waitMs(rate, count, nowMs) : 0,
    );
  }

  /** How long until everything that was taken is paid for. */
  get owedMs(): number {
    return Math.max(...RATES.map((rate) => this.#owedMs(rate)));
  }

  take(rate: RateName, count = 1): void {
    const nowMs = this.#clock.monotonicMs();
    this.#take(rate, count, nowMs);
    if (this.#ofUser !== undefined) this.#ofUser.#take(rate, count, nowMs);
  }

  save(): Debts {
    const wallMs = this.#clock.wallTimeMs();
    const owed = RATES.filter((rate) => this.#owedMs(rate) > 0);
    return Object.fromEntries(owed.map((rate) => [rate, wallMs + this.#owedMs(rate)]));
  }

  resume(debts: Debts): void {
    const [nowMs, wallMs] = [this.#clock.monotonicMs(), this.#clock.wallTimeMs()];
    for (const rate of RATES) {
      const moreMs = (debts[rate] ?? -Infinity) - wallMs - this.#owedMs(rate);
      if (moreMs > 0) this.#take(rate, (moreMs * this.#perSecond(rate)) / 1000, nowMs);
    }
  }

  #take(rate: RateName, count: number, nowMs: number): void {
    const bucket = (this.#buckets[rate] ??= new TokenBucket(1000 * BURST_SECONDS[rate]));
    bucket.take(count, this.#perSecond(rate), nowMs);
  }

  #owedMs(rate: RateName): number {
    return this.#buckets[rate]?.untilFullMs(this.#perSecond(rate), this.#clock.monotonicMs()) ?? 0;
  }

  #perSecond(rate: RateName): number {
    return this.#rates[rate === 'work' ? 'recordsPerSecond' : rate];
  }
}
