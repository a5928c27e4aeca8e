/** Reads the claims of a JSON Web Token, without verifying its signature. */
import { utf8Decode } from '@odradek/protocol/utf8';

interface Claims {
  readonly sub?: unknown;
  readonly exp?: unknown;
  readonly iat?: unknown;
}

/** Returns no claims if the token is not a JSON Web Token. */
export function claimsOf(token: string): Claims {
  const [, payload = ''] = token.split('.');
  try {
    const binary = atob(payload.replaceAll('-', '+').replaceAll('_', '/'));
    const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0));
    return JSON.parse(utf8Decode(bytes)) ?? {};
  } catch {
    return {};
  }
}

/** The claim `sub`, which brokers take as the name of the user by default. */
export function subjectOf(token: string): string | undefined {
  const { sub } = claimsOf(token);
  return typeof sub === 'string' ? sub : undefined;
}
