import { setImmediate as turn } from 'node:timers/promises';
import { topic } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { defineApp, type App } from '@odradek/rooms/app';
import type { RoomServer } from '@odradek/rooms/server';
import { describe, expect, it } from 'vitest';
import type { HttpHandlerOptions } from './api.ts';
import type { Call, Reply } from './call.ts';
import { BODY_TIMEOUT_MS, BUDGET_TIMEOUT_MS, STRANGERS_MAX } from './front/open-call.ts';
import { STALL_TIMEOUT_MS } from './front/responder.ts';
import { createHttpHandler } from './handler.ts';

const PATH = '/bus/streams/texts/team/a%20b';
const byToken: App['authenticate'] = (_, { token = 'ann' }) =>
  token === 'nobody' ? null : { id: token };

function setUp(
  serve: (call: Call, topic: string, room: string) => Promise<Reply> = async () => ({
    status: 200,
  }),
  {
    authenticate = byToken,
    serving = Promise.resolve(),
    ...options
  }: Partial<HttpHandlerOptions & Pick<App, 'authenticate'> & Pick<RoomServer, 'serving'>> = {},
) {
  const clock = new ManualClock();
  const app = defineApp({
    topics: [topic('texts')],
    authenticate,
    origins: ['https://listed.test'],
    limits: { user: { rooms: 2, connections: 1 } },
    rooms: { ':name': { read: () => true } },
  });
  const handler = createHttpHandler(
    {
      server: { app, serving } as RoomServer,
      ...{ path: '/bus', verify: undefined, allowedHosts: ['allowed.test'], bufferBytes: 400 },
      ...{ clock, random: seededRandom(1), logger: silentLogger, ...options },
    },
    { serve: async (call, ...names) => (await call.identify(), serve(call, ...names)) },
  );
  const ask = (
    init: RequestInit = {},
    origin = 'http://localhost',
    path = PATH,
  ): Promise<Response> =>
    handler.fetch(new Request(origin + path, { ...init, duplex: 'half' } as RequestInit));
  const as = (user: string, init: RequestInit = {}): Promise<Response> =>
    ask({ ...init, headers: { authorization: `Bearer ${user}` } });
  const pass = async (ms: number): Promise<void> => (await turn(), clock.advance(ms), turn());
  return { clock, handler, ask, as, pass };
}

const never = (): Promise<never> => new Promise(() => {});
const statusOf = async (response: Promise<Response>): Promise<number> => (await response).status;
const endless = (bytes: number): RequestInit => ({
  method: 'POST',
  body: new ReadableStream({ start: (to) => to.enqueue(new Uint8Array(bytes)) }),
});

describe('origins', () => {
  it.each([
    [200, 'GET', 'http://localhost', {}],
    [200, 'GET', 'http://allowed.test', {}],
    [200, 'GET', 'http://listed.test', {}],
    [200, 'GET', 'https://any.test', {}],
    [200, 'POST', 'http://any.test', {}],
    [200, 'GET', 'http://any.test', { 'sec-fetch-site': 'same-origin' }],
    [200, 'POST', 'http://any.test', { origin: 'https://any.test' }],
    [200, 'POST', 'http://localhost', { origin: 'https://listed.test' }],
    [403, 'POST', 'http://localhost', { origin: 'https://other.test' }],
    [403, 'POST', 'http://localhost', { origin: 'null' }],
    [403, 'GET', 'https://any.test', { 'sec-fetch-site': 'cross-site' }],
    [403, 'GET', 'https://any.test', { 'sec-fetch-site': 'same-site' }],
    [403, 'GET', 'http://rebound.test', {}],
    [
      403,
      'GET',
      'http://rebound.test',
      { 'x-forwarded-proto': 'https', 'x-forwarded-host': 'localhost' },
    ],
    [403, 'POST', 'http://rebound.test', { origin: 'http://rebound.test' }],
    [
      403,
      'GET',
      'http://localhost',
      { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'script' },
    ],
    [403, 'GET', 'http://localhost', { 'service-worker': 'script' }],
  ])('answers %i to %s at %s with %o', async (status, method, origin, headers) => {
    const response = await setUp().ask({ method, headers }, origin);
    expect(response.status).toBe(status);
    const allowed = status === 200 && 'origin' in headers ? headers.origin : null;
    expect(response.headers.get('access-control-allow-origin')).toBe(allowed);
  });

  it("lets only an allowed page's preflight succeed, and asks nobody", async () => {
    const { ask } = setUp(never, { authenticate: never });
    for (const origin of ['https://listed.test', 'https://other.test']) {
      const headers = { origin, 'access-control-request-headers': 'stream-seq' };
      const response = await ask({ method: 'OPTIONS', headers });
      expect(response.headers.get('access-control-allow-headers')).toBe('stream-seq');
      expect(response.headers.has('access-control-allow-origin')).toBe(origin.includes('listed'));
    }
  });
});

