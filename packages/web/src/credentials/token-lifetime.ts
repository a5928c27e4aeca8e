/** Calculates the remaining lifetime of a JSON Web Token, without verifying its signature. */
import { claimsOf } from './token-claims.ts';

/**
 * The rest of a token's lifetime in milliseconds. The clock of this device may be wrong, so the rest is never longer
 * than the whole lifetime. Undefined if the token is not a JSON Web Token or has no expiry time.
 */
export function remainingMs(token: string, nowMs: number): number | undefined {
  const { exp, iat } = claimsOf(token);
  if (typeof exp !== 'number') return undefined;
  const leftMs = exp * 1000 - nowMs;
  return typeof iat === 'number' ? Math.min(leftMs, (exp - iat) * 1000) : leftMs;
}
