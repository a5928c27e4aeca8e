/** Chooses which SASL mechanisms to try when a user signs in with a password or a token. */
import { AuthenticationFailed } from '@odradek/client';
import type { SaslOptions } from '@odradek/client';
import { remainingMs } from '@odradek/web/token-lifetime';

export type Login =
  | { readonly kind: 'password'; readonly username: string; readonly password: string }
  | { readonly kind: 'token'; readonly token: string };

/** The most secure mechanism comes first. PLAIN sends the password itself. */
const PASSWORD_MECHANISMS = ['scram-sha-512', 'scram-sha-256', 'plain'] as const;

const offered = (mechanisms: readonly string[]): ReadonlySet<string> =>
  new Set(mechanisms.map((name) => name.toLowerCase()));

/**
 * A token is not used if it expires within this time. Its sessions would be so short that new ones would begin in quick
 * succession, which brokers refuse.
 */
const LAST_MS = 2000;

/**
 * The returned function supplies the token for each connection and session, until shortly before the token expires. If
 * the token seems to have expired already, the clock of this device may be wrong, and the broker alone decides.
 */
function untilItEnds(token: string): () => Promise<string> {
  const leftMs = remainingMs(token, Date.now()) ?? 0;
  const endsAtMs = leftMs > 0 ? Date.now() + leftMs : Infinity;
  return async () => {
    if (Date.now() < endsAtMs - LAST_MS) return token;
    throw new AuthenticationFailed('the token has ended');
  };
}

/** The kinds of logins that a broker with these mechanisms accepts. */
export function loginKinds(mechanisms: readonly string[]): readonly Login['kind'][] {
  const names = offered(mechanisms);
  return [
    ...(PASSWORD_MECHANISMS.some((name) => names.has(name)) ? ['password' as const] : []),
    ...(names.has('oauthbearer') ? ['token' as const] : []),
  ];
}

/**
 * The attempts for a login, in order. A broker may know a user only for some of its mechanisms. `isSecure` is true if
 * the page was loaded over https or from this machine. Otherwise the browser cannot calculate the proofs of SCRAM, and
 * a password is only sent to a broker that offers nothing better.
 */
export function attemptsFor(
  login: Login,
  mechanisms: readonly string[],
  isSecure: boolean,
): readonly SaslOptions[] {
  if (login.kind === 'token')
    return [{ mechanism: 'oauthbearer', token: untilItEnds(login.token) }];
  const { username, password } = login;
  const names = offered(mechanisms);
  const known = PASSWORD_MECHANISMS.filter((name) => names.has(name));
  const usable = isSecure || known[0] === 'plain' ? known : [];
  return usable.map((mechanism) => ({ mechanism, username, password }));
}
