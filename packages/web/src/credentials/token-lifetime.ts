/** Calculates the remaining lifetime of a JSON Web Token, without verifying its signature. */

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

function claimsOf(token: string): { readonly exp?: unknown; readonly iat?: unknown } {
  const [, payload = ''] = token.split('.');
  try {
    return JSON.parse(atob(payload.replaceAll('-', '+').replaceAll('_', '/'))) ?? {};
  } catch {
    return {};
  }
}
