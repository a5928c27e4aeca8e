/**
 * Tests the client side and the server side of WebSocket connections. The client side is tested with two WebSocket
 * implementations: the one from the `ws` package, and one that is limited to the standard browser API.
 */
import { randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { HEADROOM_BYTES, TransportError, type Clock, type Connection } from '@odradek/ports';
import {
  connectionContract,
  type ConnectedPair,
  type ConnectionContractSetup,
} from '@odradek/ports/testing';
import {
  createWebSocketAcceptor,
  createWebSocketDial,
  dialWebSocket,
  loadNodeWebSocket,
  type WebSocketAcceptor,
  type WebSocketAcceptorOptions,
  type WebSocketClass,
} from './index.ts';
import { messageBytesMax } from './messages.ts';

const realClock: Clock = {
  wallTimeMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimeout: (callback, delayMs) => setTimeout(callback, delayMs),
  clearTimeout: (handle) => clearTimeout(handle as NodeJS.Timeout),
};

/** A class with only the standard interface, as in a browser. */
async function loadPlainWebSocket(): Promise<WebSocketClass> {
  const NodeWebSocket = await loadNodeWebSocket();
  return class {
    readonly #inner;
    constructor(url: string, protocols?: string[]) {
      this.#inner = new NodeWebSocket(url, protocols);
    }
    get binaryType() {
      return this.#inner.binaryType;
    }
    set binaryType(type) {
      this.#inner.binaryType = type;
    }
    get bufferedAmount() {
      return this.#inner.bufferedAmount;
    }
    send(data: Uint8Array<ArrayBuffer>) {
      this.#inner.send(data);
    }
    close(code?: number, reason?: string) {
      this.#inner.close(code, reason);
    }
    addEventListener(type: never, listener: never) {
      this.#inner.addEventListener(type, listener);
    }
  } as WebSocketClass;
}

interface Served {
  readonly port: number;
  readonly acceptor: WebSocketAcceptor;
  readonly accepted: Connection[];
  readonly rejected: string[];
  close(): Promise<void>;
}

async function serve(options: Partial<WebSocketAcceptorOptions> = {}): Promise<Served> {
  const accepted: Connection[] = [];
  const rejected: string[] = [];
  const acceptor = createWebSocketAcceptor({
    path: '/kafka',
    allowedOrigins: ['https://app.example.com'],
    boundHost: '127.0.0.1',
    maxPayloadBytes: 32 * 1024 * 1024,
    clock: realClock,
    onConnection: (connection) => accepted.push(connection),
    onRejected: (_, reason) => rejected.push(reason),
    ...options,
  });
  const server: Server = createServer().on('upgrade', (request, socket, head) =>
    acceptor.handleUpgrade(request, socket as Socket, head),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    acceptor,
    accepted,
    rejected,
    async close() {
      for (const connection of accepted) connection.destroy();
      server.close();
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
}

for (const { name, load, limits } of [
  { name: 'WebSocket', load: loadNodeWebSocket, limits: {} },
  {
    name: 'WebSocket with only the standard interface',
    load: loadPlainWebSocket,
    limits: { cannotHoldBack: ['near'], cannotDrop: ['near'] } as const,
  },
]) {
  const setup = async (): Promise<ConnectionContractSetup> => {
    const waiting: ((connection: Connection) => void)[] = [];
    const opened: Connection[] = [];
    const served = await serve({ onConnection: (connection) => waiting.shift()!(connection) });
    const dial = createWebSocketDial({ WebSocket: await load(), clock: realClock });
    return {
      async connect(): Promise<ConnectedPair> {
        const far = new Promise<Connection>((resolve) => waiting.push(resolve));
        const pair = { near: await dial({ host: '127.0.0.1', port: served.port }), far: await far };
        opened.push(pair.near, pair.far);
        return pair;
      },
      async dispose() {
        for (const connection of opened) connection.destroy();
        await served.close();
      },
    };
  };
  connectionContract(name, setup, limits);
}

describe('a WebSocket acceptor', () => {
  const cleanup: (() => unknown)[] = [];
  afterEach(async () => {
    for (const undo of cleanup.splice(0).reverse()) await undo();
  });

  async function start(options: Partial<WebSocketAcceptorOptions> = {}): Promise<Served> {
    const served = await serve(options);
    cleanup.push(() => served.close());
    return served;
  }

  function client(
    { port }: Served,
    options: { path?: string; headers?: Record<string, string>; protocols?: string[] } = {},
  ): WebSocket {
    const webSocket = new WebSocket(
      `ws://127.0.0.1:${port}${options.path ?? '/kafka'}`,
      options.protocols ?? [],
      { headers: options.headers ?? {} },
    );
    webSocket.on('error', () => {});
    cleanup.push(() => webSocket.terminate());
    return webSocket;
  }

  async function opened(
    served: Served,
    webSocket: WebSocket,
  ): Promise<{ received: () => string; closed: Promise<Error | undefined> }> {
    await once(webSocket, 'open');
    const connection = served.accepted.at(-1)!;
    let received = '';
    const closed = new Promise<Error | undefined>((resolve) =>
      connection.start({
        onBytes: (chunk) => (received += Buffer.from(chunk).toString('latin1')),
        onDrain() {},
        onClose: resolve,
      }),
    );
    return { received: () => received, closed };
  }

  it('sends borrowed bytes in order, also while the socket is full', async () => {
    const served = await start({ heartbeatIntervalMs: Infinity, showsProgress: true });
    const webSocket = client(served);
    await opened(served, webSocket);
    const connection = served.accepted[0]!;
    const received: Buffer[] = [];
    webSocket.on('message', (message: Buffer) => received.push(message)).pause();
    const sent: Buffer[] = [];
    const memory = new Uint8Array(HEADROOM_BYTES + 100_000);
    const sizes = [1, 125, 126, 300, 32 * 1024, 100_000];
    for (let mayGoOn = true; mayGoOn;) {
      const bytes = randomBytes(sizes[sent.length % sizes.length]!);
      sent.push(bytes);
      memory.set(bytes, HEADROOM_BYTES);
      mayGoOn =
        sent.length === 8
          ? connection.send([bytes])
          : connection.sendBorrowed!(memory, HEADROOM_BYTES + bytes.length);
      memory.fill(0);
      await setImmediate();
    }
    webSocket.resume();
    connection.close();
    await once(webSocket, 'close');
    expect(Buffer.concat(received).equals(Buffer.concat(sent))).toBe(true);
  });

  it('delays handshakes until `pace` lets them proceed or refuses them', async () => {
    const waiting: ((refusal?: string) => void)[] = [];
    const served = await start({ pace: (_, proceed) => waiting.push(proceed) });
    const first = client(served);
    while (waiting.length < 1) await setImmediate();
    const second = client(served);
    while (waiting.length < 2) await setImmediate();
    expect(served.accepted).toEqual([]);
    waiting[0]!();
    await once(first, 'open');
    waiting[1]!('too many');
    expect(await statusOf(second)).toEqual({ status: 503, body: 'too many\n' });
  });

  async function statusOf(webSocket: WebSocket): Promise<{ status: number; body: string }> {
    const [, response] = (await once(webSocket, 'unexpected-response')) as [
      unknown,
      AsyncIterable<Buffer> & { statusCode: number },
    ];
    let body = '';
    for await (const chunk of response) body += chunk.toString();
    return { status: response.statusCode, body };
  }

  it.each([
    [
      'a page whose origin is not allowed',
      { headers: { origin: 'https://evil.example.com' } },
      403,
      'the Origin "https://evil.example.com" is not one of the allowed origins',
    ],
    ['a sandboxed page', { headers: { origin: 'null' } }, 403, 'the Origin "null" is not valid'],
    [
      'a page that uses DNS rebinding',
      { headers: { origin: 'http://evil.example.com', host: 'evil.example.com' } },
      403,
      'the Host "evil.example.com" is not localhost, an IP address or an advertised name: add it to odradek.http.allowed.hosts',
    ],
    [
      'a request for another path',
      { path: '/elsewhere' },
      404,
      `there is no WebSocket at this path; Kafka's protocol is at /kafka`,
    ],
  ])(
    'rejects %s, and reports the reason to the client and the log',
    async (_, options, status, reason) => {
      const served = await start();
      expect(await statusOf(client(served, options))).toEqual({ status, body: `${reason}\n` });
      expect(served.rejected).toEqual([reason]);
      expect(served.accepted).toEqual([]);
    },
  );

  it('accepts an allowed page, a program without an Origin, and its own page', async () => {
    const served = await start();
    for (const headers of [
      { origin: 'https://app.example.com' },
      {},
      { origin: `http://127.0.0.1:${served.port}` },
    ]) {
      await once(client(served, { headers: headers as Record<string, string> }), 'open');
    }
    expect(served.accepted).toHaveLength(3);
    expect(served.rejected).toEqual([]);
  });

  it('accepts the subprotocol `kafka` if a client requests it', async () => {
    const served = await start();
    const webSocket = client(served, { protocols: ['mqtt', 'kafka'] });
    await once(webSocket, 'open');
    expect(webSocket.protocol).toBe('kafka');
  });

  it('does not use deflate, even if a client offers it', async () => {
    const served = await start();
    const webSocket = new WebSocket(`ws://127.0.0.1:${served.port}/kafka`, {
      perMessageDeflate: true,
    });
    cleanup.push(() => webSocket.terminate());
    await once(webSocket, 'open');
    expect(webSocket.extensions).toBe('');
  });

  it('accepts messages of one byte, fragments of one byte, and many Kafka frames in one message', async () => {
    const served = await start();
    const webSocket = client(served);
    const { received } = await opened(served, webSocket);
    const text = 'message boundaries have no meaning. '.repeat(30);
    for (const byte of Buffer.from(text)) webSocket.send(Buffer.of(byte));
    for (const byte of Buffer.from(text)) webSocket.send(Buffer.of(byte), { fin: false });
    webSocket.send(Buffer.alloc(0), { fin: true });
    webSocket.send(Buffer.from(text + text));
    await expect.poll(() => received().length).toBe(text.length * 4);
    expect(received()).toBe(text.repeat(4));
  });

  it('closes the connection with code 1003 after a text message', async () => {
    const served = await start();
    const webSocket = client(served);
    const { closed } = await opened(served, webSocket);
    webSocket.send('hello');
    const [code] = await once(webSocket, 'close');
    expect(code).toBe(1003);
    expect((await closed)!.message).toMatch(/sent a text message/);
  });

  it('closes the connection with code 1009 after a message over the limit', async () => {
    const served = await start({ maxPayloadBytes: 1_000 });
    const webSocket = client(served);
    const { closed, received } = await opened(served, webSocket);
    webSocket.send(Buffer.alloc(1_000));
    webSocket.send(Buffer.alloc(1_001));
    const [code] = await once(webSocket, 'close');
    expect(code).toBe(1009);
    expect(await closed).toBeInstanceOf(TransportError);
    expect(received().length).toBe(1_000);
  });

  it.each([0, -1, 2 ** 31, Number.NaN])(
    'rejects the invalid payload limit %d',
    (maxPayloadBytes) => {
      expect(() =>
        createWebSocketAcceptor({
          path: '/',
          allowedOrigins: [],
          boundHost: '',
          maxPayloadBytes,
          clock: realClock,
          onConnection() {},
        }),
      ).toThrow(RangeError);
    },
  );

  it('rejects a message of too many fragments', async () => {
    const served = await start();
    const webSocket = client(served);
    const { closed } = await opened(served, webSocket);
    for (let i = 0; i < 17_000; i++) webSocket.send(Buffer.of(1), { fin: false });
    const [code] = await once(webSocket, 'close');
    expect(code).toBe(1008);
    expect((await closed)!.message).toMatch(/Too many message fragments/);
  });

  it('rejects connections over the limit', async () => {
    const served = await start({ maxConnections: 1 });
    await once(client(served), 'open');
    expect(await statusOf(client(served))).toMatchObject({
      status: 503,
      body: '1 connections are open, which is the limit\n',
    });
  });

  it('rejects new connections after `close`, and keeps the open ones', async () => {
    const served = await start();
    const webSocket = client(served);
    const { received } = await opened(served, webSocket);
    served.acceptor.close();
    expect(await statusOf(client(served))).toMatchObject({ status: 503 });
    webSocket.send(Buffer.from('still here'));
    await expect.poll(received).toBe('still here');
  });

  it.each([
    [
      'no key',
      'GET /kafka HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\r\n',
    ],
    [
      'an old version',
      'GET /kafka HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 1\r\n\r\n',
    ],
    [
      'another upgrade',
      'GET /kafka HTTP/1.1\r\nHost: localhost\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n',
    ],
  ])('responds with 400 to a handshake with %s, and logs it', async (_, request) => {
    const served = await start();
    const socket = connect(served.port, '127.0.0.1');
    socket.write(request);
    let answer = '';
    for await (const chunk of socket) answer += String(chunk);
    expect(answer).toMatch(/^HTTP\/1\.1 400 /);
    expect(served.rejected).toHaveLength(1);
  });

  it('reports a client that disconnects without closing the WebSocket', async () => {
    const served = await start();
    const webSocket = client(served);
    const { closed } = await opened(served, webSocket);
    webSocket.terminate();
    expect((await closed)!.message).toMatch(/disconnected without closing/);
  });

  it('closes the connection of a client that does not answer pings, and keeps the others', async () => {
    let checkHeartbeat = (): void => {};
    const clock: Clock = {
      ...realClock,
      setTimeout(callback, delayMs) {
        if (delayMs !== 777) return setTimeout(callback, delayMs);
        checkHeartbeat = callback;
        return 0;
      },
      clearTimeout(handle) {
        if (handle !== 0) clearTimeout(handle as NodeJS.Timeout);
      },
    };
    const served = await start({ clock, heartbeatIntervalMs: 777 });
    const responsive = client(served);
    const there = await opened(served, responsive);
    const silent = client(served);
    const gone = await opened(served, silent);
    silent.pause();
    let isGone = false;
    void gone.closed.then(() => (isGone = true));
    for (let i = 0; i < 4 && !isGone; i++) {
      const pinged = once(responsive, 'ping');
      checkHeartbeat();
      await pinged;
      // The pong is already on its way. This message arrives after it on the same connection.
      const before = there.received().length;
      responsive.send(Buffer.of(65));
      await expect.poll(() => there.received().length).toBe(before + 1);
    }
    expect((await gone.closed)!.message).toMatch(/does not respond any more/);
    expect(served.acceptor.connectionCount).toBe(1);
    expect(responsive.readyState).toBe(WebSocket.OPEN);
  });

  it('sends the ping of an interval with its first data, and then no other', async () => {
    let checkHeartbeat = (): void => {};
    const clock: Clock = {
      ...realClock,
      setTimeout: (callback, delayMs) =>
        delayMs === 777 ? ((checkHeartbeat = callback), 0) : setTimeout(callback, delayMs),
    };
    const served = await start({ clock, heartbeatIntervalMs: 777 });
    const webSocket = client(served);
    const events: string[] = [];
    webSocket.on('message', (data: Buffer) => events.push(String(data)));
    webSocket.on('ping', () => events.push('ping'));
    const there = await opened(served, webSocket);
    const send = (text: string): boolean => served.accepted[0]!.send([Buffer.from(text)]);
    checkHeartbeat();
    send('a');
    send('b');
    webSocket.send(Buffer.of(65));
    await expect.poll(() => there.received().length).toBe(1);
    checkHeartbeat();
    send('c');
    await expect.poll(() => events).toEqual(['ping', 'a', 'ping', 'b', 'c', 'ping']);
  });

  it('sends one message for each `send`, and several if the data is larger than a message', async () => {
    const served = await start();
    const webSocket = client(served);
    const sizes: number[] = [];
    webSocket.on('message', (data: Buffer) => sizes.push(data.length));
    await opened(served, webSocket);
    const connection = served.accepted[0]!;
    connection.send([Buffer.alloc(4), Buffer.alloc(60_000), Buffer.alloc(1)]);
    connection.send([Buffer.alloc(4), Buffer.alloc(2 * messageBytesMax)]);
    await expect.poll(() => sizes).toEqual([60_005, messageBytesMax, messageBytesMax, 4]);
  });

  it('shows the progress of a download by small messages, and learns of it by pongs', async () => {
    const served = await start({ showsProgress: true });
    const webSocket = client(served);
    const events: (number | 'ping')[] = [];
    webSocket.on('message', (data: Buffer) => events.push(data.length));
    webSocket.on('ping', () => events.push('ping'));
    await opened(served, webSocket);
    served.accepted[0]!.send([Buffer.alloc(140_000)]);
    await expect
      .poll(() => events)
      .toEqual([32_768, 32_768, 'ping', 32_768, 32_768, 'ping', 8_928]);
  });

  it('sends no pings for a protocol with a heartbeat of its own', async () => {
    const delays: number[] = [];
    const clock: Clock = {
      ...realClock,
      setTimeout: (callback, delayMs) => (delays.push(delayMs), setTimeout(callback, delayMs)),
    };
    const served = await start({ showsProgress: true, heartbeatIntervalMs: Infinity, clock });
    const webSocket = client(served);
    const events: (number | 'ping')[] = [];
    webSocket.on('message', (data: Buffer) => events.push(data.length));
    webSocket.on('ping', () => events.push('ping'));
    await opened(served, webSocket);
    served.accepted[0]!.send([Buffer.alloc(70_000)]);
    await expect.poll(() => events.length).toBeGreaterThan(2);
    expect([events, delays]).toEqual([[32_768, 32_768, 4_464], []]);
  });

  it('answers pings, but not those of a client that reads nothing', async () => {
    const served = await start();
    const webSocket = client(served);
    const there = await opened(served, webSocket);
    const pongs: string[] = [];
    webSocket.on('pong', (data) => pongs.push(String(data)));
    webSocket.pause();
    served.accepted[0]!.send([Buffer.alloc(64 * 1024 * 1024)]);
    webSocket.ping('while full');
    webSocket.send(Buffer.of(65));
    await expect.poll(() => there.received().length).toBe(1);
    webSocket.resume();
    await expect.poll(() => served.accepted[0]!.bufferedBytes).toBe(0);
    webSocket.ping('afterwards');
    await expect.poll(() => pongs.at(-1)).toBe('afterwards');
    expect(pongs).toEqual(['afterwards']);
  });

  it('shows the progress of a slow upload by empty messages', async () => {
    let nowMs = 0;
    const clock: Clock = { ...realClock, monotonicMs: () => (nowMs += 1_000) };
    const served = await start({ showsProgress: true, clock });
    const webSocket = client(served);
    const sizes: number[] = [];
    webSocket.on('message', (data: Buffer) => sizes.push(data.length));
    await opened(served, webSocket);
    await expect
      .poll(() => {
        webSocket.send(Buffer.alloc(4_000), { fin: false });
        return sizes;
      })
      .toContain(0);
  });

  it('needs little memory for a thousand idle connections', async () => {
    const served = await start();
    const clients: Socket[] = [];
    cleanup.push(() => clients.forEach((socket) => socket.destroy()));
    const handshake = `GET /kafka HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n`;
    const before = process.memoryUsage();
    for (let i = 0; i < 1_000; i++) {
      const socket = connect(served.port, '127.0.0.1');
      socket.on('error', () => {});
      socket.resume();
      socket.write(handshake);
      clients.push(socket);
    }
    await expect.poll(() => served.accepted.length, { interval: 5 }).toBe(1_000);
    let closed = 0;
    for (const connection of served.accepted)
      connection.start({ onBytes() {}, onDrain() {}, onClose: () => closed++ });
    const after = process.memoryUsage();
    expect(
      (after.heapUsed + after.external - before.heapUsed - before.external) / 1_000,
    ).toBeLessThan(100 * 1024);
    for (const socket of clients) socket.destroy();
    await expect.poll(() => closed, { interval: 5 }).toBe(1_000);
    expect(served.acceptor.connectionCount).toBe(0);
  });

  it('unmasks frames with the native code of bufferutil on platforms for which it is prebuilt', () => {
    const require = createRequire(createRequire(import.meta.url).resolve('ws'));
    const { unmask } = require('bufferutil') as { unmask: () => void };
    const isPrebuilt = [
      'linux-x64',
      'darwin-x64',
      'darwin-arm64',
      'win32-x64',
      'win32-ia32',
    ].includes(`${process.platform}-${process.arch}`);
    expect(String(unmask).includes('[native code]')).toBe(isPrebuilt);
  });
});

it('each end of a WebSocket waits at most `closeGraceMs` for the other end to close', async () => {
  const delaysMs: number[] = [];
  const clock: Clock = {
    ...realClock,
    setTimeout(callback, delayMs) {
      delaysMs.push(delayMs);
      return realClock.setTimeout(callback, delayMs);
    },
  };
  const served = await serve({ clock, closeGraceMs: 1_234 });
  const WebSocketClass = await loadNodeWebSocket();
  const dial = createWebSocketDial({ WebSocket: WebSocketClass, clock, closeGraceMs: 2_345 });
  const connection = await dial({ host: '127.0.0.1', port: served.port });
  await expect.poll(() => served.accepted.length).toBe(1);
  served.accepted[0]!.close();
  connection.close();
  expect(delaysMs).toEqual(expect.arrayContaining([1_234, 2_345]));
  await served.close();
});

describe('a WebSocket dial', () => {
  it('reports why it has failed', async () => {
    const WebSocket = await loadNodeWebSocket();
    const served = await serve();
    const options = { WebSocket, clock: realClock };
    await expect(dialWebSocket(`ws://127.0.0.1:${served.port}/wrong`, options)).rejects.toThrow(
      /Unexpected server response: 404/,
    );
    await served.close();
    await expect(dialWebSocket(`ws://127.0.0.1:${served.port}/kafka`, options)).rejects.toThrow(
      TransportError,
    );
    await expect(dialWebSocket('not a url', options)).rejects.toThrow(TransportError);
  });

  it('can be aborted before and while it connects', async () => {
    const WebSocket = await loadNodeWebSocket();
    const served = await serve();
    const url = `ws://127.0.0.1:${served.port}/kafka`;
    await expect(
      dialWebSocket(url, { WebSocket, clock: realClock }, AbortSignal.abort('no')),
    ).rejects.toMatchObject({ cause: 'no' });
    const controller = new AbortController();
    const dialled = dialWebSocket(url, { WebSocket, clock: realClock }, controller.signal);
    controller.abort();
    await expect(dialled).rejects.toThrow('was aborted');
    await served.close();
  });

  it('closes the connection if a server sends too much during a pause and the class has no `pause`', async () => {
    const WebSocket = await loadPlainWebSocket();
    const served = await serve();
    const near = await dialWebSocket(`ws://127.0.0.1:${served.port}/kafka`, {
      WebSocket,
      clock: realClock,
      heldBytesMax: 100_000,
    });
    const closed = new Promise<Error | undefined>((resolve) =>
      near.start({ onBytes() {}, onDrain() {}, onClose: resolve }),
    );
    near.pause();
    await expect.poll(() => served.accepted.length).toBe(1);
    const far = served.accepted[0]!;
    far.start({ onBytes() {}, onDrain() {}, onClose() {} });
    for (let i = 0; i < 11; i++) far.send([new Uint8Array(10_000)]);
    expect((await closed)!.message).toMatch(/more than 100000 bytes while paused/);
    await served.close();
  });

  it('closes the connection after a text message', async () => {
    const { WebSocketServer } = await import('ws');
    const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
    await once(server, 'listening');
    server.on('connection', (webSocket) => webSocket.send('hello'));
    const near = await dialWebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/`, {
      WebSocket: await loadNodeWebSocket(),
      clock: realClock,
    });
    const cause = await new Promise<Error | undefined>((resolve) =>
      near.start({ onBytes() {}, onDrain() {}, onClose: resolve }),
    );
    expect(cause!.message).toMatch(/sent a text message/);
    server.close();
  });
});

it('knows the address of a client that has reset its connection', async () => {
  const served = await serve();
  const client = new WebSocket(`ws://127.0.0.1:${served.port}/kafka`, 'kafka');
  const upgraded = once(client, 'upgrade');
  await once(client, 'open');
  const socket: Socket = (await upgraded)[0].socket;
  const address = `127.0.0.1:${socket.localPort}`;
  const connection = served.accepted[0]!;
  await new Promise((onClose) => {
    connection.start({ onBytes() {}, onDrain() {}, onClose });
    socket.resetAndDestroy();
  });
  await served.close();
  expect(connection.remoteAddress).toBe(address);
});
