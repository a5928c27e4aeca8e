/** Opens data of the commits that first wrote a format (docs/internals/architecture.md). make-first-data.mjs has stored it. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, topic as describeTopic, type Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { defineApp } from '@odradek/rooms/app';
import { openNodeVolume } from '@odradek/storage/node';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { startSite } from '../page/page.ts';
import { COMMAND } from '../support/broker-process.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { storedData, unpack } from './stored-data.ts';

async function serving(dataDirectory: string) {
  const broker = await startInProcess({ dataDirectory });
  const bus = await connect({ host: createClientHost(), brokers: broker.bootstrap });
  const close = async (): Promise<void> => {
    await bus.close();
    await broker.stop();
  };
  return { broker, bus, [Symbol.asyncDispose]: close };
}

async function firstValues(bus: Bus, topic: string, count: number): Promise<readonly unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of bus.consume(describeTopic(topic, { value: 'string' }), {
    from: 'earliest',
  }))
    if (values.push(value) === count) break;
  return values;
}

it('a backup of format 1 is restored', async () => {
  await using folder = await temporaryFolder();
  const [backup, data] = [join(folder.path, 'backup'), join(folder.path, 'data')];
  await unpack(await storedData('backup-81d0d077'), backup);
  expect(
    await run(process.execPath, [COMMAND, 'restore', backup, '--data-dir', data]),
  ).toMatchObject({ code: 0 });
  await using server = await serving(data);
  expect(await firstValues(server.bus, 'words', 2)).toEqual(['one', 'two']);
});

it('a queue of format 2 writes the dead letter that was waiting, and delivers only the new job', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('dead-letters-78d966bf'), folder.path);
  await using server = await serving(folder.path);
  const { bus } = server;
  await bus.admin.createTopic({
    name: 'dlq.jobs',
    configs: { 'errors.deadletterqueue.group.enable': 'true' },
  });
  const handled: unknown[] = [];
  void bus.queue('jobs', { group: 'workers' }).each(({ value }) => void handled.push(value));
  expect(await firstValues(bus, 'dlq.jobs', 1)).toEqual(['"rejected"']);
  await expect.poll(() => bus.admin.listShareGroupOffsets('workers')).toMatchObject([{ lag: 0 }]);
  expect(handled).toEqual(['new']);
  expect((await bus.admin.listGivenUp('workers')).partitions).toMatchObject([
    { rejected: 1, waiting: 0 },
  ]);
});

it('a log with an erasure checkpoint of format 1 goes on erasing', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('erasure-f85ae135'), folder.path);
  await using server = await serving(folder.path);
  const { bus } = server;
  expect(await firstValues(bus, 'notes', 2)).toEqual(['of b', 'of c']);
  const notes = describeTopic('notes', { key: 'string', value: 'string', tombstones: true });
  await bus.send(notes, { key: 'b|', value: null, headers: { 'odradek.mark': 'deleted' } });
  await until(async () => (await firstValues(bus, 'notes', 1))[0] === 'of c');
});

it('a journal of format 1 is replayed', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('journal-3ca74902'), folder.path);
  await using server = await serving(folder.path);
  expect(await firstValues(server.bus, 'words', 2)).toEqual(['one', 'two']);
});

it('a marker of format 1 shows that the journal is missing', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('journal-marker-7c40f43a'), folder.path);
  await rm(join(folder.path, '~replace-journal'), { recursive: true });
  await expect(openNodeVolume({ directory: folder.path })).rejects.toThrow(/journal .* is missing/);
});

it('topics with rooms of format 1 have their authors, rows, read markers and deletions', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('room-topics-cf0b7a31'), folder.path);
  const app = defineApp({
    topics: [
      describeTopic('messages', { keep: 'forever' }),
      describeTopic('tasks', { keep: 'latest' }),
    ],
    authenticate: () => undefined,
    rooms: { team: { read: () => true } },
  });
  await using broker = await startBroker({ app, dataDir: folder.path });
  await broker.room('team').publish('messages', { value: 'new', author: 'bob' });
  expect(await broker.room('team').read('messages')).toMatchObject([
    { author: 'bob', value: 'read' },
    { author: 'bob', value: 'unread' },
    { author: 'ada', value: 'own' },
    { author: 'bob', value: 'new' },
  ]);
  expect(await broker.room('team').read('tasks')).toMatchObject([{ key: 'a', value: { x: 1 } }]);
  expect((await broker.listRooms('tasks')).rooms).toMatchObject([{ room: 'team' }]);
  await using ada = await broker.connectAs({ id: 'ada' });
  const unread = ada.room('team').unread('messages');
  unread.subscribe(() => {});
  await expect.poll(unread.getSnapshot).toBe(2);
});

const PAGE = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { BusNetwork, openBus } from '@odradek/web/bus';
  app.restore = restoreStorage;
  app.readRoom = async () => {
    const network = new BusNetwork();
    network.cut('server');
    await using bus = await openBus({ name: 'chat', user: 'ada', upstream: '/bus', network });
    const room = bus.room('team');
    const ready = (store, isReady = (it) => it.isReady) =>
      new Promise((resolve) => store.subscribe(() => isReady(store.getSnapshot()) && resolve(store.getSnapshot())));
    return {
      messages: (await ready(room.timeline('messages'))).messages.map((it) => [it.value, it.author, it.isPending]),
      row: (await ready(room.rows('tasks'))).rows.get('a').value,
      unread: await ready(room.unread('messages'), (count) => count > 0),
      refused: (await new Promise((resolve) => bus.onRefused(resolve))).value,
      pending: bus.getSnapshot().outbox.pending,
    };
  };
  app.visit = async (options) => {
    await using bus = await openBus(options);
    await bus.flush();
    for await (const { value } of bus.consume('drafts', { from: 'earliest' })) return value;
  };
`;

it('a register of format 1 gives each user their own drafts and unsent records', async () => {
  await using folder = await temporaryFolder();
  await using server = await serving(folder.path);
  await using site = await startSite({ code: PAGE });
  const { page } = await site.open('');
  await page.evaluate(`app.restore(${JSON.stringify(await storedData('users-96b352fc'))})`);
  const upstream = `ws://127.0.0.1:${server.broker.addresses.http!.port}`;
  for (const name of ['opfs', 'indexeddb'])
    for (const user of ['bob', 'ada']) {
      const draft = await page.evaluate(`app.visit(${JSON.stringify({ name, user, upstream })})`);
      expect(draft).toBe(`a draft of ${user}`);
      expect(await firstValues(server.bus, `orders-${name}-${user}`, 1)).toEqual([
        `"an order of ${user}"`,
      ]);
    }
});

it('the rooms of format 1 have their copies and their unsent writes', async () => {
  await using site = await startSite({ code: PAGE });
  const { page } = await site.open('');
  await page.evaluate(`app.restore(${JSON.stringify(await storedData('rooms-2f1e8c22'))})`);
  expect(await page.evaluate('app.readRoom()')).toEqual({
    messages: [
      ['unread', 'bob', false],
      ['sent', 'ada', false],
      ['pending', 'ada', true],
    ],
    row: { x: 2 },
    unread: 1,
    refused: 'refused',
    pending: 2,
  });
});
