/** Finds the user of a page's connection: verifies its token if there are keys for that, and asks the app. */
import type { IncomingMessage } from 'node:http';
import type { BrokerConfig } from '@odradek/broker';
import type { Logger, VerifyToken } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';
import type { Identify } from '@odradek/rooms/server';
import { KeysUnavailable } from '../signing-keys.ts';
import { createTokenVerifier } from '../token-verifier.ts';

/** These say nothing about the user, and would stay in memory with each connection. */
const OF_HANDSHAKE =
  /^(?:connection|upgrade|sec-websocket-.*|pragma|cache-control|accept-encoding)$/;
const FITS_INTO_HEADER = /^[\x20-\x7e]+$/;
/** A reason can quote the token's header, which a stranger has written. */
const REASON_CHARACTERS_MAX = 300;

export interface Identification {
  readonly app: App;
  readonly verify: VerifyToken | undefined;
  readonly onInvalidToken: (reason: string) => void;
}

/** Undefined if the configuration has no keys. */
export function verifierOf(config: BrokerConfig, logger: Logger): VerifyToken | undefined {
  const jwksUrl = config['sasl.oauthbearer.jwks.endpoint.url'];
  if (jwksUrl === null) return undefined;
  return createTokenVerifier({
    jwksUrl,
    audiences: config['sasl.oauthbearer.expected.audience'],
    issuer: config['sasl.oauthbearer.expected.issuer'],
    clockSkewSeconds: config['sasl.oauthbearer.clock.skew.seconds'],
    onProblem: (message) => logger.warn(message),
  });
}

/** The address and the headers as one text, which needs a fraction of the memory of a `Request`. */
export function packRequest({ headers, url, socket }: IncomingMessage): string {
  const isSecure =
    'encrypted' in socket || String(headers['x-forwarded-proto']).startsWith('https');
  const kept: [string, unknown][] = [];
  for (const name in headers) if (!OF_HANDSHAKE.test(name)) kept.push([name, headers[name]]);
  const { origin } = new URL(`${isSecure ? 'https' : 'http'}://${headers.host}`);
  return JSON.stringify([origin + url, kept]);
}

export const identifyBy =
  (packed: string, { app, verify, onInvalidToken }: Identification): Identify =>
  async (token) => {
    let claims: Readonly<Record<string, unknown>> | undefined;
    try {
      if (token !== undefined) claims = await verify?.(token);
    } catch (error) {
      if (error instanceof KeysUnavailable) throw error;
      onInvalidToken((error as Error).message.slice(0, REASON_CHARACTERS_MAX));
      return undefined;
    }
    const [url, headers] = JSON.parse(packed) as [string, [string, string][]];
    // Options would cost more than the rest of the request.
    const request = new Request(url);
    for (const [name, value] of headers) request.headers.append(name, value);
    if (token !== undefined && FITS_INTO_HEADER.test(token))
      request.headers.set('authorization', `Bearer ${token}`);
    const user = await app.authenticate(request, { token, claims });
    // The verifier demands this claim.
    return user ? { user, expiresAtMs: claims && (claims['exp'] as number) * 1000 } : undefined;
  };
