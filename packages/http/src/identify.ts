/** Finds the user of a connection or a request: verifies its token if there are keys for that, and asks the app. */
import { isThenable, whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import type { Logger, VerifyToken } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';
import type { Identity } from '@odradek/rooms/server';
import { KeysUnavailable, type KeyHost } from './tokens/signing-keys.ts';
import { createTokenVerifier } from './tokens/token-verifier.ts';

/** These say nothing about the user, and would stay in memory with each connection. */
const OF_TRANSPORT =
  /^(?::.*|connection|upgrade|sec-websocket-.*|odradek-.*|pragma|cache-control|accept-encoding|content-length|transfer-encoding)$/;
const FITS_INTO_HEADER = /^[\x20-\x7e]+$/;
/** A reason can quote the token's header, which a stranger has written. */
const REASON_CHARACTERS_MAX = 300;

export interface Identification {
  readonly app: App;
  readonly verify: VerifyToken | undefined;
  /** Tells a server to which the page is relayed whose keys `verify` has. */
  readonly entrance?: string | undefined;
  readonly onInvalidToken: (reason: string) => void;
}

/** The keys of a broker's configuration that concern tokens. */
export interface TokenConfig {
  readonly 'sasl.oauthbearer.jwks.endpoint.url': string | null;
  readonly 'sasl.oauthbearer.expected.audience': readonly string[];
  readonly 'sasl.oauthbearer.expected.issuer': string | null;
  readonly 'sasl.oauthbearer.clock.skew.seconds': number;
}

/** What `authenticate` sees of a request. The names of the headers are in lower case. */
export interface RequestHead {
  readonly url: string;
  readonly headers: Iterable<readonly [string, unknown]>;
}

/** Undefined if the configuration has no keys. */
export function verifierOf(
  config: TokenConfig,
  logger: Logger,
  host?: KeyHost,
): VerifyToken | undefined {
  const jwksUrl = config['sasl.oauthbearer.jwks.endpoint.url'];
  if (jwksUrl === null) return undefined;
  const checks = {
    jwksUrl,
    audiences: config['sasl.oauthbearer.expected.audience'],
    issuer: config['sasl.oauthbearer.expected.issuer'],
    clockSkewSeconds: config['sasl.oauthbearer.clock.skew.seconds'],
    onProblem: (message: string) => logger.warn(message),
  };
  return createTokenVerifier(checks, host);
}

/** The address and the headers as one text, which needs a fraction of the memory of a `Request`. */
export function packRequest({ url, headers }: RequestHead, entrance?: string): string {
  const head = [url, [...headers].filter(([name]) => !OF_TRANSPORT.test(name))];
  return JSON.stringify(entrance === undefined ? head : [...head, entrance]);
}

/** Takes a result of `packRequest`. Earlier releases name no entrance. */
export const entranceOf = (packed: string): string | undefined =>
  (JSON.parse(packed) as [unknown, unknown, string?])[2];

type Found = MaybePromise<Identity | undefined>;
type Claims = Readonly<Record<string, unknown>>;

/** As `Identify`, for a result of `packRequest`. */
export function identifyPacked(
  packed: string,
  token: string | undefined,
  identification: Identification,
): Found {
  const [url, headers] = JSON.parse(packed) as [string, [string, string][]];
  return identify('GET', { url, headers }, token, identification);
}

export const identifyBy =
  (packed: string, identification: Identification) =>
  (token: string | undefined): Found =>
    identifyPacked(packed, token, identification);

/** As `Identify`. It answers at once if no token has to be verified, and `authenticate` answers at once. */
export function identify(
  method: string,
  head: RequestHead,
  token: string | undefined,
  { app, verify, onInvalidToken }: Identification,
): Found {
  if (token === undefined || verify === undefined)
    return authenticate(app, method, head, token, undefined);
  return new Promise<Claims>((resolve) => resolve(verify(token))).then(
    (claims) => authenticate(app, method, head, token, claims),
    (error: unknown) => {
      if (error instanceof KeysUnavailable) throw error;
      onInvalidToken((error as Error).message.slice(0, REASON_CHARACTERS_MAX));
      return undefined;
    },
  );
}

function authenticate(
  app: App,
  method: string,
  { url, headers }: RequestHead,
  token: string | undefined,
  claims: Claims | undefined,
): Found {
  // Options cost more than the rest of the request.
  const request = method === 'GET' ? new Request(url) : new Request(url, { method });
  const own = request.headers;
  for (const [name, value] of headers)
    if (!OF_TRANSPORT.test(name)) own.append(name, value as string);
  if (token !== undefined && FITS_INTO_HEADER.test(token))
    own.set('authorization', `Bearer ${token}`);
  // The verifier demands this claim.
  const expiresAtMs = claims && (claims['exp'] as number) * 1000;
  const answer = app.authenticate(request, { token, claims });
  return whenKnown(isThenable(answer) ? Promise.resolve(answer) : answer, (user) =>
    user ? { user, expiresAtMs } : undefined,
  );
}
