/** Tests the recovery of many rooms after a restore if the server or one of the tabs runs 0.3.0. */
import type { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import type { startRoomServer } from '@odradek/rooms/server';
import type { openStores } from '@odradek/rooms/store';
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld, startClient } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import * as product from '../../packages/rooms/src/entry.ts';
import { ROOMS_PORT } from '../../packages/simulator/src/rooms/server-node.ts';
import { backUp } from '../../packages/simulator/src/testing/backups.ts';
import { storedData, type StoredFiles } from '../compatibility/stored-data.ts';

type EarlierServer = typeof product & {
  readonly Cluster: typeof Cluster;
  readonly openStores: typeof openStores;
  readonly startRoomServer: typeof startRoomServer;
};

const appOf = ({ defineApp, topic }: typeof product) =>
  defineApp({
    topics: { chat: topic('chat', { partitions: 1 }) },
    authenticate: () => ({ id: 'ann' }),
    rooms: { 'team/:id': { read: () => true, write: { chat: () => true } } },
  });

async function earlierModule<T>(name: string, file: string): Promise<T> {
  const files = await storedData<StoredFiles>(`${name}-2050c415`);
  return (await import(`data:text/javascript;base64,${files[file]}`)) as T;
}

/** The page is offline, and the restore has lost its write in each room. */
async function start(count: number, client: Partial<ClientPage['client']> = {}) {
  const world = new RoomsWorld({
    seed: 1,
    app: appOf(product),
    jobs: hostJobs(),
    brokers: 1,
    servers: 1,
  });
  await world.start();
  const restore = await backUp(world);
  const page = new ClientPage(world, 'ann');
  page.client = { ...page.client, ...client };
  const front = page.front();
  await page.lead();
  for (let value = 0; value < count; value++)
    void front.room(`team/${value}`).publish('chat', { value });
  await world.result(front.flush());
  page.setOffline(true);
  await restore();
  page.received.length = 0;
  return {
    ...{ world, page, front },
    written: (): number => page.received.filter((type) => type === 'written').length,
    async comeBack(): Promise<void> {
      page.setOffline(false);
      await world.until(() => front.getSnapshot().connection === 'online');
    },
  };
}

it('gets 200 rooms back in seconds from a server of 0.3.0', async () => {
  const earlier = await earlierModule<EarlierServer>('rooms-server', 'server.mjs');
  const { world, page, front, written, comeBack } = await start(200);
  const node = world.servers[0]!;
  node.kill();
  node.store.lose();
  const { environment, network } = world;
  const { process, cluster } = startClient(environment, node.machine, 'earlier server');
  const logger = silentLogger;
  const engine = node.store.mount(process);
  const server = earlier.startRoomServer({
    app: appOf(earlier),
    cluster: new earlier.Cluster(cluster.host, { bootstrap: environment.bootstrap }),
    stores: earlier.openStores({ ...cluster.host, engine, logger, memoryBytes: 2 ** 20 }),
    logger,
  });
  await world.result(server.ready);
  network.listen(process, { host: node.machine, port: ROOMS_PORT }, (connection) =>
    server.accept(connection, async () => ({ user: { id: 'ann' } })),
  );
  await comeBack();
  const startMs = world.scheduler.nowMs;
  await world.result(front.flush());
  expect([written(), front.getSnapshot().refused, page.errors]).toEqual([200, 0, []]);
  expect(world.scheduler.nowMs - startMs).toBeLessThan(7_000);
});

it.each(['RoomSession', 'RoomFront'] as const)('does not hang with a %s of 0.3.0', async (part) => {
  const earlier = await earlierModule<ClientPage['client']>('rooms-client', 'client.mjs');
  const { world, page, front, written, comeBack } = await start(10, { [part]: earlier[part] });
  await comeBack();
  await world.result(front.flush());
  if (part === 'RoomSession')
    expect((await world.result(front.verifiedUnsent())).unchecked).toBeGreaterThan(0);
  await world.until(() => written() === 10);
  await world.result(front.flush());
  expect(page.errors).toEqual([]);
});
