/** Tests which entrances a configuration opens, and that none of them opens what the configuration has shut. */
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { topic } from '@odradek/client';
import { createAcls, type Acl } from '@odradek/client/acls';
import { setPassword } from '@odradek/client/users';
import { createNodeClock } from '@odradek/node';
import { silentLogger, type Endpoint } from '@odradek/ports';
import { defineApp } from '@odradek/rooms/app';
import { dialWebSocket, loadNodeWebSocket } from '@odradek/transport/websocket';
import { describe, expect, it, onTestFinished } from 'vitest';
import WebSocket from 'ws';
import { startBroker as startEmbedded } from '../../packages/node/src/entries/broker.ts';
import { startBroker as startInWorker } from '@odradek/edge';
import { kafkaAt } from '../amqp/setup.ts';
import { freePort } from '../support/free-port.ts';
import {
  startInProcess,
  type InProcessBroker,
  type InProcessOptions,
} from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { plainUsers } from '../support/plain-users.ts';
import { api } from '../support/wire-api.ts';
import { ConnectionGone, WireClient } from '../support/wire-client.ts';
import { dialWorker } from './entrances/worker-runtime.ts';

async function start(options: InProcessOptions): Promise<InProcessBroker> {
  const broker = await startInProcess({ memory: true, logger: silentLogger, ...options });
  onTestFinished(() => broker.dispose());
  return broker;
}

/** 101 if the WebSocket opens. */
async function upgradeStatus(port: number, path: string, headers = {}): Promise<number> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, { headers }).on('error', () => {});
  return new Promise<number>((resolve) => {
    socket.on('open', () => resolve(101));
    socket.on('unexpected-response', (_, response) => resolve(response.statusCode!));
  }).finally(() => socket.terminate());
}

async function statusOf({ port }: Endpoint, path: string, headers = {}): Promise<number> {
  const [response] = await once(
    get({ host: '127.0.0.1', port, path, headers, agent: false }),
    'response',
  );
  return response.resume().statusCode;
}

const LOGIN = { 'sasl.enabled.mechanisms': 'PLAIN', 'sasl.jaas.config': plainUsers(['alice']) };

