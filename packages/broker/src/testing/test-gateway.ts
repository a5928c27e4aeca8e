/** Starts a gateway in front of a test broker. Neither uses a network. */
import { silentLogger, type Clock, type CreateTokenVerifier } from '@odradek/ports';
import { ErrorCode, utf8Encode } from '@odradek/protocol';
import { Gateway } from '../gateway/gateway.ts';
import { LoginRefusedError, type Upstream } from '../gateway/upstream.ts';
import { connectTo, type TestClient } from './loopback.ts';
import { wire } from './security.ts';
import { seededRandom, type TestBroker } from './test-broker.ts';
import { settle } from './turns.ts';
import { PeerError } from '../membership/peer-requests.ts';

const LISTENER = 'SASL_PLAINTEXT';

export interface TestGateway {
  /** The token with which each request was sent to the broker. Undefined for the gateway's own requests. */
  readonly sentWith: readonly (string | undefined)[];
  connect(): TestClient;
  /** Closes all connections to the broker. */
  disconnect(): void;
  stop(): Promise<void>;
}

export interface TestGatewayOptions {
  readonly clock: Clock;
  readonly config: Readonly<Record<string, string>>;
  readonly createTokenVerifier: CreateTokenVerifier;
}

/** Logs in with a token. Resolves with whether the token was accepted. */
export const logIn = async (client: TestClient, token: string): Promise<boolean> => {
  await client.request(wire.saslHandshake, 1, { mechanism: 'OAUTHBEARER' });
  const authBytes = utf8Encode(`n,,\u0001auth=Bearer ${token}\u0001\u0001`);
  return (
    (await client.request(wire.saslAuthenticate, 2, { authBytes })).errorCode === ErrorCode.NONE
  );
};

/** The gateway itself uses the broker's listener without a login. Clients log in with tokens. */
export function startTestGateway(
  broker: TestBroker,
  { config, ...options }: TestGatewayOptions,
): TestGateway {
  const sentWith: (string | undefined)[] = [];
  const open: TestClient[] = [];
  const connect = async (token: string | undefined): Promise<TestClient> => {
    const client = broker.connect(token === undefined ? 'PLAINTEXT' : LISTENER);
    open.push(client);
    if (token !== undefined && !(await logIn(client, token)))
      throw new LoginRefusedError('refused');
    return client;
  };
  const upstreamOf = (login?: { readonly secret: string }): Upstream => {
    const connections = new Map<string, TestClient>();
    let isClosed = false;
    return {
      async ask(_, api, body, { connectionName }) {
        // As on a network, each request takes a turn of the event loop.
        await settle(1);
        if (isClosed) throw new PeerError('closed');
        if (connections.get(connectionName)?.isClosed !== false)
          connections.set(connectionName, await connect(login?.secret));
        sentWith.push(login?.secret);
        return connections
          .get(connectionName)!
          .request(api, api.version, body as never)
          .catch((cause: unknown) => Promise.reject(new PeerError('no response', { cause })));
      },
      onFetchConnectionLost() {},
      learnBrokers() {},
      closeConnections: (name) => connections.get(name)?.close(),
      close() {
        isClosed = true;
        for (const each of connections.values()) each.close();
      },
    };
  };
  const all = {
    listeners: `${LISTENER}://:1`,
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    ...config,
  };
  const gateway = new Gateway({
    ...options,
    entries: Object.entries(all).map(([key, value]) => ({ key, value, origin: 'test' })),
    upstream: upstreamOf(),
    connectAs: upstreamOf,
    random: seededRandom(2),
    logger: silentLogger,
  });
  gateway.open([{ name: LISTENER, host: 'gateway', port: 1 }]);
  const clients: TestClient[] = [];
  return {
    sentWith,
    connect() {
      clients.push(connectTo((connection) => gateway.accept(connection, LISTENER)));
      return clients.at(-1)!;
    },
    disconnect: () => open.splice(0).forEach((it) => it.close()),
    stop() {
      for (const client of clients) client.close();
      return gateway.stop();
    },
  };
}
