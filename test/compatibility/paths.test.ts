/** Commit 1f6cfbdf is the first with paths, merged ranges and filters. Its data opens, and release 0.3.0 misreads none of these. */
import type { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import type { startRoomServer } from '@odradek/rooms/server';
import type { openStores } from '@odradek/rooms/store';
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld, startClient } from '@odradek/simulator/testing/rooms';
import { describe, expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { ROOMS_PORT } from '../../packages/simulator/src/rooms/server-node.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { QUESTIONS, ROWS, appOf } from './paths/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'server' | 'device', StoredFiles>;
type Texts = Record<string, string>;

interface EarlierServer {
  readonly Cluster: typeof Cluster;
  readonly openStores: typeof openStores;
  readonly startRoomServer: typeof startRoomServer;
}

const { app, issues } = appOf(product);
const questions = Object.entries(QUESTIONS);
const RIGHT: Texts = Object.fromEntries(questions.map(([name, [, keys]]) => [name, keys]));
const keysOf = (rows: readonly { key: unknown }[]): string => rows.map(({ key }) => key).join('');

/** The result tells what each question shows: an error, or its keys, with "?" if they are not complete. */
function watchAll(room: product.Room): () => Texts {
  const stores = questions.map(([name, [options]]) => {
    const store = product.query(room, issues, options as never);
    store.subscribe(() => {});
    return [name, store] as const;
  });
  const textOf = ({ rows, error, isComplete }: product.QuerySnapshot<unknown>): string =>
    error ? String(error) : keysOf(rows) + (isComplete ? '' : '?');
  return () => Object.fromEntries(stores.map(([name, it]) => [name, textOf(it.getSnapshot())]));
}

async function earlierModule<T>(name: string, file: string): Promise<T> {
  const files = await storedData<StoredFiles>(`${name}-2050c415`);
  return (await import(`data:text/javascript;base64,${files[file]}`)) as T;
}

it('the one entry that 4937a8d9 has made for a very long list finds its row, without a new build', async () => {
  await using folder = await temporaryFolder();
  await unpack((await storedData<Data>('long-lists-4937a8d9')).server, folder.path);
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  await using broker = await startBroker({ app, dataDir: folder.path, logger });
  const room = broker.room('team');
  const having = async (labels: string): Promise<string> =>
    keysOf(await room.query(issues, { index: 'byLabel', where: { labels } }));
  expect(await Promise.all(['bug', 'ui', 'label 77'].map(having))).toEqual([
    'ablong',
    'ac',
    'long',
  ]);
  await room.publish(issues, { key: 'long', value: { n: 4, labels: ['ui'] } });
  expect(await Promise.all(['bug', 'ui', 'label 77'].map(having))).toEqual(['ab', 'aclong', '']);
  expect(log.join()).not.toMatch(/indexes are being built|the store of rooms is built again/);
});

describe('the data of 1f6cfbdf', () => {
  it('gives a server its indexes over paths, and only that over a list is built again', async () => {
    await using folder = await temporaryFolder();
    await unpack((await storedData<Data>('paths-1f6cfbdf')).server, folder.path);
    const log: string[] = [];
    const logger = createNodeLogger({ write: (line) => log.push(line) });
    await using broker = await startBroker({ app, dataDir: folder.path, logger });
    const room = broker.room('team');
    const answers = async (): Promise<string[]> =>
      Promise.all(questions.map(async ([, [it]]) => keysOf(await room.query(issues, it as never))));
    expect(await answers()).toEqual(Object.values(RIGHT));
    await room.publish(issues, { key: 'a', value: { n: 1, labels: ['ui'] } });
    expect(await answers()).toEqual(['b', 'b', 'b', 'c', 'bc']);
    const built = log.map((line) => JSON.parse(line).indexes).filter(Boolean);
    expect(new Set(built)).toEqual(new Set(['(labels[], n)']));
    expect(log.join()).not.toContain('the store of rooms is built again');
  });

  it('gives a device complete answers offline', async () => {
    const { server, device } = await storedData<Data>('paths-1f6cfbdf');
    await using dataDir = await temporaryFolder();
    await using folder = await temporaryFolder();
    await Promise.all([unpack(server, dataDir.path), unpack(device, folder.path)]);
    await using broker = await startBroker({ app, dataDir: dataDir.path });
    await using site = await siteOf(broker);
    const storage = fileStorage(folder.path);
    // Without a token, no session connects.
    const url = `ws://127.0.0.1:${site.port}/bus`;
    const rooms = await open({ name: 'issues', user: 'ann', url, storage, credentials: offline });
    // That commit names the answer to `nested` as 0.3.0 would, so later ones only find its rows.
    const right = { ...RIGHT, nested: expect.stringMatching(/^ba\??$/) };
    await expect.poll(watchAll(rooms.room('team')), { interval: 10 }).toEqual(right);
    await rooms.close();
  });
});

describe('a present page', () => {
  const newWorld = (): RoomsWorld =>
    new RoomsWorld({ seed: 1, app, jobs: hostJobs(), brokers: 1, servers: 1 });

  async function fill(world: RoomsWorld, room: product.ServerRoom): Promise<void> {
    for (const [key, value] of Object.entries(ROWS))
      await world.result(room.publish('issues', { key, value }));
  }

  it('gets right answers through a leading tab of 0.3.0', async () => {
    const { RoomSession } = await earlierModule<ClientPage['client']>('rooms-client', 'client.mjs');
    const world = newWorld();
    await world.start();
    const server = world.servers[0]!.server!.room('team');
    await fill(world, server);
    const page = new ClientPage(world, 'ann');
    page.client = { ...page.client, RoomSession };
    await page.lead();
    const shown = watchAll(page.front().room('team'));
    await world.wait(2000);
    expect(shown()).toEqual(RIGHT);

    await world.result(server.publish(issues, { key: 'a', value: { n: 1, labels: ['ui'] } }));
    await world.wait(5000);
    const later = { list: 'b', nested: 'b', merged: 'b', filtered: 'c', filteredKeys: 'bc' };
    expect(shown()).toEqual(later);
    page.crash();
    page.setOffline(true);
    await page.lead();
    const stored = watchAll(page.front().room('team'));
    await world.wait(2000);
    expect([stored(), page.errors]).toEqual([later, []]);
  });

  it('is told to upgrade a server of 0.3.0, and gets no wrong answer from it', async () => {
    const earlier = await earlierModule<EarlierServer & typeof product>(
      'rooms-server',
      'server.mjs',
    );
    const world = newWorld();
    const { environment, brokers, network } = world;
    const { machine, store } = world.servers[0]!;
    brokers[0]!.start();
    const { process, cluster } = startClient(environment, machine, 'earlier server');
    const logger = silentLogger;
    const server = earlier.startRoomServer({
      app: appOf(earlier).app,
      cluster: new earlier.Cluster(cluster.host, { bootstrap: environment.bootstrap }),
      stores: earlier.openStores({
        ...cluster.host,
        engine: store.mount(process),
        logger,
        memoryBytes: 2 ** 20,
      }),
      logger,
    });
    await world.result(server.ready);
    network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
      server.accept(connection, async () => ({ user: { id: 'ann' } })),
    );
    await fill(world, server.room('team'));
    const page = new ClientPage(world, 'ann');
    await page.lead();
    const room = page.front().room('team');
    const shown = watchAll(room);
    const ordinary = product.query(room, issues, { key: 'b' });
    ordinary.subscribe(() => {});
    await world.wait(5000);
    expect(keysOf(ordinary.getSnapshot().rows)).toBe('b');
    const told = expect.stringContaining('upgrade the servers before the pages');
    expect(shown()).toEqual(Object.fromEntries(questions.map(([name]) => [name, told])));
  });
});
