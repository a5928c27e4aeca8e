/** What a connection and its user have used of their limits. */
import type { Clock } from '@odradek/ports';
import type { Rates } from '../../app/limits.ts';

/**
 * `work` is what judging a write costs beyond its own bytes. It has the rate of records. `testedChanges` is what the filters
 * of open queries cost at writes. It has the rate of scans, but a short burst, because nothing else runs meanwhile.
 */
export type RateName = Exclude<keyof Rates, 'rooms'> | 'work' | 'testedChanges';

/** A larger record counts as several, so that the rate of records also limits the bytes. */
export const BYTES_PER_RECORD = 16 * 1024;

/** For each rate: its limit for a second, for how long that can be saved up, and its place in `Allowance.#debts`. */
const RATES: Readonly<Record<RateName, { limit: keyof Rates; burstMs: number; at: number }>> = {
  recordsPerSecond: { limit: 'recordsPerSecond', burstMs: 10_000, at: 0 },
  signalsPerSecond: { limit: 'signalsPerSecond', burstMs: 2000, at: 2 },
  requestsPerSecond: { limit: 'requestsPerSecond', burstMs: 10_000, at: 4 },
  scannedRowsPerSecond: { limit: 'scannedRowsPerSecond', burstMs: 10_000, at: 6 },
  work: { limit: 'recordsPerSecond', burstMs: 10_000, at: 8 },
  testedChanges: { limit: 'scannedRowsPerSecond', burstMs: 1000, at: 10 },
};

const RATE_NAMES = /* @__PURE__ */ Object.keys(RATES) as readonly RateName[];
const NEVER = -Infinity;
/** For rounding, which would otherwise cost the last of a burst. */
const TOLERANCE_MS = 1e-3;

/** By rate, when it has paid for everything that was taken, on the wall clock. */
export type Debts = Readonly<Partial<Record<RateName, number>>>;

/**
 * What is taken becomes a *debt*: the time that the rate needs to pay for it. At 100 records a second, a record adds 10 ms.
 * The debt shrinks as time passes, and more may be taken while it stays within the burst.
 */
export class Allowance {
  rooms = 0;
  readonly #rates: Rates;
  readonly #clock: Clock;
  readonly #ofUser: Allowance | undefined;
  /** For each rate, its debt in milliseconds and the time at which it had that debt. V8 would box fields with fractions. */
  readonly #debts: number[] = [0, NEVER, 0, NEVER, 0, NEVER, 0, NEVER, 0, NEVER, 0, NEVER];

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
    if (count > 1 && count > this.burstOf(rate)) return Infinity;
    const { limit, burstMs, at } = RATES[rate];
    const debts = this.#debts;
    let ownMs = debts[at]! + (1000 * count) / this.#rates[limit] - burstMs;
    // Time only lowers the debt, so within the burst the clock is not needed.
    if (ownMs > 0) ownMs -= this.#clock.monotonicMs() - debts[at + 1]!;
    return Math.max(ownMs < TOLERANCE_MS ? 0 : ownMs, this.#ofUser?.waitMs(rate, count) ?? 0);
  }

  /** How many may come at once. */
  burstOf(rate: RateName): number {
    const { limit, burstMs } = RATES[rate];
    return Math.floor((burstMs / 1000) * this.#rates[limit]);
  }

  /** How long until everything that was taken is paid for. */
  get owedMs(): number {
    const nowMs = this.#clock.monotonicMs();
    return RATE_NAMES.reduce((most, rate) => Math.max(most, this.#owedMs(rate, nowMs)), 0);
  }

  take(rate: RateName, count = 1, nowMs = this.#clock.monotonicMs()): void {
    const { limit, at } = RATES[rate];
    this.#debts[at] = this.#owedMs(rate, nowMs) + (1000 * count) / this.#rates[limit];
    this.#debts[at + 1] = nowMs;
    this.#ofUser?.take(rate, count, nowMs);
  }

  save(): Debts {
    const nowMs = this.#clock.monotonicMs();
    const wallMs = this.#clock.wallTimeMs();
    const owed = RATE_NAMES.filter((rate) => this.#owedMs(rate, nowMs) > 0);
    return Object.fromEntries(owed.map((rate) => [rate, wallMs + this.#owedMs(rate, nowMs)]));
  }

  /** Only for the allowance of a user. */
  resume(debts: Debts): void {
    const nowMs = this.#clock.monotonicMs();
    for (const rate of RATE_NAMES) {
      const moreMs = (debts[rate] ?? NEVER) - this.#clock.wallTimeMs() - this.#owedMs(rate, nowMs);
      const perSecond = this.#rates[RATES[rate].limit];
      if (moreMs > 0 && perSecond < Infinity) this.take(rate, (moreMs * perSecond) / 1000, nowMs);
    }
  }

  #owedMs(rate: RateName, nowMs: number): number {
    const { at } = RATES[rate];
    return Math.max(0, this.#debts[at]! - (nowMs - this.#debts[at + 1]!));
  }
}
