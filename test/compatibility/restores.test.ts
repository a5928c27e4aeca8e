/** Opens the notes of a restarted database and of a state topic that has gone back (restores/make.mjs). */
import type { Confinement } from '@odradek/rooms/bridges';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import { open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { appOf, finish } from './restores/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it('a device reports the lost call of eab12737, and a handler doubts its previous row', async () => {
  const data = await storedData<Record<'server' | 'device', StoredFiles>>('restores-eab12737');
  await using server = await temporaryFolder();
  await using device = await temporaryFolder();
  await unpack(data.server, server.path);
  await unpack(data.device, device.path);
  const handled: unknown[] = [];
  const app = appOf({ handle: (change) => void handled.push(change) });
  await using broker = await startBroker({ app, port: 0, dataDir: server.path });
  await using site = await siteOf(broker);
  const url = `ws://127.0.0.1:${site.port}/bus`;
  await using rooms = await open({
    name: 'tasks',
    user: 'ann',
    url,
    storage: fileStorage(device.path),
  });
  const refused: unknown[] = [];
  rooms.onRefused((write) => refused.push(write));
  await expect.poll(() => refused).toMatchObject([{ errorName: 'Superseded', value: 'a' }]);
  await expect.poll(() => handled).toMatchObject([{ value: 'second', isPreviousLost: true }]);
});

it.each(['61bfb001', 'f5c7c2da'])(
  'a call of %s that was made on a noted loss is refused, and a new one runs',
  async (commit) => {
    const data = await storedData<Record<'server' | 'device', StoredFiles>>(`losses-${commit}`);
    await using server = await temporaryFolder();
    await using device = await temporaryFolder();
    await unpack(data.server, server.path);
    await unpack(data.device, device.path);
    const called: unknown[] = [];
    const app = appOf({ incarnation: 'second', onCall: ({ args }) => void called.push(args) });
    await using broker = await startBroker({ app, port: 0, dataDir: server.path });
    expect(await broker.bridgePort().logOf('db').unmended()).toBeUndefined();
    await using site = await siteOf(broker);
    const url = `ws://127.0.0.1:${site.port}/bus`;
    const storage = fileStorage(device.path);
    await using rooms = await open({ name: 'tasks', user: 'ann', url, storage });
    const refused: unknown[] = [];
    rooms.onRefused((write) => refused.push(write));
    await expect.poll(() => refused).toMatchObject([{ errorName: 'Superseded', value: 'a' }]);
    await rooms.room('team').mutate(finish, 'b');
    await expect.poll(() => called[0]).toBe('b');
  },
);

it('a lost call of 99fb8bde may show only the value that its proof is of', async () => {
  const data = await storedData<Record<'server' | 'device', StoredFiles>>('shown-proof-99fb8bde');
  await using server = await temporaryFolder();
  await using device = await temporaryFolder();
  await unpack(data.server, server.path);
  await unpack(data.device, device.path);
  const confinements: Confinement[] = [];
  const app = appOf({ incarnation: 'first', onConfined: (it) => void confinements.push(it) });
  await using broker = await startBroker({ app, port: 0, dataDir: server.path });
  await using site = await siteOf(broker);
  const url = `ws://127.0.0.1:${site.port}/bus`;
  const storage = fileStorage(device.path);
  await using _rooms = await open({ name: 'tasks', user: 'ann', url, storage });
  await until(() => confinements.length > 0);
  const row = { room: 'team', topic: 'tasks', key: 'a', version: 1, isOfTable: true };
  const judge = (value: string) => confinements[0]!.whyExceeded([{ ...row, value }]);
  expect(await judge('"done"')).toBeUndefined();
  expect(await judge('"secret"')).toContain('other values');
});

it.each(['hold-708ccce1', 'parents-hold-217d9e27'])(
  '%s keeps its user waiting until it ends',
  async (name) => {
    const data = await storedData<Record<'server', StoredFiles>>(name);
    await using server = await temporaryFolder();
    await unpack(data.server, server.path);
    await using broker = await startBroker({ app: appOf({}), port: 0, dataDir: server.path });
    await broker.room('team').publish('tasks', { key: 'a', value: 'first' });
    const readers: string[] = [];
    for (const id of ['ann', 'bob']) {
      const rows = (await broker.connectAs({ id })).room('team').rows('tasks');
      rows.subscribe(() => rows.get('a') && !readers.includes(id) && readers.push(id));
    }
    await expect.poll(() => readers).toEqual(['bob']);
    const log = broker.bridgePort().logOf('db');
    const [hold] = log.reconciliationHolds();
    expect(hold!.topics).toEqual(['tasks']);
    await log.endReconciliationHold(hold!);
    await expect.poll(() => readers).toEqual(['bob', 'ann']);
  },
);

it('a hold for readers of dad4550f counts once the server has read its topic', async () => {
  const data = await storedData<Record<'server', StoredFiles>>('readers-hold-dad4550f');
  await using server = await temporaryFolder();
  await unpack(data.server, server.path);
  await using broker = await startBroker({ app: appOf({}), port: 0, dataDir: server.path });
  const room = broker.room('team');
  await room.preload('tasks', { user: { id: 'ann' } });
  await room.get('tasks', 'a');
  const order: string[] = [];
  const preloadAs = (id: string) =>
    room.preload('tasks', { user: { id } }).then(() => order.push(id));
  const ofAnn = preloadAs('ann');
  await preloadAs('bob');
  const log = broker.bridgePort().logOf('db');
  order.push('end');
  await log.endReconciliationHold(log.reconciliationHolds()[0]!);
  await ofAnn;
  expect(order).toEqual(['bob', 'end', 'ann']);
});
