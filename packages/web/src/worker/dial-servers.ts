/**
 * Connects a broker in a browser tab to the other brokers of its cluster, which run on servers. The connections use
 * WebSocket.
 */
import type { BrokerOptions } from '@odradek/broker';
import type { Dial, Endpoint } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { createWebSocketDial, type WebSocketClass } from '@odradek/transport/websocket-client';
import type { Credentials, TokenSource } from '../credentials/token-source.ts';
import { createBrowserClock } from '../host.ts';

/** The path at which a server's HTTP listener accepts members of its cluster. */
const PEER_PATH = '/peer';
const HEALTH_PATH = '/healthz';
const HEALTH_TIMEOUT_MS = 5_000;

export interface ServersDial {
  readonly dial: Dial;
  /** Undefined if the servers need no token. */
  readonly newPeerToken: BrokerOptions['newPeerToken'];
  /** Whether any of the servers has accepted a connection. */
  readonly hasReached: boolean;
  /** Why the function `credentials` has returned no token. Undefined if it has returned one. */
  readonly tokenProblem: string | undefined;
}

/** Tokens are only sent over TLS. Without TLS the servers accept brokers that send no token. */
export function createServersDial(
  secure = origin.startsWith('https:'),
  credentials?: Credentials,
): ServersDial {
  const hasTokens = secure && credentials !== undefined;
  const dial = createWebSocketDial({
    WebSocket: WebSocket as WebSocketClass,
    clock: createBrowserClock(),
    path: PEER_PATH,
    secure,
  });
  let hasReached = false;
  let tokenProblem: string | undefined;
  const newToken = hasTokens ? tokensOf(credentials) : undefined;
  return {
    async dial(endpoint, signal) {
      try {
        const connection = await dial(endpoint, signal);
        hasReached = true;
        return connection;
      } catch (error) {
        if (secure && signal?.aborted !== true) await declineCertificate(endpoint);
        throw error;
      }
    },
    newPeerToken:
      newToken &&
      (async (refused) => {
        try {
          const token = await newToken(refused);
          tokenProblem = undefined;
          return token;
        } catch (error) {
          tokenProblem = messageOf(error);
          throw error;
        }
      }),
    get tokenProblem() {
      return tokenProblem;
    },
    get hasReached() {
      return hasReached;
    },
  };
}

/** The connections to all servers share a token, and replace it when one of the servers has refused it. */
function tokensOf(credentials: Credentials): NonNullable<BrokerOptions['newPeerToken']> {
  let source: Promise<TokenSource> | undefined;
  let last: string | undefined;
  const load = async (): Promise<TokenSource> => {
    const { TokenSource } = await import('../credentials/token-source.ts');
    return new TokenSource(createBrowserClock(), credentials);
  };
  return async (refused) => {
    const tokens = await (source ??= load().catch((error: unknown) => {
      // A page that is offline can load the code later.
      source = undefined;
      throw error;
    }));
    if (refused !== undefined && refused === last) {
      last = undefined;
      tokens.discard();
    }
    return (last = await tokens.token());
  };
}

/**
 * The servers ask for the certificates of brokers. Chromium cancels a WebSocket when a server asks for one, unless an
 * earlier request to this server was sent without a certificate. After this request the next attempt succeeds.
 */
async function declineCertificate({ host, port }: Endpoint): Promise<void> {
  const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
  const signal = AbortSignal.timeout(HEALTH_TIMEOUT_MS);
  // If the server cannot be reached, the next attempt reports that.
  await fetch(server + HEALTH_PATH, { mode: 'no-cors', credentials: 'omit', signal }).catch(
    () => {},
  );
}

/** No server has accepted a connection in time. A browser does not report the reason to the page. */
export class ClusterUnreachableError extends Error {
  override readonly name = 'ClusterUnreachableError';

  constructor(voters: string, afterMs: number, tokenProblem?: string) {
    super(
      tokenProblem ??
        `none of the servers ${voters} has accepted this page within ${afterMs / 1000} s: check that they are running, and that their odradek.peer.allowed.origins contains ${origin}`,
    );
  }
}
