/** Decides when the session that a login has begun ends. Kafka's clients, AMQP clients and brokers in pages use it. */
import type { Clock } from '@odradek/ports';
import type { SaslStep } from '../../../security/exchange.ts';

type Login = Pick<Extract<SaslStep, { kind: 'authenticated' }>, 'expiresAtMs' | 'isRevoked'>;
type TermClock = Pick<Clock, 'monotonicMs' | 'wallTimeMs'>;

export class SessionTerm {
  readonly startedMs: number;
  /** Infinity for a session without a time limit. */
  readonly lifetimeMs: number;
  readonly #endsMs: number;
  readonly #isRevoked: (() => boolean) | undefined;
  readonly #clock: TermClock;

  /** `sessionMsMax` is 0 for no limit. */
  constructor(
    { expiresAtMs = Infinity, isRevoked }: Login,
    sessionMsMax: number,
    clock: TermClock,
  ) {
    this.startedMs = clock.monotonicMs();
    const leftMs = Math.min(expiresAtMs - clock.wallTimeMs(), sessionMsMax || Infinity);
    this.#endsMs = this.startedMs + leftMs;
    // A token may be accepted shortly after its end, because clocks differ. Its session has ended, but the protocol
    // cannot say so: a lifetime of 0 means no limit.
    this.lifetimeMs = leftMs > Number.MAX_SAFE_INTEGER ? Infinity : Math.max(1, leftMs);
    this.#isRevoked = isRevoked;
    this.#clock = clock;
  }

  /** Whether the credentials of the login were removed. */
  get isRevoked(): boolean {
    return this.#isRevoked?.() === true;
  }

  /** Reads the clock and needs no timer, because a timer can fire after the next record has arrived. */
  get hasEnded(): boolean {
    if (this.#endsMs !== Infinity && this.#clock.monotonicMs() >= this.#endsMs) return true;
    return this.isRevoked;
  }
}
