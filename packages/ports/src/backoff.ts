import type { Random } from './random.ts';

/** How the pauses between the attempts at something grow. */
export interface Backoff {
  /** The pause after the first failure. */
  readonly firstMs: number;
  readonly maxMs: number;
  /** The part of each pause that chance may take away, from 0 to 1, so that many clients do not return at once. */
  readonly jitter?: number;
}

/**
 * The pause before the next attempt. It doubles with each failure.
 *
 * @param failures - how many pauses have come before this one
 * @param random - required for `jitter`
 */
export function backoffMs(
  { firstMs, maxMs, jitter = 0 }: Backoff,
  failures: number,
  random?: Random,
): number {
  const plainMs = Math.min(maxMs, firstMs * 2 ** Math.min(failures, 50));
  return jitter === 0 ? plainMs : Math.ceil(plainMs * (1 - (jitter * random!.uint32()) / 2 ** 32));
}
