/**
 * Gets login tokens by calling `credentials`, a function that the application provides. Connections that open at about
 * the same time share a token, so that the application's server is not asked once for each connection.
 */
import { AuthenticationFailed, ConnectionLost } from '@odradek/client';
import type { Clock, TimerHandle } from '@odradek/ports';
import { remainingMs } from './token-lifetime.ts';

/**
 * Returns a token for the user of the page, usually from the application's own server. The client calls this function
 * when a connection needs a new token:
 *
 * - when the connection opens
 * - before the current token expires
 * - after the broker has rejected the token
 *
 * If the function rejects, the client tries again later.
 */
export type Credentials = () => Promise<string>;

interface Held {
  readonly token: Promise<string>;
  readonly askedAtMs: Moment;
  /** How long the token can be shared. Infinity until the function has returned the token. */
  sharedMs: number;
}

interface Moment {
  readonly wall: number;
  readonly monotonic: number;
}

/** The function may take this long. Requests of the connection wait for it. */
const ANSWER_MS = 30_000;
/** A token is shared for half of its remaining lifetime, unless this half is shorter than `SHARED_MS_MIN`. */
const SHARED_PART = 0.5;
const SHARED_MS_MIN = 5_000;

export class TokenSource {
  readonly #clock: Clock;
  readonly #credentials: Credentials;
  #held: Held | undefined;

  constructor(clock: Clock, credentials: Credentials) {
    this.#clock = clock;
    this.#credentials = credentials;
  }

  /** The function's server may be unreachable. So all of its errors are retriable, except `AuthenticationFailed`. */
  token(): Promise<string> {
    if (this.#held !== undefined && this.#ageMs(this.#held) < this.#held.sharedMs)
      return this.#held.token;
    const held: Held = { token: this.#ask(), askedAtMs: this.#now(), sharedMs: Infinity };
    this.#held = held;
    held.token.then(
      (token) => {
        const sharedMs = (remainingMs(token, this.#clock.wallTimeMs()) ?? 0) * SHARED_PART;
        held.sharedMs = sharedMs < SHARED_MS_MIN ? 0 : sharedMs;
      },
      () => (held.sharedMs = 0),
    );
    return held.token;
  }

  /** Must be called when the broker has rejected the token. The next call of `token` then asks for another one. */
  discard(): void {
    this.#held = undefined;
  }

  async #ask(): Promise<string> {
    let timer: TimerHandle;
    const late = new Promise<never>((_, reject) => {
      const message = `the function \`credentials\` has returned no token for ${ANSWER_MS / 1000} s`;
      timer = this.#clock.setTimeout(() => reject(new ConnectionLost(message)), ANSWER_MS);
    });
    try {
      const token: unknown = await Promise.race([this.#credentials(), late]);
      if (typeof token === 'string' && token !== '') return token;
      throw new AuthenticationFailed('the function `credentials` has returned no token');
    } catch (cause) {
      throw errorOf(cause);
    } finally {
      this.#clock.clearTimeout(timer!);
    }
  }

  /**
   * While a machine sleeps, the monotonic clock stops on some systems. The wall clock can be set back. So the longer
   * time counts.
   */
  #ageMs({ askedAtMs }: Held): number {
    const { wall, monotonic } = this.#now();
    return Math.max(wall - askedAtMs.wall, monotonic - askedAtMs.monotonic);
  }

  #now(): Moment {
    return { wall: this.#clock.wallTimeMs(), monotonic: this.#clock.monotonicMs() };
  }
}

function errorOf(cause: unknown): Error {
  if (cause instanceof AuthenticationFailed || cause instanceof ConnectionLost) return cause;
  const { name, message } = cause instanceof Error ? cause : { name: '', message: String(cause) };
  // An error that comes from a page to its worker has lost its class.
  if (name === 'AuthenticationFailed') return new AuthenticationFailed(message, { cause });
  return new ConnectionLost(`the function \`credentials\` has failed: ${message}`, { cause });
}
