/**
 * Detects half-open connections to other brokers (peers). When a peer loses power or the network breaks, nothing closes
 * the connection, and this broker would wait on it forever. So this broker pings a peer that has gone silent, and
 * closes the connection if the silence continues.
 */
import type { Clock, TimerHandle } from '@odradek/ports';

/** A connection on which nothing arrives for this time is closed at the next check. */
export const PEER_SILENCE_MS_MAX = 10_000;
const CHECKS = 3;

export interface LivenessOptions {
  readonly clock: Clock;
  /** Sends a ping. */
  readonly sendPing: () => void;
  readonly onDead: () => void;
}

export class Liveness {
  readonly #options: LivenessOptions;
  #timer: TimerHandle | undefined;
  /**
   * The class counts the checks without new bytes, and does not measure the time. After this process was suspended for
   * a minute, the time alone would make every connection look silent, although new bytes may wait to be read.
   */
  #silentChecks = 0;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#arm();
  }

  /** Call this when bytes arrive. */
  received(): void {
    this.#silentChecks = 0;
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(): void {
    this.#timer = this.#options.clock.setTimeout(() => this.#check(), PEER_SILENCE_MS_MAX / CHECKS);
  }

  #check(): void {
    const { sendPing, onDead } = this.#options;
    if (this.#silentChecks === CHECKS) {
      this.#timer = undefined;
      return onDead();
    }
    // If the count is zero, bytes have arrived since the last check, and no ping is needed.
    if (this.#silentChecks > 0) sendPing();
    this.#silentChecks += 1;
    this.#arm();
  }
}