it('a cluster without TLS accepts brokers on one listener, and a name only with a ticket', async () => {
  const log = logRecorder();
  const ports = await Promise.all(
    [1, 2, 3].map(async () => [await freePort(), await freePort()] as const),
  );
  const voters = ports.map(([port], index) => `${index + 1}@127.0.0.1:${port}`).join();
  await Promise.all(
    ports.map(([brokers, pages], index) =>
      start({
        logger: log,
        config: {
          'node.id': String(index + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,PAGES://127.0.0.1:${pages},BROKERS://127.0.0.1:${brokers}`,
          'listener.security.protocol.map': 'BROKERS:WS,PAGES:WS',
          'amqp.port': '0',
        },
      }),
    ),
  );
  const [brokers, pages] = ports[0]!;
  expect(await upgradeStatus(brokers, '/peer')).toBe(101);
  expect(await upgradeStatus(brokers, '/peer', { 'x-forwarded-for': '192.0.2.1' })).toBe(101);
  expect(await upgradeStatus(pages, '/peer')).toBe(404);
  expect(await upgradeStatus(pages, '/peer/client?user=admin')).toBe(404);
  expect(log.lines.map((it) => it.message)).toContainEqual(
    expect.stringContaining(`PAGES://127.0.0.1:${pages} accepts no brokers`),
  );
  const options = { WebSocket: await loadNodeWebSocket(), clock: createNodeClock() };
  for (const proof of ['', `&node=2&ticket=${'0'.repeat(32)}`, '&node=9&ticket=x']) {
    const url = `ws://127.0.0.1:${brokers}/peer/client?user=admin${proof}`;
    const impostor = new WireClient(await dialWebSocket(url, options));
    await expect(impostor.request(api.apiVersions, 0, {})).rejects.toThrow(ConnectionGone);
  }
});

it('a proxy that passes on all paths does not let the users of an app join as brokers', async () => {
  const app = defineApp({
    topics: [topic('tasks', { keep: 'latest' })],
    authenticate: () => ({ id: 'ann' }),
    rooms: { all: { read: () => true } },
  });
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join();
  await Promise.all(
    ports.map((port, index) =>
      start({
        app,
        config: {
          'node.id': String(index + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:${port}`,
        },
      }),
    ),
  );
  for (const name of ['forwarded', 'x-forwarded-for', 'x-real-ip'])
    expect(await upgradeStatus(ports[0]!, '/peer', { [name]: '192.0.2.1' })).toBe(403);
  // A proxy on a broker's machine that sets no header looks like this.
  const ticket = 'a'.repeat(32);
  for (const query of [
    '',
    `node=2&port=${ports[1]}&ticket=${ticket}`,
    `node=9&port=x&ticket=${ticket}`,
  ])
    expect(await upgradeStatus(ports[0]!, '/peer', { 'odradek-member': query })).toBe(503);
  const joining = start({
    app,
    config: {
      'node.id': '4',
      'process.roles': 'broker',
      'controller.quorum.voters': voters,
      listeners: 'PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:0',
    },
  });
  await expect(joining).resolves.toBeDefined();
});

const AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

it('a broker of an earlier release joins without a ticket, while it runs', async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join();
  const brokers = await Promise.all(
    ports.map((port, index) =>
      start({
        config: {
          'authorizer.class.name': AUTHORIZER,
          'odradek.websocket.allowed.origins': 'https://app.test',
          'node.id': String(index + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:${port}`,
        },
      }),
    ),
  );
  await brokers[2]!.dispose();
  const earlier = createServer((_, response) => response.writeHead(404).end());
  onTestFinished(() => void earlier.close());
  await once(earlier.listen(ports[2], '127.0.0.1'), 'listening');
  expect(await upgradeStatus(ports[0]!, '/peer')).toBe(101);
  earlier.close();
  expect(await upgradeStatus(ports[0]!, '/peer')).toBe(503);
});

it.runIf(process.platform === 'linux').each([
  ['the pages of an app', true, {}, 503],
  [
    "pages that speak Kafka's protocol under ACLs",
    false,
    {
      'authorizer.class.name': AUTHORIZER,
      'odradek.websocket.allowed.origins': 'https://app.test',
    },
    503,
  ],
  ['no pages', false, {}, 101],
])('a stranger at a listener for brokers that serves %s', async (_, hasApp, config, status) => {
  const app = defineApp({
    topics: [topic('tasks', { keep: 'latest' })],
    authenticate: () => ({ id: 'ann' }),
    rooms: { all: { read: () => true } },
  });
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, index) => `${index + 1}@localhost:${port}`).join();
  await Promise.all(
    ports.map((port, index) =>
      start({
        ...(hasApp && { app }),
        config: {
          ...config,
          'node.id': String(index + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,WS://0.0.0.0:${port}`,
        },
      }),
    ),
  );
  const socket = new WebSocket(`ws://127.0.0.1:${ports[0]}/peer`, { localAddress: '127.0.0.9' });
  socket.on('error', () => {});
  const [response] = await Promise.race([
    once(socket, 'upgrade'),
    once(socket, 'unexpected-response').then(([, answer]) => [answer]),
  ]);
  socket.terminate();
  expect(response.statusCode).toBe(status);
  expect(await upgradeStatus(ports[0]!, '/peer')).toBe(status);
});

it('a listener on all interfaces does not serve a page whose name was pointed at it', async () => {
  const { addresses } = await start({
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,WS://0.0.0.0:0',
      'advertised.listeners': 'PLAINTEXT://kafka.test:9092',
      'odradek.http.allowed.hosts': 'proxy.test',
      'odradek.websocket.allowed.origins': 'https://app.test',
    },
  });
  const http = addresses.http!;
  const pageAt = (host: string) => ({ host, origin: `http://${host}` });
  const statuses = async (host: string): Promise<readonly number[]> => [
    await upgradeStatus(http.port, '/kafka', pageAt(host)),
    ...(await Promise.all(
      ['/', '/metrics', '/readyz?verbose'].map((it) => statusOf(http, it, { host })),
    )),
  ];
  expect(await statuses('rebound.test')).toEqual([403, 403, 403, 403]);
  for (const host of ['kafka.test', 'proxy.test', 'localhost', '10.0.0.7'])
    expect(await statuses(host)).toEqual([101, 200, 200, 200]);
  const host = 'unknown.test';
  expect(await upgradeStatus(http.port, '/kafka', { host })).toBe(101);
  expect(await upgradeStatus(http.port, '/kafka', { host, origin: 'https://app.test' })).toBe(101);
  expect(await statusOf(http, '/readyz', { host })).toBe(200);
});

