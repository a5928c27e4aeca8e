/** Joins the page's end and the server's end through a network that the tests control. */
import { setImmediate as turn } from 'node:timers/promises';
import { topic } from '@odradek/client';
import { TransportError, silentLogger, type Connection } from '@odradek/ports';
import { ManualClock, seededRandom, connectionContract } from '@odradek/ports/testing';
import { defineApp } from '@odradek/rooms/app';
import type { Identify, RoomServer } from '@odradek/rooms/server';
import { HEAD_START_MS, dialWithFallback, type FallbackOptions } from '@odradek/transport/fallback';
import { POSITION_HEADER, SECRET_HEADER } from '@odradek/transport/http';
import { describe, expect, it } from 'vitest';
import type { HttpHandlerOptions } from '../api.ts';
import { createHttpHandler } from '../handler.ts';
import { STRANGER_BYTES_MAX, STRANGER_PATIENCE_MS } from './http-pages.ts';
import { ABANDONED_MS, CUT_OFF_MS, HOLD_MS } from './page-link.ts';

type Fetch = NonNullable<FallbackOptions['fetch']>;

const app = defineApp({
  topics: [topic('texts')],
  authenticate: ({ headers }) => (headers.has('cookie') ? { id: headers.get('cookie')! } : null),
  rooms: { ':name': { read: () => true } },
});

function setUp(options: Partial<HttpHandlerOptions> = {}, seed = 1) {
  const [clock, random] = [new ManualClock(), seededRandom(seed)];
  const accepted: { link: Connection; identify: Identify }[] = [];
  const accept: RoomServer['accept'] = (link, identify) => void accepted.push({ link, identify });
  const handler = createHttpHandler(
    {
      server: { app, serving: Promise.resolve(), accept } as RoomServer,
      ...{ path: '/bus', verify: undefined, allowedHosts: [], bufferBytes: 2 ** 26 },
      ...{ clock, random, logger: silentLogger, ...options },
    },
    { serve: refuse },
  );
  const direct: Fetch = (url, init) => handler.fetch(new Request(url, init));
  const dial = (more: Partial<FallbackOptions> = {}): Promise<Connection> =>
    dialWithFallback('ws://localhost/bus', {
      ...{ clock, random, transport: 'http', fetch: direct, headers: { cookie: 'ann' } },
      dialWebSocket: refuse,
      ...more,
    });
  return {
    ...{ clock, random, handler, accepted, direct, dial },
    async connect(fetch = direct) {
      const near = await dial({ fetch });
      const { link, identify } = accepted.at(-1)!;
      await identify(undefined, '', link);
      return { near, far: link };
    },
    post: (action: string, secret = '', position = 0, init: RequestInit = {}) =>
      direct(`http://localhost/bus/pages/${action}`, {
        method: 'POST',
        headers: { [SECRET_HEADER]: secret, [POSITION_HEADER]: String(position) },
        ...init,
      }),
    /** Lets time pass until the fact holds. */
    async until(isDone: () => boolean, stepMs = 0): Promise<void> {
      for (await turn(); !isDone(); await turn()) clock.advance(stepMs);
    },
  };
}

const refuse = (): Promise<never> => Promise.reject(new TransportError('no WebSocket'));

function watch(connection: Connection) {
  const seen = {
    chunks: [] as Uint8Array[],
    bytes: 0,
    drains: 0,
    end: undefined as string | undefined,
  };
  connection.start({
    onBytes: (chunk) => (seen.bytes += seen.chunks[seen.chunks.push(chunk.slice()) - 1]!.length),
    onDrain: () => seen.drains++,
    onClose: (cause) => (seen.end = cause?.message ?? 'closed'),
  });
  return seen;
}

connectionContract('HTTP', async () => {
  const { connect, handler } = setUp();
  return { connect: () => connect(), dispose: async () => handler.close() };
});

