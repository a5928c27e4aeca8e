/**
 * Authenticates a connection with SASL. The client selects a mechanism with a SaslHandshake request, and then exchanges
 * tokens with the broker in SaslAuthenticate requests (KIP-152).
 */
import {
  ErrorCode,
  saslAuthenticateRequest,
  saslAuthenticateResponse,
  saslHandshakeRequest,
  saslHandshakeResponse,
} from '@odradek/protocol';
import { api, type Api } from '../cluster/api.ts';
import { AuthenticationFailed } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { SaslOptions } from './options.ts';
import type { SaslClient } from './sasl-client.ts';
import { ScramClient } from './scram-client.ts';
import { oauthToken, plainToken } from './tokens.ts';

const handshakeApi = /*@__PURE__*/ api(saslHandshakeRequest, saslHandshakeResponse);
const authenticateApi = /*@__PURE__*/ api(saslAuthenticateRequest, saslAuthenticateResponse);

/** Sends a request over the connection that is being authenticated. */
export type AskBroker = <In, Out>(api: Api<In, Out>, body: NoInfer<In>) => Promise<Out>;

/**
 * Resolves with the lifetime of the session in milliseconds, or 0 for no limit. If there is a limit, login.ts
 * re-authenticates before the session expires (KIP-368).
 */
export async function authenticate(
  host: ClientHost,
  sasl: SaslOptions,
  broker: string,
  ask: AskBroker,
): Promise<number> {
  const mechanism = sasl.mechanism.toUpperCase();
  const client = clientOf(host, sasl, broker);
  const { errorCode, mechanisms } = await ask(handshakeApi, { mechanism });
  if (errorCode !== ErrorCode.NONE) {
    const reason =
      errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM
        ? `${broker} does not offer ${mechanism}, but ${mechanisms.join(', ')}`
        : `${broker} does not use SASL on this port: leave out the option sasl`;
    throw new AuthenticationFailed(reason, { broker });
  }
  let token: Uint8Array | undefined = await client.first();
  let lifetimeMs = 0;
  while (token !== undefined) {
    const answer = await ask(authenticateApi, { authBytes: token });
    if (answer.errorCode !== ErrorCode.NONE)
      throw new AuthenticationFailed(
        `${broker} rejected the credentials: ${answer.errorMessage ?? `error ${answer.errorCode}`}`,
        { broker },
      );
    lifetimeMs = answer.sessionLifetimeMs;
    token = await client.next(answer.authBytes);
  }
  return lifetimeMs;
}

function clientOf(host: ClientHost, sasl: SaslOptions, broker: string): SaslClient {
  switch (sasl.mechanism) {
    case 'plain':
      return { first: () => plainToken(sasl), next: async () => undefined };
    case 'scram-sha-256':
      return new ScramClient(host, 'SHA-256', sasl, broker);
    case 'scram-sha-512':
      return new ScramClient(host, 'SHA-512', sasl, broker);
    case 'oauthbearer':
      return { first: async () => oauthToken(await sasl.token()), next: async () => undefined };
    default:
      throw new RangeError(
        `sasl.mechanism must be plain, scram-sha-256, scram-sha-512 or oauthbearer`,
      );
  }
}