describe('/metrics', () => {
  it('is hidden from a client without a login once there are ACLs', async () => {
    const { addresses, bootstrap } = await start({});
    const allow = (operation: Acl['operation'], permission: Acl['permission']): Acl => ({
      principal: 'User:ANONYMOUS',
      host: '*',
      permission,
      patternType: 'LITERAL',
      operation,
      resourceType: 'CLUSTER',
      resourceName: 'kafka-cluster',
    });
    expect(await statusOf(addresses.http!, '/metrics')).toBe(200);
    await createAcls(kafkaAt(bootstrap).cluster, [
      allow('ALTER', 'ALLOW'),
      allow('DESCRIBE', 'DENY'),
    ]);
    expect(await statusOf(addresses.http!, '/metrics')).toBe(403);
  });

  it('takes the password of a SCRAM user', async () => {
    const { addresses, bootstrap } = await start({
      config: {
        listeners: 'PLAINTEXT://127.0.0.1:0,SASL_WS://127.0.0.1:0',
        'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      },
    });
    await setPassword(kafkaAt(bootstrap).cluster, 'alice', 'a:b', {
      mechanisms: ['SCRAM-SHA-512'],
    });
    const as = (login: string): Promise<number> =>
      statusOf(addresses.http!, '/metrics', { authorization: `Basic ${btoa(login)}` });
    expect([await as('alice:a:b'), await as('alice:a'), await as('bob:a:b'), await as('')]).toEqual(
      [200, 401, 401, 401],
    );
  });
});

it('the port that `startBroker` adds beside a listener with a login needs the login, but the program does not', async () => {
  await using broker = await startEmbedded({
    httpPort: 0,
    config: { ...LOGIN, listeners: 'SASL_WS://127.0.0.1:0' },
  });
  const stranger = await WireClient.connect({
    host: '127.0.0.1',
    port: Number(broker.brokers.split(':')[1]),
  });
  await expect(stranger.request(api.metadata, 1, { topics: [] })).rejects.toThrow(ConnectionGone);
  await using bus = await broker.connect();
  expect(await bus.admin.listTopics()).toEqual([]);
});

describe('a broker in a Durable Object', () => {
  it('checks the origins of pages if they are configured', async () => {
    const broker = await startInWorker({
      config: { 'odradek.websocket.allowed.origins': 'https://app.test' },
    });
    onTestFinished(() => broker.stop());
    expect(dialWorker(broker, { origin: 'https://other.test' })).toBeUndefined();
    const client = new WireClient(dialWorker(broker, { origin: 'https://app.test' })!);
    expect(await client.request(api.apiVersions, 0, {})).toMatchObject({ errorCode: 0 });
    client.close();
  });

  it.each([
    [LOGIN, 'no listener asks for a login'],
    [{ ...LOGIN, listeners: 'SASL_WSS://:443' }, 'set listeners=SASL_WS://:443'],
    [{ ...LOGIN, listeners: 'WS://:80,SASL_WS://:443' }, 'has one listener'],
    [{ 'ssl.client.auth': 'required' }, 'Cloudflare ends TLS'],
    [{ 'odradek.http.allowed.hosts': 'a.test' }, 'cannot apply'],
  ])('refuses to start with %j', async (config, reason) => {
    await expect(startInWorker({ config })).rejects.toThrow(reason);
  });
});