it('decodes the names, and never lets a reply run as a page', async () => {
  const headers = { 'content-type': 'text/html', 'content-security-policy': '' };
  const { ask } = setUp(async (_, ...names) => ({ status: 200, headers, body: names.join() }));
  const response = await ask();
  expect(await response.text()).toBe('texts,team/a b');
  expect(response.headers.get('content-security-policy')).toMatch(/^sandbox;/);
  expect(await statusOf(ask({}, undefined, '/bus/streams/texts/%ff'))).toBe(400);
  expect(await statusOf(ask({}, undefined, '/bus/other'))).toBe(404);
  expect(await statusOf(ask({ method: 'PATCH' }))).toBe(405);
});

it('does not show why it has failed', async () => {
  const response = await setUp(() => Promise.reject(new Error('secret'))).ask();
  expect([response.status, await response.text()]).toEqual([
    500,
    expect.not.stringContaining('secret'),
  ]);
});

describe('logins', () => {
  it('gives `authenticate` the request, and a token from the header or the query', async () => {
    const seen: unknown[] = [];
    const { ask, as } = setUp(undefined, {
      authenticate: ({ method, headers }, { token }) =>
        void seen.push([method, headers.get('cookie'), headers.get('authorization'), token]),
    });
    expect(await statusOf(ask({ method: 'DELETE', headers: { cookie: 'a=1' } }))).toBe(401);
    await as('one');
    await ask({}, undefined, `${PATH}?access_token=two`);
    expect(seen).toEqual([
      ['DELETE', 'a=1', null, undefined],
      ['GET', null, 'Bearer one', 'one'],
      ['GET', null, 'Bearer two', 'two'],
    ]);
  });

  it('refuses an invalid or expired token, whatever `authenticate` says', async () => {
    const { as } = setUp(undefined, {
      verify: async (token) =>
        token === 'bad' ? Promise.reject(new Error('bad')) : { exp: Number(token) },
    });
    expect(await Promise.all(['bad', '1', '2000000000'].map((it) => statusOf(as(it))))).toEqual([
      401, 401, 200,
    ]);
  });

  it('refuses when a second question finds another user', async () => {
    let count = 0;
    const { ask } = setUp(async (call) => (await call.identify(), { status: 200 }), {
      authenticate: () => ({ id: `user${count++}` }),
    });
    expect(await statusOf(ask())).toBe(401);
  });

  it.each([() => ({ id: '' }), () => Promise.reject(new Error('down'))])(
    'decides nothing when `authenticate` fails',
    async (authenticate) =>
      expect(await statusOf(setUp(undefined, { authenticate }).ask())).toBe(503),
  );

  it.each([true, false])(
    'logs an error of `authenticate` once; client gone: %s',
    async (isGone) => {
      const warned: string[] = [];
      let fail!: (error: Error) => void;
      const { ask } = setUp(undefined, {
        authenticate: () => new Promise((_, reject) => (fail = reject)),
        logger: { ...silentLogger, warn: (message) => void warned.push(message) },
      });
      const ending = new AbortController();
      void ask({ signal: ending.signal });
      await turn();
      if (isGone) ending.abort();
      await turn();
      fail(new Error('down'));
      await turn();
      expect(warned).toEqual(['authenticate has failed']);
    },
  );

  it.each([{ authenticate: never }, { serving: never() }])(
    'limits those who wait: %o',
    async (options) => {
      const { ask, pass, handler, clock } = setUp(undefined, options);
      const waiting = Array.from({ length: STRANGERS_MAX }, () => statusOf(ask()));
      await turn();
      expect(await (await ask()).text()).toContain('too many clients are signing in');
      handler.close();
      await pass(0);
      expect(new Set(await Promise.all(waiting))).toEqual(new Set([503]));
      expect(clock.pendingTimers).toBe(0);
    },
  );
});

