/**
 * The SASL mechanism OAUTHBEARER (RFC 7628): the client sends a signed token, which an identity provider has issued.
 * The session ends when the token expires, or after `connections.max.reauth.ms`, whichever comes first.
 */
import type { VerifyToken } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol';
import { NO_TOKEN, failed, type SaslExchange, type SaslStep } from '../../../security/exchange.ts';

export interface OauthOptions {
  readonly verify: VerifyToken;
  /** The claim that contains the name of the user. */
  readonly subjectClaim: string;
  readonly scopeClaim: string;
}

/** A reason goes to the log, and can quote the token's header, which a stranger has written. */
const REASON_CHARACTERS_MAX = 300;
const MESSAGE = /^n,(?:a=([^,]*))?,\u0001((?:[A-Za-z]+=[^\u0001]*\u0001)*)\u0001$/;
const BEARER = /^auth=bearer +([\w.~+/=-]+)$/i;

/** The token in a message. Undefined if the message is malformed. */
export function bearerIn(
  message: Uint8Array,
): { readonly authorizationId: string; readonly token: string } | undefined {
  const [, authorizationId = '', pairs = ''] = MESSAGE.exec(utf8Decode(message)) ?? [];
  const token = pairs
    .split('\u0001')
    .map((pair) => BEARER.exec(pair)?.[1])
    .find((it) => it !== undefined);
  return token === undefined ? undefined : { authorizationId, token };
}

export const oauthExchange = (options: OauthOptions): SaslExchange => ({
  next: (token) => checkOauth(token, options),
});

export async function checkOauth(
  message: Uint8Array,
  { verify, subjectClaim, scopeClaim }: OauthOptions,
): Promise<SaslStep> {
  const bearer = bearerIn(message);
  if (bearer === undefined) return failed('the OAUTHBEARER message is malformed');
  const { authorizationId, token } = bearer;
  let claims: Readonly<Record<string, unknown>>;
  let isRevoked: (() => boolean) | undefined;
  try {
    claims = await verify(token, (isKeyRemoved) => (isRevoked = isKeyRemoved));
  } catch (error) {
    const reason = error instanceof Error ? error.message : 'unknown';
    return failed(`the token is invalid: ${reason.slice(0, REASON_CHARACTERS_MAX)}`);
  }
  const { [subjectClaim]: user, [scopeClaim]: scope, exp } = claims;
  if (typeof user !== 'string' || user === '')
    return failed(`the token has no user name in the claim "${subjectClaim}"`);
  if (!isScope(scope))
    return failed(`the claim "${scopeClaim}" of the token must be a string or a list of strings`);
  if (typeof exp !== 'number') return failed('the token has no expiry time (claim "exp")');
  if (authorizationId !== '' && authorizationId !== user)
    return failed('the client asked to act as another user');
  return {
    kind: 'authenticated',
    token: NO_TOKEN,
    user,
    expiresAtMs: exp * 1000,
    ...(isRevoked && { isRevoked }),
  };
}

/** The scopes are a string or a list of strings. A token may have no scopes. */
const isScope = (scope: unknown): boolean =>
  scope === undefined ||
  typeof scope === 'string' ||
  (Array.isArray(scope) && scope.every((it) => typeof it === 'string'));
