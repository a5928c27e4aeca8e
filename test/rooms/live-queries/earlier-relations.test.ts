/** Release 0.3.0 knows no relations. As a leading tab it passes such a query on, and as a server it refuses it. */
import type { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import type { startRoomServer } from '@odradek/rooms/server';
import type { openStores } from '@odradek/rooms/store';
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld, startClient } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import * as product from '../../../packages/rooms/src/entry.ts';
import { ROOMS_PORT } from '../../../packages/simulator/src/rooms/server-node.ts';
import { storedData, type StoredFiles } from '../../compatibility/stored-data.ts';

type EarlierServer = typeof product & {
  readonly Cluster: typeof Cluster;
  readonly openStores: typeof openStores;
  readonly startRoomServer: typeof startRoomServer;
};

function appOf({ defineApp, topic }: typeof product) {
  const tasks = topic('tasks', { keep: 'latest', partitions: 1, indexes: { byAbove: ['above'] } });
  const rooms = { team: { read: () => true } };
  return {
    tasks,
    app: defineApp({ topics: { tasks }, authenticate: () => ({ id: 'ann' }), rooms }),
  };
}

const { app, tasks } = appOf(product);
const newWorld = (): RoomsWorld =>
  new RoomsWorld({ seed: 1, app, jobs: hostJobs(), brokers: 1, servers: 1 });

async function earlierModule<T>(name: string, file: string): Promise<T> {
  const files = await storedData<StoredFiles>(`${name}-2050c415`);
  return (await import(`data:text/javascript;base64,${files[file]}`)) as T;
}

async function put(world: RoomsWorld, room: product.ServerRoom, rows: object): Promise<void> {
  for (const [key, value] of Object.entries(rows))
    await world.result(room.publish('tasks', { key, value }));
}

/** The result tells what the tasks with parts, those without, and all tasks show: their keys, "?" unless complete, and any error. */
function watch(page: ClientPage): () => string[] {
  const hasParts = product.hasChild(tasks, { index: 'byAbove' });
  const room = page.front().room('team');
  const stores = [hasParts, { NOT: hasParts }, {}].map((filter) =>
    product.query(room, tasks, { filter }),
  );
  for (const store of stores) store.subscribe(() => {});
  return () =>
    stores.map((store) => {
      const { rows, isComplete, error } = store.getSnapshot();
      return rows.map(({ key }) => key).join('') + (isComplete ? '' : '?') + (error?.message ?? '');
    });
}

const ROWS = { a: {}, b: { above: 'a' }, c: {} };

it('filters by related rows through a leading tab of 0.3.0', async () => {
  const { RoomSession } = await earlierModule<ClientPage['client']>('rooms-client', 'client.mjs');
  const world = newWorld();
  await world.start();
  const server = world.servers[0]!.server!.room('team');
  await put(world, server, ROWS);
  const page = new ClientPage(world, 'ann');
  page.client = { ...page.client, RoomSession };
  await page.lead();
  const shown = watch(page);
  await world.wait(2000);
  expect(shown()).toEqual(['a', 'bc', 'abc']);
  await put(world, server, { b: { above: 'c' } });
  await world.wait(5000);
  expect(shown()).toEqual(['c', 'ab', 'abc']);
  page.crash();
  page.setOffline(true);
  await page.lead();
  const stored = watch(page);
  await world.wait(2000);
  expect([stored(), page.errors]).toEqual([['c', 'ab', 'abc'], []]);
});

it('is told to upgrade a server of 0.3.0, and shows no row that does not pass', async () => {
  const earlier = await earlierModule<EarlierServer>('rooms-server', 'server.mjs');
  const world = newWorld();
  const { environment, brokers, network } = world;
  const { machine, store } = world.servers[0]!;
  brokers[0]!.start();
  const { process, cluster } = startClient(environment, machine, 'earlier server');
  const logger = silentLogger;
  const engine = store.mount(process);
  const server = earlier.startRoomServer({
    app: appOf(earlier).app,
    cluster: new earlier.Cluster(cluster.host, { bootstrap: environment.bootstrap }),
    stores: earlier.openStores({ ...cluster.host, engine, logger, memoryBytes: 2 ** 20 }),
    logger,
  });
  await world.result(server.ready);
  network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
    server.accept(connection, async () => ({ user: { id: 'ann' } })),
  );
  await put(world, server.room('team'), ROWS);
  const page = new ClientPage(world, 'ann');
  await page.lead();
  const shown = watch(page);
  await world.wait(5000);
  const told = (keys: string): unknown => expect.stringMatching(`^${keys}\\?.*upgrade the servers`);
  expect(shown()).toEqual([told('a'), told('bc'), 'abc']);
});
