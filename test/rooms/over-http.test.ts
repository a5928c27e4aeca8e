/** The HTTP handler in Node's servers, and clients of rooms that reach it without a WebSocket. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect as connectHttp2, createSecureServer } from 'node:http2';
import { text } from 'node:stream/consumers';
import { CONTENT_TYPE, POSITION_HEADER, SECRET_HEADER } from '@odradek/transport/http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import {
  startBroker,
  startGateway,
  type EmbeddedBroker,
} from '../../packages/node/src/entries/broker.ts';
import { connectInNode } from '../../packages/node/src/room-client.ts';
import { createAuthority } from '../support/certificates.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { startNginx } from '../support/nginx.ts';
import { until } from '../support/until.ts';
import { listening, siteOf, teamApp } from './hosting/team-site.ts';

const app = teamApp();
const logger = logRecorder();
let broker: EmbeddedBroker;
beforeAll(async () => void (broker = await startBroker({ app, httpPort: 0, logger })));
afterAll(() => broker.stop());

const connectAs = (user: string, host: string, transport: 'auto' | 'http' = 'http') =>
  connectInNode({ rooms: `ws://${host}/bus`, headers: { cookie: `user=${user}` }, transport });

let roomCount = 0;
async function converse(host: string, transport?: 'auto'): Promise<void> {
  await using ann = await connectAs('ann', host, transport);
  await using bob = await connectAs('bob', host, transport);
  expect(ann.getSnapshot()).toMatchObject({ connection: 'online', transport: 'http' });
  const room = `team/ann+bob+${++roomCount}`;
  const values = Array.from({ length: 20 }, (_, at) => `${at}`.repeat(at % 10 === 5 ? 100_000 : 1));
  for (const value of values) await ann.room(room).publish('messages', { value });
  const seen: unknown[] = [];
  for await (const { value } of bob.room(room).follow('messages', { from: 'earliest' }))
    if (seen.push(value) === values.length) break;
  expect(seen).toEqual(values);
}

it("serves rooms on the broker's listener, with the app's logins", async () => {
  const { host } = new URL(broker.url!);
  await converse(host);
  await expect(connectAs('', host)).rejects.toThrow('you are not signed in');
  await using direct = await connectAs('ann', host, 'auto');
  expect(direct.getSnapshot().transport).toBe('websocket');
});

it('is chosen in Node if a proxy opens the WebSocket and passes nothing', async () => {
  await using site = await siteOf(broker);
  const proxy = new WebSocketServer({ noServer: true });
  const emit = site.server.emit.bind(site.server) as (...event: unknown[]) => boolean;
  type Upgrade = Parameters<WebSocketServer['handleUpgrade']>;
  site.server.emit = (name: string, ...given: unknown[]): boolean => {
    if (name !== 'upgrade') return emit(name, ...given);
    const [request, socket, head] = given as Upgrade;
    // The client takes a WebSocket for mute if it ends after five seconds of silence.
    proxy.handleUpgrade(request, socket, head, (mute) =>
      mute.once('message', () => setTimeout(() => mute.terminate(), 5500)),
    );
    return true;
  };
  await using ann = await connectAs('ann', site.host, 'auto');
  expect(ann.getSnapshot()).toMatchObject({ connection: 'online', transport: 'http' });
});

it('serves rooms of a gateway, and answers its `fetch`', async () => {
  await using gateway = await startGateway({ brokers: broker.brokers, app, logger });
  await using site = await siteOf(gateway);
  await converse(site.host);
  const open = new Request('http://localhost/api/pages/open', { method: 'POST' });
  expect((await gateway.fetch(open)).status).toBe(404);
  expect((await gateway.fetch(open, { path: '/api' })).status).toBe(200);
});

it('needs a load balancer with affinity, which a header gives', async () => {
  // Each mount has connections of its own, as a server has.
  await using one = await siteOf(broker);
  await using other = await siteOf(broker);
  const ports = [one, other].map(({ host }) => Number(host.split(':')[1]));
  const balance = 'hash $http_odradek_route consistent;';
  await using sticky = await startNginx(ports, { refusesWebSockets: true, balance });
  await converse(`127.0.0.1:${sticky.port}`, 'auto');
  await using inTurn = await startNginx(ports);
  await expect(connectAs('ann', `127.0.0.1:${inTurn.port}`)).rejects.toThrow('load balancer');
});

it('leaves all other requests to the app', async () => {
  await using site = await siteOf(broker, ({ url }, response) => response.end(`app ${url}`));
  const get = async (path: string): Promise<string> =>
    (await fetch(`http://${site.host}${path}`)).text();
  for (const path of ['/bus', '/bus/times', '/business/pages/open', '/streams/a/b'])
    expect(await get(path)).toBe(`app ${path}`);
  expect(await get('/bus/pages/open')).toBe('pages use POST\n');
  site.detach();
  expect(await get('/bus/pages/open')).toBe('app /bus/pages/open');
});

it('serves a request that offers HTTP/2, as Java does', async () => {
  await using site = await siteOf(broker);
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  for (const origin of [broker.url, `http://${site.host}`]) {
    const request = httpRequest(`${origin}/bus/pages/open`, { method: 'POST', headers }).end('x');
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(response.resume().headers['content-type']).toBe(CONTENT_TYPE);
  }
});

it.each(['request', 'stream', 'nothing'])(
  'serves HTTP/2 if the app listens for %s',
  async (event) => {
    await using authority = await createAuthority();
    const pem = readFileSync((await authority.issue('site', '/CN=site')).store);
    const server = createSecureServer({ cert: pem, key: pem, allowHTTP1: true });
    if (event === 'request') server.on('request', (_, response) => response.end('of the app'));
    if (event === 'stream') server.on('stream', (stream) => stream.end('of the app'));
    broker.attach(server);
    const ca = readFileSync(authority.certificate);
    const session = connectHttp2(`https://${await listening(server)}`, { ca });
    const post = (action: string, headers: object = {}, body = ''): Promise<string> =>
      text(
        session
          .request({ ':method': 'POST', ':path': `/bus/pages/${action}`, ...headers })
          .end(body),
      );
    const headers = { [SECRET_HEADER]: await post('open'), [POSITION_HEADER]: '0' };
    expect(await post('send', headers, 'no frame')).toBe('8');
    expect(await post('receive', headers)).toContain('InvalidMessage');
    if (event !== 'nothing')
      expect(await text(session.request({ ':path': '/' }))).toBe('of the app');
    session.close();
    await new Promise((resolve) => server.close(resolve));
  },
);

it("ends the waiting requests when the app's server closes", async () => {
  const site = await siteOf(broker);
  site.server.keepAliveTimeout = 600_000;
  const ann = await connectAs('ann', site.host);
  await site[Symbol.asyncDispose]();
  await until(() => ann.getSnapshot().connection === 'offline');
  expect(ann.getSnapshot().transport).toBeUndefined();
  await ann.close();
});
