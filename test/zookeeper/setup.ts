/**
 * Starts brokers that serve ZooKeeper's protocol, and connects test clients to these brokers. The brokers and the
 * clients are stopped when the test ends.
 */
import { createHash } from 'node:crypto';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { createNodeClock } from '@odradek/node';
import type { Dial } from '@odradek/ports';
import { dialTcp } from '@odradek/transport/tcp';
import { TestClient } from '@odradek/zookeeper/testing';
import { onTestFinished } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';

export type ClientOptions = Partial<Parameters<typeof TestClient.connect>[1]> & {
  /** "user:password" */
  readonly login?: string;
  readonly dial?: Dial;
};

/** The long timeout keeps sessions alive on a busy machine. */
export const ZOOKEEPER_CONFIG = {
  'zookeeper.port': '0',
  'zookeeper.min.session.timeout.ms': '100',
  'zookeeper.max.session.timeout.ms': '120000',
};

export const digestOf = (login: string): string =>
  `${login.split(':')[0]}:${createHash('sha1').update(login).digest('base64')}`;

export const aclOf = (login: string, permissions = 31) => [
  { permissions, scheme: 'digest', id: digestOf(login) },
];

export const forAnyone = (permissions: number) => [{ permissions, scheme: 'world', id: 'anyone' }];

export async function clientAt(
  port: number,
  { login, dial = dialTcp, ...options }: ClientOptions = {},
): Promise<TestClient> {
  const connection = await dial({ host: '127.0.0.1', port });
  const client = await TestClient.connect(connection, {
    clock: createNodeClock(),
    timeoutMs: 120_000,
    ...options,
  });
  onTestFinished(() => client.raw.disconnect());
  if (login !== undefined) await client.raw.logIn(login);
  return client;
}

export interface Server extends InProcessBroker {
  readonly port: number;
  client(options?: ClientOptions): Promise<TestClient>;
}

export async function startServer(
  config: Readonly<Record<string, string>> = {},
  dataDirectory?: string,
): Promise<Server> {
  const storage = dataDirectory === undefined ? { memory: true } : { dataDirectory };
  const broker = await startInProcess({ ...storage, config: { ...ZOOKEEPER_CONFIG, ...config } });
  onTestFinished(() => broker.dispose());
  const { port } = broker.addresses.zookeeper!;
  return { ...broker, port, client: (options) => clientAt(port, options) };
}

/** Sends bytes or a four-letter word, and returns everything that arrives until the server closes the connection. */
export const ask = (port: number, bytes: string | Uint8Array): Promise<string> => {
  const socket = connect(port, '127.0.0.1', () => socket.write(bytes));
  return text(socket).catch(() => '');
};
