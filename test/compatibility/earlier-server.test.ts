/** A room server of release 0.3.0 runs beside one of this release, or takes its place. */
import type { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import type { startRoomServer } from '@odradek/rooms/server';
import type { openStores } from '@odradek/rooms/store';
import { defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import {
  ClientPage,
  backUp,
  startBoard,
  startClient,
  type RoomsWorld,
} from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { ROOMS_PORT } from '../../packages/simulator/src/rooms/server-node.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

interface EarlierServer {
  readonly Cluster: typeof Cluster;
  readonly defineApp: typeof defineApp;
  readonly openStores: typeof openStores;
  readonly startRoomServer: typeof startRoomServer;
}

const book = topic<number>('book', { keep: 'latest' });
const comments = table<string>(book, 'comments', { events: true });
const say = mutation('say', { topic: book, run: (tx) => tx.append(comments, 'hello') });
const appOf = (define: typeof defineApp) =>
  define({
    topics: { book, comments },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { firm: { read: () => true, mutations: [say] } },
  });

/** It takes the machine and the store of the world's first server, which must not run. */
async function startEarlier(world: RoomsWorld) {
  const files = await storedData<StoredFiles>('rooms-server-2050c415');
  const url = `data:text/javascript;base64,${files['server.mjs']}`;
  const earlier = (await import(url)) as EarlierServer;
  const { environment, network } = world;
  const { machine, store } = world.servers[0]!;
  const { process, cluster } = startClient(environment, machine, 'earlier server');
  const logger = silentLogger;
  const engine = store.mount(process);
  const server = earlier.startRoomServer({
    app: appOf(earlier.defineApp),
    cluster: new earlier.Cluster(cluster.host, { bootstrap: environment.bootstrap }),
    stores: earlier.openStores({ ...cluster.host, engine, logger, memoryBytes: 2 ** 20 }),
    logger,
  });
  await world.result(server.ready);
  network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
    server.accept(connection, async () => ({ user: { id: 'ann' } })),
  );
  return server;
}

it('an erasure names it, because it cannot confirm', async () => {
  const world = await startBoard(appOf(defineApp), { servers: 2, sharesPartitions: false });
  await world.result(world.servers[0]!.stop());
  await startEarlier(world);
  await world.wait(60_000);
  expect(await world.result(world.servers[1]!.server!.room('firm').delete())).toMatchObject({
    isErased: false,
    remaining: [{ until: expect.stringContaining('cannot confirm erasures') }],
  });
});

it('takes a lost call whose proof names the keys of its events', async () => {
  const world = await startBoard(appOf(defineApp), { sharesPartitions: false });
  const node = world.servers[0]!;
  await world.result(node.server!.room('firm').publish(book, { key: 'a', value: 1 }));
  const restore = await backUp(world);
  const page = new ClientPage(world, 'ann');
  const room = page.front().room('firm');
  await page.lead();
  await world.result(room.mutate(say).then((it) => it.settled()));
  await world.wait(10);
  page.setOffline(true);

  await restore();
  await world.result(node.stop());
  const earlier = await startEarlier(world);
  page.setOffline(false);
  await world.wait(5000);
  const values = (await world.result(earlier.room('firm').read(comments))).map((it) => it.value);
  expect([values, page.errors]).toEqual([['hello'], []]);
});
