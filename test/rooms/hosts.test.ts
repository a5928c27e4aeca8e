/** The same app on a broker with a data folder, on a secured cluster of three, and on gateways. */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '@odradek/client';
import { createClientHost, startGateway as startGatewayOfCommand } from '@odradek/node';
import { backUpBroker, restoreBroker } from '@odradek/node/backup';
import { Kafka, Partitioners, logLevel } from 'kafkajs';
import { expect, it } from 'vitest';
import WebSocket from 'ws';
import {
  startBroker,
  startGateway,
  type EmbeddedBroker,
} from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import * as rooms from '../../packages/rooms/src/entry.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { createAuthority } from '../support/certificates.ts';
import { freePort } from '../support/free-port.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { plainUsers } from '../support/plain-users.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { HandMadePage, opened } from './hosting/hand-made-page.ts';
import { siteOf, teamApp } from './hosting/team-site.ts';

const app = teamApp();
const logger = quietLogger('the rooms');
const COMPACTED = { 'cleanup.policy': 'compact' };
const ROOM = 'team/ann+bob';
const valuesOf = (records: readonly { value: unknown }[]): unknown[] =>
  records.map((it) => it.value);

it('keeps the index over a restart, and drops it at a restore', async () => {
  await using folder = await temporaryFolder();
  const [dataDir, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')];
  const log = logRecorder();
  const valuesAfter = async (value: string): Promise<unknown[]> => {
    await using broker = await startBroker({ app, dataDir, logger: log });
    await broker.room(ROOM).publish('messages', { value });
    return valuesOf(await broker.room(ROOM).read('messages'));
  };
  await valuesAfter('first');
  expect(readdirSync(join(dataDir, '~derived/rooms'))).not.toEqual([]);
  await backUpBroker(dataDir, backup);
  expect(readFileSync(join(backup, 'backup.json'), 'utf8')).not.toContain('derived');
  expect(await valuesAfter('lost')).toEqual(['first', 'lost']);
  await restoreBroker(backup, dataDir, { mayReplace: true });
  expect(readdirSync(dataDir)).not.toContain('~derived');
  expect(await valuesAfter('second')).toEqual(['first', 'second']);
  expect(log.problems).not.toMatch(/index|derived/);
});

it('does not start if a topic does not fit the app, and releases the folder', async () => {
  await using folder = await temporaryFolder();
  {
    await using plain = await startBroker({ dataDir: folder.path });
    await using bus = await plain.connect();
    await bus.admin.createTopic({ name: 'messages', configs: COMPACTED });
    const bootstrap = [{ host: '127.0.0.1', port: Number(plain.brokers.split(':')[1]) }];
    const listeners = { key: 'listeners', value: 'WS://127.0.0.1:0', origin: 'test' };
    const ofCommand = await startGatewayOfCommand({
      entries: [listeners],
      app,
      logger,
      connect: () => new Cluster(createClientHost(), { bootstrap }),
    });
    await expect(ofCommand.stopped).rejects.toThrow('the rooms cannot start');
    await expect(startGateway({ brokers: plain.brokers, app, logger })).rejects.toThrow(
      /the rooms cannot start: .*messages is compacted/,
    );
  }
  for (let attempt = 0; attempt < 2; attempt++)
    await expect(startBroker({ app, dataDir: folder.path, logger })).rejects.toThrow(
      /the rooms cannot start: .*messages is compacted/,
    );
});

it('offers only rooms on its HTTP port, and warns if it is told to offer more', async () => {
  const kafkaOf = (url: string | undefined, origin?: string): Promise<WebSocket> =>
    opened(new WebSocket(`${url}/kafka`, origin === undefined ? {} : { origin }));
  await using closed = await startBroker({ app, httpPort: 0, logger });
  using page = await HandMadePage.signIn(`${closed.url}/bus`, 'ann');
  await expect(kafkaOf(closed.url)).rejects.toThrow('404');
  for (const [path, status] of Object.entries({ '/': 404, '/metrics': 404, '/readyz': 200 }))
    expect((await fetch(closed.url + path)).status).toBe(status);
  await closed.stop();
  expect(await page.next(['bye'])).toMatchObject({ errorName: 'Unavailable' });

  const log = logRecorder();
  const config = { 'odradek.websocket.rooms.only': false };
  await using open = await startBroker({ app, httpPort: 0, config, logger: log });
  expect(log.problems).toMatch(/NO RULES: whoever reaches WS:\S+ can read and write all rooms/);
  (await kafkaOf(open.url, open.url)).terminate();
  await expect(kafkaOf(open.url, 'http://localhost:5173')).rejects.toThrow('403');
});

it('tells a program its readiness and its metrics, in a broker and in a gateway', async () => {
  await using broker = await startBroker({ app, logger });
  await using gateway = await startGateway({ brokers: broker.brokers, app, logger });
  await gateway.ready;
  for (const host of [broker, gateway]) {
    await using site = await siteOf(host);
    using ann = await HandMadePage.signIn(site.url, 'ann');
    await ann.write(ROOM, 'messages', { value: 1 });
    expect(await host.readiness()).toEqual({ isReady: true, problems: [] });
    expect(await host.metrics()).toMatch(
      /{topic="messages",outcome="Written"} 1\n.*\nodradek_ready 1\n/s,
    );
  }
  const stopped = broker.stop();
  expect(await broker.readiness()).toEqual({
    isReady: false,
    problems: ['the rooms are stopping'],
  });
  await stopped;
  await until(async () => (await gateway.metrics()).includes('\nodradek_ready 0\n'));
});

it("does not let JSON's null pass for a deletion, even with a schema that allows it", async () => {
  const validate = async (value: unknown) => ({ value });
  const value = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const notes = rooms.topic('notes', { keep: 'latest', value });
  const rules = { a: { read: () => true, write: { notes: () => true } } };
  const own = rooms.defineApp({ topics: [notes], authenticate: app.authenticate, rooms: rules });
  await using broker = await startBroker({ app: own, httpPort: 0, logger });
  using ann = await HandMadePage.signIn(`${broker.url}/bus`, 'ann');
  const answer = await ann.write('a', 'notes', { key: 'k', value: { toJSON: () => null } });
  expect(answer).toMatchObject({ errorName: 'SchemaMismatch', reason: 'the value is null' });
});

it('shares its topics with Kafka programs', async () => {
  await using broker = await startBroker({ app, logger, config: { 'num.partitions': 5 } });
  await using site = await siteOf(broker);
  using ann = await HandMadePage.signIn(site.url, 'ann');
  const [messages, tasks] = [await ann.follow(ROOM, 'messages'), await ann.follow(ROOM, 'tasks')];
  const kafka = new Kafka({ brokers: [broker.brokers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await using bus = await broker.connect();
  const { topics } = await bus.cluster.metadata({ topics: ['tasks'] });
  const partition = rooms.partitionOfRoom(ROOM, [...topics.values()][0]!.partitions.length);
  await producer.connect();
  await producer.send({
    topic: 'messages',
    messages: [{ key: ROOM, value: '"built"', headers: { [rooms.AUTHOR_HEADER]: 'ci' } }],
  });
  const row = { key: rooms.keyOfRoom(ROOM, 'a|b'), value: '{}', partition };
  await producer.send({ topic: 'tasks', messages: [row] });
  await producer.disconnect();
  await ann.until(() => messages.length > 0 && tasks.length > 0);
  expect([messages, tasks]).toMatchObject([[{ author: 'ci', value: 'built' }], [{ key: 'a|b' }]]);

  await ann.write(ROOM, 'messages', { key: 'k', value: 'thanks' });
  for await (const { key, value, headers } of bus.consume('messages', { from: 'earliest' })) {
    if (value !== 'thanks') continue;
    expect(rooms.roomOfKey(key as string)).toEqual({ room: ROOM, key: 'k' });
    const author = headers.find((it) => it.key === rooms.AUTHOR_HEADER)!.value!;
    expect(Buffer.from(author).toString()).toBe('ann');
    break;
  }
});

/** Stops its servers at the same time, so that no broker waits for a majority that has gone. */
class Running extends Array<AsyncDisposable> {
  keep<T extends AsyncDisposable>(server: T): T {
    this.push(server);
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this, (it) => it[Symbol.asyncDispose]()));
  }
}

/** Three voters, and topics that need a fourth broker. */
async function smallCluster(
  running: Running,
): Promise<(id: number, app?: rooms.App) => Promise<EmbeddedBroker>> {
  const voters = `1@127.0.0.1:${await freePort()},2@127.0.0.1:${await freePort()},3@127.0.0.1:${await freePort()}`;
  const config = { 'controller.quorum.voters': voters, 'default.replication.factor': 4 };
  return async (id, own) =>
    running.keep(
      await startBroker({
        ...(own && { app: own }),
        logger,
        config: { ...config, 'node.id': id, ...(id > 3 && { 'process.roles': 'broker' }) },
      }),
    );
}

it.concurrent('starts in a cluster before its topics can be created', async () => {
  await using running = new Running();
  const start = await smallCluster(running);
  const [first] = await Promise.all([start(1, app), start(2, app), start(3, app)]);
  expect((await fetch(`${first.url}/readyz`)).status).toBe(503);
  const signingIn = HandMadePage.signIn(`${first.url}/bus`, 'ann');
  await start(4, app);
  using ann = await signingIn;
  expect(await ann.write(ROOM, 'messages', { value: 1 })).toMatchObject({ type: 'written' });
  await until(async () => (await fetch(`${first.url}/readyz`)).status === 200);
});

it.concurrent('stops a member of a cluster if a topic does not fit the app', async () => {
  await using running = new Running();
  const start = await smallCluster(running);
  const [first] = await Promise.all([start(1), start(2), start(3)]);
  await using bus = await first.connect();
  await bus.admin.createTopic({ name: 'messages', replicationFactor: 1, configs: COMPACTED });
  const fourth = await start(4, app);
  running.pop();
  await expect(fourth.stopped).rejects.toThrow(/the rooms cannot start: .*messages is compacted/);
});

it.concurrent.each(['WS', 'SASL_WSS'])(
  'runs on three brokers with ACLs and %s between them',
  async (peers) => {
    await using authority = await createAuthority();
    const { store } = await authority.issue('broker', '/CN=broker');
    const ports = [await freePort(), await freePort(), await freePort()];
    await using running = new Running();
    const start = async (index: number) =>
      running.keep(
        await startBroker({
          app,
          logger,
          config: {
            'node.id': index + 1,
            'controller.quorum.voters': ports.map((it, at) => `${at + 1}@127.0.0.1:${it}`).join(),
            listeners: `SASL_SSL://127.0.0.1:0,${peers}://127.0.0.1:${ports[index]}`,
            'num.partitions': 3,
            'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
            'super.users': 'User:admin',
            'sasl.enabled.mechanisms': 'PLAIN',
            'sasl.jaas.config': plainUsers(['admin']),
            'ssl.keystore.location': store,
            'ssl.truststore.location': authority.certificate,
          },
        }),
      );
    const brokers = await Promise.all([0, 1, 2].map(start));
    const sasl = { mechanism: 'plain', username: 'admin', password: 'admin' } as const;
    const access = {
      brokers: brokers[0]!.brokers,
      sasl,
      tls: { ca: readFileSync(authority.certificate) },
    };
    await using gateway = await startGateway({ ...access, app, logger });
    const sites = await Promise.all([...brokers, gateway].map((it) => siteOf(it)));
    running.push(...sites);
    const signedIn = await Promise.all(sites.map(({ url }) => HandMadePage.signIn(url, 'ann')));
    const seen = await Promise.all(signedIn.map((page) => page.follow(ROOM, 'messages')));
    for (const [value, page] of signedIn.entries()) await page.write(ROOM, 'messages', { value });
    await until(() => seen.every(({ length }) => length === 4));
    for (const records of seen) expect(valuesOf(records)).toEqual([0, 1, 2, 3]);

    await using bus = await connect(access);
    const { topics } = await bus.cluster.metadata({ topics: ['messages'] });
    expect([...topics.values()][0]!.partitions[0]!.replicaNodes).toHaveLength(3);
    // The room servers' way to each other is closed to everybody else.
    const stranger = new WebSocket(
      `${peers === 'WS' ? 'ws' : 'wss'}://127.0.0.1:${ports[0]}/peer/client`,
      access.tls,
    );
    if (peers === 'WS') await new Promise((resolve) => stranger.on('close', resolve));
    else await expect(opened(stranger)).rejects.toThrow('403');
  },
);
