/** Clients that try to read through an entrance. They never log in again, and never try a second connection. */
import { EventEmitter, once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createNodeClock } from '@odradek/node';
import type { Connection } from '@odradek/ports';
import * as wire from '@odradek/protocol';
import { TestClient } from '@odradek/zookeeper/testing';
import * as amqplib from 'amqplib';
import WebSocket, { createWebSocketStream, type ClientOptions } from 'ws';
import { fetchOf } from '../../gateway/requests.ts';
import { valuesIn } from '../../support/batches.ts';
import { api } from '../../support/wire-api.ts';
import { ConnectionGone, WireClient } from '../../support/wire-client.ts';

/** Without a token, the password is the same as the name. */
export interface Login {
  readonly user: string;
  readonly token?: string;
}

export interface Reader {
  /** Whether `next` waits for the next write. Otherwise it returns what the entrance shows now. */
  readonly waits?: true;
  /** Resolves with the text that the entrance shows, or with REFUSED. */
  next(): Promise<string>;
  close(): void;
}

export const REFUSED = 'refused';
/** What an entrance shows that has no records, but only lets a client in or not. */
export const ADMITTED = 'admitted';

const refusedReader: Reader = { next: async () => REFUSED, close() {} };
const WAIT_MS = 60_000;
const REFUSALS: readonly number[] = [
  wire.ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  wire.ErrorCode.SASL_AUTHENTICATION_FAILED,
];

const saslOf = ({ user, token }: Login): { mechanism: string; bytes: Buffer } =>
  token === undefined
    ? { mechanism: 'PLAIN', bytes: Buffer.from(`\0${user}\0${user}`) }
    : { mechanism: 'OAUTHBEARER', bytes: Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`) };

/** Whether the login succeeded is left to the next request to show. */
export async function logIn(client: WireClient, login: Login): Promise<WireClient> {
  const { mechanism, bytes } = saslOf(login);
  const handshake = { request: wire.saslHandshakeRequest, response: wire.saslHandshakeResponse };
  const exchange = {
    request: wire.saslAuthenticateRequest,
    response: wire.saslAuthenticateResponse,
  };
  await client
    .request(handshake, 1, { mechanism })
    .then(() => client.request(exchange, 2, { authBytes: bytes }))
    .catch(unlessGone);
  return client;
}

function unlessGone(error: unknown): undefined {
  if (error instanceof ConnectionGone) return undefined;
  throw error;
}

export async function kafkaReader(
  connection: Connection | undefined,
  login: Login | undefined,
  name: string,
): Promise<Reader> {
  if (connection === undefined) return refusedReader;
  const client = new WireClient(connection);
  if (login !== undefined) await logIn(client, login);
  let offset = 0;
  const next = async (): Promise<string> => {
    const answer = await client
      .request(api.fetch, 12, fetchOf({ name }, offset, WAIT_MS))
      .catch(unlessGone);
    const partition = answer?.responses[0]?.partitions[0];
    if (answer === undefined || REFUSALS.includes(partition?.errorCode ?? answer.errorCode))
      return REFUSED;
    const values = valuesIn(partition?.records ?? new Uint8Array(0));
    offset += values.length;
    return values.length > 0 ? values.join() : next();
  };
  return { waits: true, next, close: () => client.close() };
}

export async function amqpReader(
  port: number,
  login: Login | undefined,
  queue: string,
): Promise<Reader> {
  const { mechanism, bytes } = saslOf(login ?? { user: 'guest' });
  const credentials = { mechanism, response: () => bytes };
  const connection = await amqplib
    .connect(`amqp://127.0.0.1:${port}`, { credentials })
    .catch((error: Error) => {
      if (/ACCESS.REFUSED|SASL mechanism/.test(error.message)) return undefined;
      throw error;
    });
  if (connection === undefined) return refusedReader;
  const inbox = new Inbox();
  connection.on('error', () => {}).on('close', () => inbox.add(REFUSED));
  await connection
    .createChannel()
    .then((channel) =>
      channel
        .on('error', () => inbox.add(REFUSED))
        .consume(queue, (message) => inbox.add(message?.content.toString() ?? REFUSED), {
          noAck: true,
        }),
    )
    .catch(() => inbox.add(REFUSED));
  return {
    waits: true,
    next: () => inbox.take(),
    close: () => void connection.close().catch(() => {}),
  };
}

/** Returns a TCP port that leads to the WebSocket for one connection, because amqplib has no WebSockets. */
export async function portToWebSocket(url: string): Promise<number> {
  const server = createServer((socket) => {
    server.close();
    const stream = createWebSocketStream(new WebSocket(url, 'amqp'));
    for (const end of [socket, stream]) end.on('error', () => socket.destroy());
    socket.pipe(stream).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

export async function zooKeeperReader(connection: Connection, path: string): Promise<Reader> {
  const client = await TestClient.connect(connection, {
    clock: createNodeClock(),
    timeoutMs: 40_000,
  });
  return {
    async next() {
      const { code, value } = await client.get(path);
      return code === 'noAuth' ? REFUSED : (value ?? code);
    },
    close: () => client.raw.disconnect(),
  };
}

export const httpReader = (url: string, login: Login | undefined): Reader => ({
  async next() {
    const basic = login && `Basic ${btoa(`${login.user}:${login.user}`)}`;
    const authorization = login?.token === undefined ? basic : `Bearer ${login.token}`;
    const response = await fetch(url, { headers: { ...(authorization && { authorization }) } });
    const body = await response.text();
    if (response.status === 401 || response.status === 403) return REFUSED;
    return response.ok ? ADMITTED : body;
  },
  close() {},
});

const [HELLO, PING, PONG] = [0, 5, 6];
let nodeId = 100;

/** Joins as the broker of a page does, and then asks with a ping whether it is still a member. */
export async function peerReader(
  url: string,
  options: ClientOptions,
  token: string | undefined,
): Promise<Reader> {
  const socket = new WebSocket(url, options);
  const inbox = new Inbox();
  const send = (kind: number, text = ''): void => {
    const frame = Buffer.from(`....${String.fromCharCode(kind)}${text}`);
    frame.writeInt32BE(frame.length - 4);
    socket.send(frame, () => {});
  };
  const frames = new wire.FrameReader({
    frameBytesMax: 1 << 20,
    onFrame: ([kind]) => void ((kind === HELLO || kind === PONG) && inbox.add(ADMITTED)),
  });
  socket
    .on('message', (bytes: Buffer) => frames.push(bytes, false))
    .on('close', () => inbox.add(REFUSED));
  await once(socket, 'open');
  const hello = {
    nodeId: nodeId++,
    clusterId: null,
    incarnation: 'a'.repeat(32),
    version: 2,
    token,
  };
  send(HELLO, JSON.stringify(hello));
  if ((await inbox.take()) === REFUSED) return refusedReader;
  return {
    next() {
      send(PING);
      return inbox.take();
    },
    close: () => socket.terminate(),
  };
}

class Inbox {
  readonly #texts: string[] = [];
  readonly #events = new EventEmitter();

  add(text: string): void {
    this.#texts.push(text);
    this.#events.emit('added');
  }

  /** A refusal is final. */
  async take(): Promise<string> {
    if (this.#texts.length === 0) await once(this.#events, 'added');
    return this.#texts[0] === REFUSED ? REFUSED : this.#texts.shift()!;
  }
}