it.each([1, 2, 3])('loses and repeats no byte when requests fail (seed %i)', async (seed) => {
  const { connect, direct, random, until, handler, clock } = setUp({}, seed);
  const faults = new Set<string>();
  const inRow = new Map<string, number>();
  const delayed: (() => unknown)[] = [];
  const faulty: Fetch = async (url, init) => {
    const failures = inRow.get(url) ?? 0;
    const fault = url.endsWith('open') || failures === 3 ? 'none' : FAULTS[random.uint32() % 8];
    faults.add(`${url.split('/').at(-1)} ${fault}`);
    inRow.set(url, fault === 'none' ? 0 : failures + 1);
    if (random.uint32() % 2 === 0) delayed.shift()?.();
    if (fault === 'repeated') delayed.push(() => direct(url, init).then((it) => it.arrayBuffer()));
    if (fault === 'lostRequest') throw new TypeError('Failed to fetch');
    const response = await direct(url, init);
    if (fault === 'none' || fault === 'repeated') return response;
    const body = new Uint8Array(await response.arrayBuffer());
    if (fault === 'lostResponse') return new Response('<h1>Bad Gateway</h1>', { status: 502 });
    const parts = [body.subarray(0, body.length >> 1)];
    const pull = (to: ReadableStreamDefaultController): void =>
      parts.length > 0 ? to.enqueue(parts.pop()) : to.error(new TypeError('cut off'));
    return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), response);
  };
  const FAULTS = [
    'none',
    'none',
    'none',
    'none',
    'repeated',
    'lostRequest',
    'lostResponse',
    'cutOff',
  ];
  const { near, far } = await connect(faulty);
  const ends = [near, far].map((end) => ({ end, seen: watch(end), sent: [] as Uint8Array[] }));
  for (let round = 0; round < 60; round++) {
    for (const { end, sent } of ends) {
      sent.push(random.bytes(1 + (random.uint32() % (round % 20 === 0 ? 100_000 : 100))));
      end.send([sent.at(-1)!.slice()]);
    }
    await until(() => near.bufferedBytes + far.bufferedBytes < 50, 200);
  }
  await until(() => near.bufferedBytes + far.bufferedBytes === 0, 200);
  for (const [at, { seen }] of ends.entries()) {
    expect(seen.end).toBeUndefined();
    expect(Buffer.concat(seen.chunks).equals(Buffer.concat(ends[1 - at]!.sent))).toBe(true);
  }
  for (const fault of FAULTS)
    for (const action of ['send', 'receive']) expect(faults).toContain(`${action} ${fault}`);
  near.destroy();
  handler.close();
  await until(() => clock.pendingTimers === 0);
});

it('stays open while idle, also if a proxy cuts off every request that waits', async () => {
  const { connect, direct, clock, until } = setUp();
  let cuts = 0;
  const { near, far } = await connect((url, init) => {
    const ending = new AbortController();
    clock.setTimeout(() => ending.abort(cuts++), 10_000);
    return direct(url, { ...init, signal: ending.signal });
  });
  const [page, server] = [watch(near), watch(far)];
  await until(() => cuts > 10, 1000);
  far.send([Uint8Array.of(7)]);
  await until(() => page.bytes === 1, 100);
  expect([page.end, server.end]).toEqual([undefined, undefined]);
});

it('ends the connection when the server cannot be reached any more', async () => {
  const { connect, direct, until } = setUp();
  let isDown = false;
  const { near } = await connect((url, init) => (isDown ? refuse() : direct(url, init)));
  const page = watch(near);
  isDown = true;
  near.send([Uint8Array.of(1)]);
  await until(() => page.end !== undefined, 100);
  expect(page.end).toContain('Cannot reach http://localhost/bus/pages/');
});

it('names the load balancer when a request reaches another server', async () => {
  const [one, other] = [setUp(), setUp({}, 2)];
  const { near } = await one.connect((url, init) =>
    (url.endsWith('open') ? one : other).direct(url, init),
  );
  const page = watch(near);
  await one.until(() => page.end !== undefined);
  expect(page.end).toContain('a load balancer does not send all its requests to one server');
});

it('ends a connection whose page sends no more requests', async () => {
  const { post, accepted, clock, handler } = setUp();
  const secrets = [await (await post('open')).text(), await (await post('open')).text()];
  const [silent, cutOff] = accepted.map(({ link }) => watch(link));
  const ending = new AbortController();
  const waiting = [
    post('receive', secrets[0]),
    post('receive', secrets[1], 0, { signal: ending.signal }),
  ];
  const ends = async (afterMs: number): Promise<boolean[]> => {
    await turn();
    clock.advance(afterMs);
    await turn();
    return [silent!.end !== undefined, cutOff!.end !== undefined];
  };
  await ends(0);
  ending.abort();
  expect(await ends(CUT_OFF_MS)).toEqual([false, true]);
  expect(await ends(HOLD_MS - CUT_OFF_MS)).toEqual([false, true]);
  expect(await (await waiting[0]!).text()).toBe('');
  expect(await ends(ABANDONED_MS - 1)).toEqual([false, true]);
  expect(await ends(1)).toEqual([true, true]);
  expect(await (await post('receive', secrets[0])).text()).toBe('the connection has ended\n');
  expect([handler.isBusy, clock.pendingTimers]).toEqual([false, 0]);
});

