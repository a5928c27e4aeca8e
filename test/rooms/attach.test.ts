/** Rooms in the HTTP server of an app: who gets in, and that the app's own routes and WebSockets go on working. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { SignJWT, exportJWK, generateKeyPair } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import WebSocket, { WebSocketServer } from 'ws';
import { startTestBroker, type EmbeddedBroker } from '../../packages/node/src/entries/testing.ts';
import type { App, Login } from '../../packages/rooms/src/entry.ts';
import { createAuthority } from '../support/certificates.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { HandMadePage, opened } from './hosting/hand-made-page.ts';
import { listening, siteOf, teamApp, type Site } from './hosting/team-site.ts';

const logger = logRecorder();
const logins: (Login & { readonly request: Request })[] = [];
const { authenticate } = teamApp();
const app = teamApp({
  origins: ['https://partner.test'],
  authenticate(request, login) {
    logins.push({ request, ...login });
    return login.claims ? { id: String(login.claims['sub']) } : authenticate(request, login);
  },
});

let broker: EmbeddedBroker;
let site: Site;
beforeAll(async () => {
  broker = await startTestBroker({ app, logger });
  site = await siteOf(broker);
});
afterAll(async () => {
  await site[Symbol.asyncDispose]();
  await broker.stop();
});

describe('a page', () => {
  it('writes and reads with its cookie', async () => {
    using ann = await HandMadePage.signIn(site.url, 'ann');
    using bob = await HandMadePage.signIn(site.url, 'bob');
    const seen = await bob.follow('team/ann+bob', 'messages');
    await ann.write('team/ann+bob', 'messages', { value: 'hello' });
    await broker.room('team/ann+bob').publish('messages', { value: 'from the server' });
    await bob.until(() => seen.length === 2);
    expect(seen).toMatchObject([
      { author: 'ann', value: 'hello' },
      { author: null, value: 'from the server' },
    ]);
    expect((await broker.listRooms('messages')).rooms).toMatchObject([
      { room: 'team/ann+bob', count: 2 },
    ]);
  });

  it('is refused without a session', async () => {
    using page = await HandMadePage.open(site.url);
    expect(await page.hello()).toMatchObject({ type: 'bye', errorName: 'Unauthenticated' });
  });

  it('is shown to `authenticate` as a standard request, with its token unverified', async () => {
    const headers = { cookie: 'user=ann', host: 'app.test', 'x-forwarded-proto': 'https' };
    using page = await HandMadePage.open(`${site.url}?tenant=7`, { headers });
    await page.hello({ token: 'abc' });
    const { request, ...login } = logins.at(-1)!;
    expect(request).toBeInstanceOf(Request);
    expect(request.url).toBe('https://app.test/bus?tenant=7');
    expect(Object.fromEntries(request.headers)).toEqual({
      ...headers,
      authorization: 'Bearer abc',
    });
    expect(login).toEqual({ token: 'abc', claims: undefined });
  });

  it('needs the subprotocol', async () => {
    await expect(opened(new WebSocket(site.url, ['kafka']))).rejects.toThrow(
      '400 /bus needs the subprotocol odradek-rooms',
    );
  });

  it.each<Record<string, string>>([
    { origin: 'http://localhost:3000', host: 'localhost:3000' },
    { origin: 'http://192.0.2.7:3000', host: '192.0.2.7:3000' },
    { origin: 'https://app.test', host: 'app.test' },
    { origin: 'https://app.test:8443', host: 'backend', 'x-forwarded-host': 'app.test:8443' },
    { origin: 'https://partner.test', host: 'app.test' },
  ])('may come from $origin to $host', async (headers) => {
    using page = await HandMadePage.open(site.url, { headers: { ...headers, cookie: 'user=ann' } });
    expect(await page.hello()).toMatchObject({ type: 'welcome' });
  });

  it.each([
    { origin: 'https://other.test', host: 'app.test', remedy: 'X-Forwarded-Host' },
    { origin: 'https://blog.app.test', host: 'app.test', remedy: '`origins`' },
    { origin: 'http://localhost:4000', host: 'localhost:3000', remedy: '`origins`' },
    { origin: 'null', host: 'app.test', remedy: '`origins`' },
    { origin: 'http://rebound.test:3000', host: 'rebound.test:3000', remedy: 'use https' },
    { origin: 'https://partner.test', host: 'user@app.test', remedy: 'is not valid' },
  ])('may not come from $origin to $host', async ({ remedy, ...headers }) => {
    await expect(HandMadePage.open(site.url, { headers })).rejects.toThrow('403');
    expect(logger.lines.at(-1)).toMatchObject({
      level: 'warn',
      message: expect.stringContaining(remedy),
    });
  });
});

it('verifies tokens if the broker has keys', async () => {
  await using folder = await temporaryFolder();
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const keys = join(folder.path, 'keys.json');
  const config = { 'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keys).href };
  const log = logRecorder();
  await using verifying = await startTestBroker({ app, config, logger: log });
  expect(log.problems).toBe('');
  await using own = await siteOf(verifying);
  const signed = (key: typeof privateKey): Promise<string> =>
    new SignJWT({ sub: 'eva' })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime('1h')
      .sign(key);
  const answerTo = async (token: string | undefined): Promise<unknown> => {
    using page = await HandMadePage.open(own.url, { headers: { cookie: 'user=ann' } });
    return await page.hello({ token });
  };
  expect(await answerTo(await signed(privateKey))).toMatchObject({ errorName: 'Unavailable' });
  writeFileSync(keys, JSON.stringify({ keys: [await exportJWK(publicKey)] }));
  expect(await answerTo(await signed(privateKey))).toMatchObject({ user: { id: 'eva' } });
  expect(await answerTo(undefined)).toMatchObject({ user: { id: 'ann' } });
  for (const token of ['abc', await signed((await generateKeyPair('ES256')).privateKey)])
    expect(await answerTo(token)).toMatchObject({ errorName: 'Unauthenticated' });
});

describe("the app's server", () => {
  it('keeps its own WebSockets, whose handlers never see a page', async () => {
    await using own = await siteOf(broker);
    // This one ends the sockets of all other paths.
    new WebSocketServer({ server: own.server, path: '/reload' }).on('connection', (socket) =>
      socket.close(4000),
    );
    using page = await HandMadePage.signIn(own.url, 'ann');
    expect((await once(new WebSocket(`ws://${own.host}/reload`), 'close'))[0]).toBe(4000);
    expect(await page.join('team/ann')).toMatchObject({ type: 'joined' });
  });

  it('answers a WebSocket that nobody handles', async () => {
    await expect(HandMadePage.open(`${site.url}/other`)).rejects.toThrow('404');
  });

  it('still gets requests that offer HTTP/2', async () => {
    const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' };
    const body = 'x'.repeat(200_000);
    const sent = httpRequest(`http://${site.host}/`, { method: 'POST', headers, agent: false });
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    expect(await text(response)).toBe(body);
  });

  it.each(['/', '/bus', '/bus/pages/open', '/kafka'])(
    'answers a request for a WebSocket at %s that has a body, as does the broker',
    async (path) => {
      const headers = {
        ...{ connection: 'Upgrade', upgrade: 'websocket', 'content-length': 200_000 },
        ...{ 'sec-websocket-version': '13', 'sec-websocket-key': 'A'.repeat(22) + '==' },
      };
      await using own = await siteOf(broker, (_request, response) => response.writeHead(404).end());
      await using withPort = await startTestBroker({ app, logger, httpPort: 0 });
      for (const origin of [`http://${own.host}`, withPort.url]) {
        const sent = httpRequest(origin + path, { headers, agent: false });
        sent.write('the beginning');
        const [response] = (await once(sent, 'response')) as [IncomingMessage];
        sent.on('error', () => {}).destroy();
        expect(response.statusCode).not.toBe(101);
      }
    },
  );

  it('can close while pages are connected', async () => {
    const own = await siteOf(broker);
    using page = await HandMadePage.signIn(own.url, 'ann');
    await own[Symbol.asyncDispose]();
    expect(await page.closed()).toBe(true);
  });

  it('is as before after detaching, also with a second path', async () => {
    await using own = await siteOf(broker, (_request, response) => response.writeHead(418).end());
    expect(() => broker.attach(own.server)).toThrow('already attached to /bus');
    const detachSecond = broker.attach(own.server, { path: '/api/bus' });
    using first = await HandMadePage.signIn(own.url, 'ann');
    using second = await HandMadePage.signIn(`ws://${own.host}/api/bus`, 'ann');
    own.detach();
    await first.closed();
    await expect(HandMadePage.open(own.url)).rejects.toThrow('404');
    expect(await second.join('team/ann')).toMatchObject({ type: 'joined' });
    detachSecond();
    await expect(HandMadePage.open(own.url)).rejects.toThrow('418');
  });

  it('may use TLS and HTTP/2', async () => {
    await using authority = await createAuthority();
    const pem = readFileSync((await authority.issue('site', '/CN=site')).store);
    const options = { key: pem, cert: pem, allowHTTP1: true };
    for (const server of [createHttpsServer(options), createSecureServer(options)]) {
      broker.attach(server);
      const host = await listening(server);
      using page = await HandMadePage.open(`wss://${host}/bus`, {
        ca: readFileSync(authority.certificate),
        headers: { cookie: 'user=ann', origin: `https://${host}` },
      });
      expect(await page.hello()).toMatchObject({ type: 'welcome' });
      expect(logins.at(-1)!.request.url).toBe(`https://${host}/bus`);
      await new Promise((resolve) => server.close(resolve));
    }
  });
});

it('lets a test act as any user, under the rules', async () => {
  const own = await startTestBroker({ app, logger });
  const [ann, eve] = [await own.connectAs({ id: 'ann' }), await own.connectAs({ id: 'eve' })];
  const outcomeOf = async (client: typeof ann, owner: string): Promise<unknown> => {
    const write = await client
      .room('team/ann+eve')
      .publish('tasks', { key: 'a', value: { owner } });
    return write.settled();
  };
  expect(await outcomeOf(ann, 'ann')).toMatchObject({ state: 'sent' });
  expect(await outcomeOf(eve, 'eve')).toMatchObject({ state: 'refused', reason: 'not your task' });
  await expect(own.connectAs('ann' as never)).rejects.toThrow("{ id: 'ann' }");
  await own.stop();
  await expect(outcomeOf(ann, 'ann')).rejects.toMatchObject({ name: 'ClientClosed' });
});

it('explains mistakes', async () => {
  expect(() => broker.attach((() => {}) as never)).toThrow("Express' listen()");
  expect(() => broker.attach(site.server, { path: 'bus' })).toThrow('is not a path');
  await expect(startTestBroker({ app: {} as App })).rejects.toThrow('defineApp()');
  await expect(startTestBroker({ app: teamApp({ origins: ['app.test'] }) })).rejects.toThrow(
    '"app.test" is not an origin',
  );
  await using plain = await startTestBroker();
  expect(() => plain.room('team/ann')).toThrow('pass `app`');
});
