/**
 * Tests how a broker handles clients that send invalid requests or open too many connections. The broker must close the
 * connection of such a client, log the reason, and serve the other clients as before. This file also tests brokers that
 * cannot start.
 */
import { connect as connectTcp, type Socket } from 'node:net';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { metadataRequest, metadataResponse } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BrokerDidNotStart, BrokerProcess } from '../support/broker-process.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { residentBytesOf } from '../support/resident-memory.ts';

const REQUEST_BYTES_MAX = 1024 * 1024;
const IDLE_CONNECTIONS = 1_000;
const RESIDENT_MIB_PER_1000_CONNECTIONS = 64;

let folder: TemporaryFolder;
let broker: BrokerProcess;
beforeAll(async () => {
  folder = await temporaryFolder();
  broker = await BrokerProcess.start({
    dataDirectory: folder.path,
    config: { 'socket.request.max.bytes': String(REQUEST_BYTES_MAX), 'max.connections': '1500' },
  });
});
afterAll(async () => {
  await broker.kill();
  await folder[Symbol.asyncDispose]();
});

const api = { request: metadataRequest, response: metadataResponse };
const isServed = async (): Promise<boolean> => {
  const client = await WireClient.connect(broker.kafka);
  const { clusterId } = await client.request(api, 9, { topics: [] });
  client.connection.destroy();
  return clusterId !== null;
};

/** Sends the bytes and waits until the broker closes the connection. */
const sendUntilClosed = async (bytes: Uint8Array): Promise<void> => {
  const socket = connectTcp(broker.kafka.port, broker.kafka.host);
  socket.on('error', () => {});
  await once(socket, 'connect');
  socket.resume();
  socket.write(bytes);
  await once(socket, 'close');
};

const isLogged = (text: string): Promise<void> =>
  until(() => broker.log.some((it) => it.msg.includes(text)));

const header = (length: number, apiKey: number, version: number): Buffer => {
  const bytes = Buffer.alloc(14);
  bytes.writeInt32BE(length, 0);
  bytes.writeInt16BE(apiKey, 4);
  bytes.writeInt16BE(version, 6);
  bytes.writeInt32BE(1, 8);
  bytes.writeInt16BE(-1, 12);
  return bytes;
};

describe('the broker closes a connection and logs the reason after', () => {
  it.each([
    [
      'a request that exceeds socket.request.max.bytes',
      header(REQUEST_BYTES_MAX + 1, 3, 1),
      `${REQUEST_BYTES_MAX + 1} bytes`,
    ],
    ['an unknown API', header(10, 999, 0), 'API key 999'],
    ['an unknown version', header(10, 3, 99), 'version 99 of Metadata'],
    ['a negative length', Buffer.from([0xff, 0xff, 0xff, 0xff]), '-1 bytes'],
    [
      'an HTTP request',
      Buffer.from('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n'),
      'the peer announced a frame',
    ],
    ['a TLS handshake', Buffer.from('16030100c8010000c40303', 'hex'), 'connection closed'],
  ])('%s', async (_, bytes, reason) => {
    await sendUntilClosed(bytes);
    await isLogged(reason);
    expect(await isServed()).toBe(true);
  });
});

describe('a WebSocket connection', () => {
  const refusal = (path: string, origin?: string): Promise<number> =>
    new Promise((resolve) => {
      const url = broker.websocket.replace('/kafka', path);
      const socket = new WebSocket(url, origin === undefined ? {} : { origin });
      socket.on('unexpected-response', (_request, response) => {
        resolve(response.statusCode ?? 0);
        socket.terminate();
      });
      socket.on('open', () => {
        resolve(101);
        socket.terminate();
      });
      socket.on('error', () => {});
    });

  it('from a page of another origin is refused with a logged reason', async () => {
    expect(await refusal('/kafka', 'https://evil.example.com')).toBe(403);
    await isLogged('https://evil.example.com');
    expect(await refusal('/kafka', 'null')).toBe(403);
  });

  it('is refused at another path, and accepted without an Origin or from this machine', async () => {
    expect(await refusal('/other')).toBe(404);
    expect(await refusal('/kafka')).toBe(101);
    expect(await refusal('/kafka', 'http://localhost:5173')).toBe(101);
  });

  it('is closed when it sends text', async () => {
    const socket = new WebSocket(broker.websocket);
    await once(socket, 'open');
    socket.send('hello');
    const [code] = (await once(socket, 'close')) as [number];
    expect(code).toBe(1003);
  });
});

const residentMiB = (): number => residentBytesOf(broker.pid) / 2 ** 20;

/**
 * Opens connections in batches, and resolves when the broker has accepted all of them. One large burst would overflow
 * the listen backlog. The broker would then accept some connections seconds after the client has seen them open.
 */
async function openIdle(count: number): Promise<Socket[]> {
  const open: Socket[] = [];
  while (open.length < count) {
    const batch = Array.from({ length: Math.min(200, count - open.length) }, () =>
      connectTcp(broker.kafka.port, broker.kafka.host).on('error', () => {}),
    );
    await Promise.all(batch.map((socket) => once(socket, 'connect')));
    // The broker accepts connections in order, so an answer on a later connection shows that it has accepted the batch.
    expect(await isServed()).toBe(true);
    open.push(...batch);
  }
  return open;
}

describe('idle connections', () => {
  it('need little memory and do not delay others, and those above max.connections are closed', async () => {
    expect(await isServed()).toBe(true);
    const before = residentMiB();
    const open = await openIdle(IDLE_CONNECTIONS);
    const startedAt = performance.now();
    expect(await isServed()).toBe(true);
    expectWithin(
      'an answer while 1,000 connections are idle',
      performance.now() - startedAt,
      1_000,
    );
    expect(residentMiB() - before).toBeLessThan(RESIDENT_MIB_PER_1000_CONNECTIONS);
    open.push(...(await openIdle(400)));
    // The limit is 1,500, so 100 of these connections are too many.
    const more = Array.from({ length: 200 }, () =>
      connectTcp(broker.kafka.port, broker.kafka.host),
    );
    let closed = 0;
    for (const socket of more) {
      socket.on('error', () => {});
      socket.on('close', () => (closed += 1));
      socket.resume();
    }
    await until(() => closed >= 100);
    await isLogged('max.connections');
    for (const socket of [...open, ...more]) socket.destroy();
    // The client has closed these connections, but the broker may still count them for a moment.
    await until(() => isServed().catch(() => false));
  });
});

describe('a second broker', () => {
  it('on a data folder in use is refused with the process id of the first one', async () => {
    const second = BrokerProcess.start({
      dataDirectory: folder.path,
      config: { 'odradek.handover.timeout.ms': '0' },
    });
    await expect(second).rejects.toThrow(BrokerDidNotStart);
    await expect(second).rejects.toThrow(String(broker.pid));
  });

  it('on the data folder of another node is refused with the node id of the owner', async () => {
    await using other = await temporaryFolder();
    const first = await BrokerProcess.start({
      dataDirectory: other.path,
      flags: ['--node-id', '1'],
    });
    await first.kill('SIGTERM');
    await expect(
      BrokerProcess.start({ dataDirectory: other.path, flags: ['--node-id', '2'] }),
    ).rejects.toThrow('belongs to broker 1');
  });

  it('on a port in use is refused with advice', async () => {
    await using other = await temporaryFolder();
    await expect(
      BrokerProcess.start({ dataDirectory: other.path, port: broker.kafka.port }),
    ).rejects.toThrow('--port');
  });
});