it('keeps the user of the first request, and serves nobody without the secret', async () => {
  const { post, accepted } = setUp();
  const secret = await (await post('open', '', 0, { headers: { cookie: 'ann' } })).text();
  const { link, identify } = accepted[0]!;
  const server = watch(link);
  link.send([Buffer.from('for ann')]);
  for (const guess of ['', secret.slice(1), `${secret}A`])
    for (const action of ['send', 'close']) await post(action, guess, 0, { body: 'x' });
  expect((await post('receive', 'guess')).status).toBe(404);
  expect(server).toMatchObject({ bytes: 0, end: undefined });
  const headers = { [SECRET_HEADER]: secret, [POSITION_HEADER]: '0', origin: 'https://other.test' };
  expect((await post('receive', '', 0, { headers })).status).toBe(403);
  expect(await (await post('receive', secret)).text()).toBe('for ann');
  expect((await identify(undefined, '', link))?.user).toEqual({ id: 'ann' });
});

it('refuses positions that would leave a gap', async () => {
  const { post, accepted } = setUp();
  const secret = await (await post('open')).text();
  const server = watch(accepted[0]!.link);
  expect((await post('send', secret, 1, { body: 'x' })).status).toBe(400);
  expect((await post('send', secret, -1, { body: 'x' })).status).toBe(400);
  expect((await post('receive', secret, 1)).status).toBe(409);
  expect(server.bytes).toBe(0);
});

it('limits strangers, and lets them give way', async () => {
  const { post, connect, accepted, clock } = setUp({ maxConnections: 2 });
  const user = watch((await connect()).far);
  const secret = await (await post('open')).text();
  const stranger = watch(accepted[1]!.link);
  const body = new Uint8Array(STRANGER_BYTES_MAX);
  expect((await post('send', secret, 0, { body })).status).toBe(200);
  expect((await post('send', secret, body.length, { body: 'x' })).status).toBe(413);
  expect((await post('open')).status).toBe(503);
  clock.advance(STRANGER_PATIENCE_MS);
  await connect();
  expect([user.end, stranger.end]).toEqual([undefined, 'closed']);
  clock.advance(STRANGER_PATIENCE_MS);
  expect(await (await post('open')).text()).toContain('2 connections are open');
});

it('holds little for each page when many do not read', async () => {
  const { post, accepted } = setUp({ bufferBytes: 2000 });
  for (let count = 0; count < 3; count++) await post('open');
  expect(accepted.map(({ link }) => link.send([new Uint8Array(600)]))).toEqual([
    true,
    false,
    false,
  ]);
  for (const { link } of accepted.splice(1)) link.destroy();
  expect(accepted[0]!.link.send([new Uint8Array(100)])).toBe(true);
});

describe('the choice of the transport', () => {
  const socket = { destroy() {} } as Connection;
  const open = async (): Promise<Connection> => socket;
  const hang = (signal?: AbortSignal): Promise<never> =>
    new Promise((_, reject) => signal!.addEventListener('abort', () => reject(new Error('ended'))));

  async function choose(
    attempts: FallbackOptions['dialWebSocket'][],
    more: Partial<FallbackOptions> = {},
  ) {
    const { dial, until, accepted, handler, clock } = setUp();
    const stepMs = attempts.includes(hang) ? 100 : 0;
    let chosen: string | undefined;
    dial({ transport: 'auto', dialWebSocket: (signal) => attempts.shift()!(signal), ...more }).then(
      ({ transport = 'websocket' }) => (chosen = transport),
      (error: Error) => (chosen = error.message),
    );
    await until(() => chosen !== undefined, stepMs);
    if (chosen !== 'http') await until(() => !handler.isBusy);
    expect(attempts).toEqual([]);
    return { chosen, opened: accepted.length, ms: clock.monotonicMs() };
  }

  it('makes no request if the WebSocket opens', async () => {
    expect(await choose([open])).toEqual({ chosen: 'websocket', opened: 0, ms: 0 });
  });

  it('takes HTTP at once if WebSockets are refused', async () => {
    expect(await choose([refuse, refuse])).toEqual({ chosen: 'http', opened: 1, ms: 0 });
  });

  it('takes HTTP if WebSockets hang', async () => {
    const { chosen, ms } = await choose([hang, hang]);
    expect(chosen).toBe('http');
    expect(ms).toBeGreaterThanOrEqual(2 * HEAD_START_MS);
  });

  it.each([refuse, hang])('takes the WebSocket if only the server was down', async (first) => {
    expect(await choose([first, open])).toMatchObject({ chosen: 'websocket', opened: 1 });
  });

  it("does not take another server's page for an answer", async () => {
    const { chosen } = await choose([refuse], {
      fetch: async () => new Response(new Blob(['hi'], { type: 'text/html' })),
    });
    expect(chosen).toBe('no WebSocket (http://localhost/bus/pages/ answered 200: no room server)');
  });

  it('obeys the option', async () => {
    expect(await choose([refuse], { transport: 'websocket' })).toMatchObject({
      chosen: 'no WebSocket',
      opened: 0,
    });
    expect(await choose([], { transport: 'http' })).toMatchObject({ chosen: 'http' });
  });
});