it('limits the open requests of a user and of the server, until their clients go', async () => {
  const { as, handler } = setUp((call) => (call.keepOpen(), never()), { maxConnections: 4 });
  const ending = new AbortController();
  for (const user of ['ann', 'ann', 'ann', 'bob']) void as(user, { signal: ending.signal });
  await turn();
  expect([await statusOf(as('ann')), await statusOf(as('bob'))]).toEqual([429, 503]);
  ending.abort();
  expect(handler.isBusy).toBe(false);
  const again = as('ann');
  await turn();
  handler.close();
  expect(await (await again).text()).toBe('the server is stopping\n');
});

describe('bodies', () => {
  const echo = async (call: Call): Promise<Reply> => ({
    status: 200,
    body: await call.readBody(200),
  });

  it('joins the chunks, within the limit and the deadline', async () => {
    const { ask, pass } = setUp(echo);
    const body = ReadableStream.from(['a', 'bc', 'd', 'efgh'].map((it) => Buffer.from(it)));
    expect(await (await ask({ method: 'POST', body })).text()).toBe('abcdefgh');
    expect(await statusOf(ask(endless(201)))).toBe(413);
    const slow = ask(endless(1));
    await pass(BODY_TIMEOUT_MS);
    expect(await statusOf(slow)).toBe(408);
  });

  it("does not let one user's slow requests take the memory of others", async () => {
    const { as, pass } = setUp(echo);
    const small = { method: 'POST', body: 'x' };
    void as('ann', endless(100));
    await turn();
    expect([await statusOf(as('ann', small)), await statusOf(as('bob', small))]).toEqual([
      503, 200,
    ]);
    for (const user of ['bob', 'cat', 'dan']) void as(user, endless(100));
    await turn();
    expect(await statusOf(as('eve', small))).toBe(503);
    await pass(BODY_TIMEOUT_MS);
    expect(await statusOf(as('ann', small))).toBe(200);
  });

  it('counts a large response until its client has taken it', async () => {
    const body = new Uint8Array(300_000);
    const { as, pass } = setUp(async (call) => (await call.reserve(300), { status: 200, body }));
    const first = await as('ann');
    const late = as('bob');
    await pass(BUDGET_TIMEOUT_MS);
    expect(await statusOf(late)).toBe(503);
    const next = as('bob');
    expect((await first.arrayBuffer()).byteLength).toBe(body.length);
    expect(await statusOf(next)).toBe(200);
  });

  it('produces no faster than the client reads, and gives up on one that stalls', async () => {
    let [produced, isEnded] = [0, false];
    async function* body(): AsyncGenerator<string> {
      try {
        for (;;) yield String(++produced);
      } finally {
        isEnded = true;
      }
    }
    const { ask, pass, clock } = setUp(async () => ({ status: 200, body: body() }));
    const reader = (await ask()).body!.getReader();
    for (let count = 0; count < 5; count++) await reader.read();
    await pass(STALL_TIMEOUT_MS - 1);
    expect([produced <= 7, isEnded]).toEqual([true, false]);
    await pass(1);
    await expect(reader.read()).rejects.toThrow('cut off');
    expect([isEnded, clock.pendingTimers]).toEqual([true, 0]);
  });

  it('ends a live response regularly when it closes, and cuts off one that fails', async () => {
    async function* body(call: Call): AsyncGenerator<string> {
      yield 'first';
      if (call.method === 'POST') throw new Error('broken');
      await new Promise<void>((resolve) => call.onOver(resolve));
    }
    const { ask, handler } = setUp(async (call) => ({ status: 200, body: body(call) }));
    await expect((await ask({ method: 'POST' })).text()).rejects.toThrow('cut off');
    const text = (await ask()).text();
    await turn();
    handler.close();
    expect(await text).toBe('first');
  });
});
