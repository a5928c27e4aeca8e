/** A room server of release 0.3.0 runs beside one of this release, or takes its place. */
import { defineApp, mutation, query, table, topic } from '@odradek/rooms/strict';
import {
  ClientPage,
  backUp,
  startBoard,
  startClient,
  watched,
  type RoomsWorld,
} from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { askForLogin } from '../../packages/rooms/src/client/session/ask-server.ts';
import { ROOMS_PORT } from '../../packages/simulator/src/rooms/server-node.ts';
import { hideFields } from '../../packages/simulator/src/testing/client-page.ts';
import { startEarlierServer } from './earlier-server.ts';

const book = topic<number>('book', { keep: 'latest' });
const comments = table<string>(book, 'comments', { events: true });
const links = table<{ url: string }>(book, 'links', { indexes: { byUrl: ['url'] } });
const say = mutation('say', { topic: book, run: (tx) => tx.append(comments, 'hello') });
const appOf = (define: typeof defineApp) =>
  define({
    topics: { book, comments, links },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { firm: { read: () => true, mutations: [say] } },
  });

const startEarlier = async (world: RoomsWorld) => (await startEarlierServer(world, appOf)).server;

it('tells a page whose token it has', async () => {
  const world = await startBoard(appOf(defineApp), { servers: 1 });
  await world.result(world.servers[0]!.stop());
  await startEarlier(world);
  const { process, cluster } = startClient(world.environment, 'tab', 'tab');
  const dial = () =>
    world.network.dialFrom(process)({ host: world.servers[0]!.machine, port: ROOMS_PORT });
  const login = await world.result(askForLogin({ clock: cluster.host.clock, dial }));
  expect(login?.user?.id).toBe('ann');
});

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

it.each([
  ['the note', false],
  ['the proof', true],
])('tolerates %s of a repeated call', async (_, isLostAgain) => {
  const world = await startBoard(appOf(defineApp), { sharesPartitions: false });
  const node = world.servers[0]!;
  await world.result(node.server!.room('firm').publish(book, { key: 'a', value: 1 }));
  const restore = await backUp(world);
  const page = new ClientPage(world, 'ann');
  const room = page.front().room('firm');
  await page.lead();
  const visit = async (): Promise<void> => {
    page.setOffline(false);
    await world.wait(5000);
    page.setOffline(true);
  };
  page.setOffline(true);
  page.onConnection = (connection) => hideFields(connection, ['sequence']);
  await world.result(room.mutate(say));
  await visit();
  page.onConnection = () => {};
  await restore();
  await visit();

  if (isLostAgain) await restore();
  await world.result(node.stop());
  const earlier = await startEarlier(world);
  await visit();
  const values = (await world.result(earlier.room('firm').read(comments))).map((it) => it.value);
  expect([values, page.errors]).toEqual([['hello'], []]);
  expect(JSON.stringify(page.sent).includes('*=0')).toBe(isLostAgain);
  expect(await world.result(earlier.eraseAuthor('bob'))).toMatchObject({ isErased: true });
});

it('refuses a query that is too long for it, and the page stays connected', async () => {
  const world = await startBoard(appOf(defineApp), { sharesPartitions: false });
  await world.result(world.servers[0]!.stop());
  const earlier = await startEarlier(world);
  const page = new ClientPage(world, 'ann');
  const room = page.front().room('firm');
  const from = (gte: string) =>
    watched(query(room, links, { index: 'byUrl', where: { url: { gte } } }));
  const [short, beforeHello] = [from('a'), from('a'.repeat(20_000))];
  await page.lead();
  await world.until(() => short().isReady);
  const hellos = (): number => page.sent.filter(({ type }) => type === 'hello').length;
  const helloCount = hellos();
  const afterHello = from('"é'.repeat(100_000));
  await world.result(earlier.room('firm').publish(links, { key: 'b', value: { url: 'b' } }));
  await world.wait(60_000);
  const error = {
    errorName: 'InvalidRequest',
    message: expect.stringContaining('too long for a server of 0.3.0'),
  };
  expect([beforeHello().error, afterHello().error]).toMatchObject([error, error]);
  expect(short()).toMatchObject({ rows: [{ key: 'b' }], error: undefined });
  expect(hellos()).toBe(helloCount);
});

/** As 76ae87ce saves it for a list that has failed. */
const ERASURE_WATCH = {
  id: 1000,
  topic: 'book',
  after: { offset: 0, timestampMs: 1 },
  type: 'erasures',
  nextOffset: -1,
} as const;

it('lets a page connect again that was suspended with a watch for erasures', async () => {
  const world = await startBoard(appOf(defineApp), { sharesPartitions: false });
  await world.result(world.servers[0]!.stop());
  const earlier = await startEarlier(world);
  const page = new ClientPage(world, 'ann');
  const shown = watched(query(page.front().room('firm'), links, {}));
  await page.lead();
  await world.until(() => shown().isReady);
  const hellos = (): number => page.sent.filter(({ type }) => type === 'hello').length;
  const helloCount = hellos();
  const [connection, saved] = [...(await world.result(earlier.suspension.suspend()))][0]!;
  const rooms = saved.rooms.map((it) => ({ ...it, requests: [...it.requests, ERASURE_WATCH] }));
  const identify = async () => ({ user: saved.user });
  earlier.suspension.resume([{ connection, identify, saved: { ...saved, rooms } }]);
  await world.result(earlier.room('firm').publish(links, { key: 'b', value: { url: 'b' } }));
  await world.until(() => shown().rows.length === 1);
  expect([hellos(), page.errors]).toEqual([helloCount + 1, []]);
});
