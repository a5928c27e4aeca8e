/**
 * Retries a call that has failed. The pause between attempts grows with each failure, up to a limit. The caller can
 * use an AbortSignal to cancel further attempts.
 */
import { backoffMs as plainBackoffMs, type AbortSignalLike } from '@odradek/ports';
import type { OptionTable } from '@odradek/ports/options';
import { ClientClosed, isRetriable } from './client-errors.ts';
import type { ClientHost } from '../host.ts';

/** Options of calls that wait. */
export interface WaitOptions {
  /**
   * When this signal is aborted, the call rejects with `ClientClosed`. An operation that has already begun continues.
   */
  readonly signal?: AbortSignalLike;
}

export const WAIT_OPTIONS: OptionTable<WaitOptions> = { signal: 'object' };

/** How failed requests are repeated. */
export interface RetryPolicy {
  /** How long a call is repeated, in milliseconds from its first attempt. After that it rejects with the last error. */
  readonly timeoutMs: number;
  /** The pause after the first failure, in milliseconds. It doubles with each further failure. */
  readonly backoffMs: number;
  /** The longest pause, in milliseconds. */
  readonly backoffMaxMs: number;
}

export const RETRY_OPTIONS: OptionTable<RetryPolicy> = {
  timeoutMs: 'number',
  backoffMs: 'numeric',
  backoffMaxMs: 'numeric',
};

/**
 * A minute, with pauses of 100 ms to a second: Kafka's defaults for `default.api.timeout.ms`, `retry.backoff.ms` and
 * `retry.backoff.max.ms`.
 */
export const RETRY_DEFAULT: RetryPolicy = { timeoutMs: 60_000, backoffMs: 100, backoffMaxMs: 1000 };

/** Repeats `attempt` while it fails with a retriable error and `policy` allows it. */
export async function withRetries<T>(
  host: ClientHost,
  policy: RetryPolicy,
  attempt: () => Promise<T>,
  signal?: AbortSignalLike,
): Promise<T> {
  const { clock } = host;
  const deadlineMs = clock.monotonicMs() + policy.timeoutMs;
  for (let failures = 0; ; failures += 1) {
    throwIfAborted(signal);
    try {
      return await attempt();
    } catch (error) {
      const pauseMs = backoffMs(host, policy, failures);
      if (!isRetriable(error) || clock.monotonicMs() + pauseMs >= deadlineMs) throw error;
      await pause(host, pauseMs, signal);
    }
  }
}

/**
 * Returns the length of a pause. It doubles with each failure, and varies by a fifth at random (KIP-580), so that many
 * clients do not return at the same moment.
 */
export function backoffMs({ random }: ClientHost, policy: RetryPolicy, failures: number): number {
  const plain = plainBackoffMs({ firstMs: policy.backoffMs, maxMs: policy.backoffMaxMs }, failures);
  return Math.round(plain * (0.8 + (0.4 * random.uint32()) / 2 ** 32));
}

/** Rejects when the signal is aborted before the pause or during it. */
export function pause(
  { clock }: ClientHost,
  delayMs: number,
  signal?: AbortSignalLike,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(abandoned(signal));
      return;
    }
    const timer = clock.setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve();
    }, delayMs);
    const abort = (): void => {
      clock.clearTimeout(timer);
      reject(abandoned(signal));
    };
    signal?.addEventListener('abort', abort);
  });
}

export function throwIfAborted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted) throw abandoned(signal);
}

export const abandoned = (signal: AbortSignalLike | undefined): ClientClosed =>
  new ClientClosed('given up by the caller', { cause: signal?.reason });

/** Stops waiting for `work` at the signal. The work itself continues. */
export function abortable<T>(work: Promise<T>, signal: AbortSignalLike | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(abandoned(signal));
    const forget = (): void => signal.removeEventListener('abort', abort);
    signal.addEventListener('abort', abort);
    work.then(resolve, reject).finally(forget);
    if (signal.aborted) abort();
  });
}
