/** Tests `openRooms` in Node. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import type { Connection, Dial } from '@odradek/ports';
import { expect, it, onTestFinished } from 'vitest';
import { UnsentRecords } from '../../../packages/node/src/entries/app.ts';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { defineStorage, fileStorage } from '../../../packages/node/src/entries/storage.ts';
import { storageContract } from '../../../packages/node/src/entries/testing.ts';
import { dialerInNode } from '../../../packages/node/src/room-client.ts';
import type { RoomsOpener } from '../../../packages/web/src/rooms/device-rooms.ts';
import { READER } from '../../readme/run-block.ts';
import { messages, siteOf, tasks, teamApp } from '../hosting/team-site.ts';
import { offline, open, textIn, tokenOf, useStage } from './stage.ts';

const stage = useStage();
const optionsIn = (folder = stage.folder()) => ({
  name: 'app',
  url: stage.site.url,
  storage: fileStorage(folder),
});
const as = (user: string) => ({ credentials: async () => tokenOf(user) });

it('passes the contract, and leaves no file', async () => {
  const folder = stage.folder();
  await Promise.all(storageContract(fileStorage(folder)).map(({ run }) => run()));
  expect(readdirSync(folder)).toEqual([]);
});

it('opens the storage of the user whom the token in the url names', async () => {
  const options = optionsIn();
  const urlOf = (user: string) => `${options.url}?token=${tokenOf(user)}`;
  for (const user of ['ann', 'bob', 'ann']) {
    await using rooms = await open({ ...options, url: urlOf(user) });
    expect([undefined, user]).toContain(rooms.getSnapshot().user?.id);
    await expect
      .poll(rooms.getSnapshot)
      .toMatchObject({ connection: 'online', user: { id: user } });
  }
  await expect(open({ ...options, user: 'ann', url: urlOf('bob') })).rejects.toThrow(
    'another user has signed in',
  );
});

it('keeps the writes of a first visit for their user while another one comes', async () => {
  const options = optionsIn();
  const urlOf = (user: string) => `${options.url}?token=${tokenOf(user)}`;
  const unreachable: Dial = () => Promise.reject(new Error('no network'));
  const { openRooms } = options.storage as unknown as RoomsOpener;
  const first = await openRooms({ ...options, url: urlOf('ann') }, unreachable);
  await first.room('team/ann+bob+first').publish('messages', { value: 'of ann' });
  await first.close();
  const authors = async () =>
    (await stage.broker.room('team/ann+bob+first').read(messages)).map(({ author }) => author);
  for (const [user, expected] of [
    ['bob', []],
    ['ann', ['ann']],
  ] as const) {
    await using rooms = await open({ ...options, url: urlOf(user) });
    await expect.poll(rooms.getSnapshot).toMatchObject({ connection: 'online', pending: 0 });
    expect(await authors()).toEqual(expected);
  }
});

it('sends and counts what a user has written after a start without `user`', async () => {
  const folder = stage.folder();
  const options = { ...optionsIn(folder), url: `${stage.site.url}?token=${tokenOf('ann')}` };
  const room = 'team/ann+bob+further';
  let isUp = true;
  const connections: Connection[] = [];
  const direct = await dialerInNode(options.url, {});
  const dial: Dial = async () => {
    if (!isUp) throw new Error('no network');
    connections.push(await direct());
    return connections.at(-1)!;
  };
  const { openRooms } = options.storage as unknown as RoomsOpener;
  await (await open({ ...options, user: 'ann' })).close();
  const guest = await openRooms(options, dial);
  await expect.poll(guest.getSnapshot).toMatchObject({ connection: 'online' });
  isUp = false;
  for (const connection of connections) connection.destroy();
  await guest.room(room).publish('messages', { value: 'left behind' });
  await guest.close();

  const rooms = await openRooms({ ...options, user: 'ann' }, dial);
  await expect(rooms.signOut()).rejects.toMatchObject({ name: 'UnsentRecords', pending: 1 });
  expect(rooms.getSnapshot().pending).toBe(1);
  isUp = true;
  await rooms.flush();
  expect(await stage.broker.room(room).read(messages)).toMatchObject([{ author: 'ann' }]);
  await rooms.signOut();
  expect(textIn(folder)).not.toContain('left behind');
});

it('takes no write after its folder was deleted', async () => {
  const folder = stage.folder();
  await using rooms = await open({ ...optionsIn(folder), user: 'ann' });
  rmSync(folder, { recursive: true });
  await expect(rooms.room('team/ann').publish('messages', { value: 1 })).rejects.toThrow(
    'was deleted',
  );
});

it('keeps out a second process, and loses no write of one that is killed', async () => {
  const folder = stage.folder();
  const program = `
    import { openRooms } from 'odradek/app';
    import { fileStorage } from 'odradek/storage';
    const [, folder, url] = process.argv;
    const rooms = await openRooms({ name: 'app', url, user: 'ann', storage: fileStorage(folder) });
    for (let value = 0; ; value++) {
      await rooms.room('team/ann+killed').publish('messages', { value });
      process.stdout.write('.');
    }`;
  const child = spawn(
    process.execPath,
    ['--input-type=module', '-e', program, folder, stage.site.url],
    { cwd: READER, stdio: ['ignore', 'pipe', 'inherit'] },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  let resolved = 0;
  child.stdout.on('data', (dots: Buffer) => (resolved += dots.length));
  await once(child.stdout, 'data');
  await expect(open(optionsIn(folder))).rejects.toThrow('are open already');
  child.kill('SIGKILL');
  await once(child, 'close');
  await using rooms = await open({
    ...optionsIn(folder),
    user: 'ann',
    headers: { cookie: tokenOf('ann') },
  });
  await rooms.flush();
  const stored = await stage.broker.room('team/ann+killed').read(messages, { last: 1000 });
  expect(stored.length).toBeGreaterThanOrEqual(resolved);
  expect(stored.map(({ value }) => value)).toEqual([...stored.keys()]);
});

it('shows its copies offline, keeps users apart, and signs out', async () => {
  const folder = stage.folder();
  const options = optionsIn(folder);
  const visit = async (login: object) => {
    const rooms = await open({ ...options, ...login });
    const rows = rooms.room('team/ann').rows(tasks);
    rows.subscribe(() => {});
    await expect.poll(() => rows.getLoading().isReady || rows.getLoading().error).toBeTruthy();
    return { rooms, keys: [...rows.getSnapshot().rows.keys()].toSorted() };
  };
  await stage.broker.room('team/ann').publish(tasks, { key: 'copied', value: { owner: 'ann' } });
  await (await visit(as('ann'))).rooms.close();
  const ann = await visit({ credentials: offline });
  await ann.rooms.room('team/ann').publish(tasks, { key: 'unsent', value: { owner: 'ann' } });
  const bob = await visit(as('bob'));
  expect([ann.keys, bob.keys, bob.rooms.getSnapshot().pending]).toEqual([['copied'], [], 0]);
  expect(ann.rooms.getSnapshot()).toMatchObject({
    connection: 'closed',
    problems: [expect.stringContaining('opened again')],
  });
  await bob.rooms.signOut();

  const mistaken = await open({ ...options, user: 'ann', headers: { cookie: tokenOf('bob') } });
  await expect.poll(() => mistaken.getSnapshot().closed).toBe('otherUser');
  await expect(
    open({ ...options, user: 'ann', url: `${options.url}/other` }),
  ).rejects.toMatchObject({ errorName: 'OtherApp' });

  const back = await open({ ...options, user: 'ann', credentials: offline });
  expect(back.getSnapshot()).toMatchObject({ pending: 1, isDurable: true });
  await expect(back.signOut()).rejects.toBeInstanceOf(UnsentRecords);
  expect(textIn(folder)).toContain('unsent');
  expect(await back.signOut({ discardUnsent: 1 })).toEqual({ isErased: true });
  expect(back.getSnapshot().closed).toBe('signedOut');
  expect(textIn(folder)).not.toMatch(/unsent|copied|ann/);
});

it('finishes a sign-out at the next start', async () => {
  const folder = stage.folder();
  const options = { ...optionsIn(folder), user: 'ann' };
  const storage = defineStorage({
    ...options.storage,
    erase: () => Promise.reject(new Error('busy')),
  });
  await expect((await open({ ...options, storage })).signOut()).rejects.toThrow('busy');
  expect(readdirSync(folder)).toContain('app.odradek');
  await (await open(options)).close();
  expect(readdirSync(folder)).not.toContain('app.odradek');
});

it('leaves no removed text in its files while it is open', async () => {
  const folder = stage.folder();
  const storage = await fileStorage(folder).open('app');
  onTestFinished(() => storage.close());
  // In this order SQLite moves cells between pages, which leaves copies that `secure_delete` misses.
  const keys = Array.from(
    { length: 3000 },
    (_, at) => `${(at * 7919) % 3001}${at % 3 ? 'secret' : 'kept'}`,
  );
  await storage.transact('strict', async (all) =>
    keys.forEach((key, at) => all.put('t', key, key.repeat(at % 20))),
  );
  await storage.transact('strict', async (all) => {
    for (const key of keys.toSorted()) if (key.endsWith('secret')) all.delete('t', key);
  });
  await expect.poll(() => textIn(folder).includes('secret')).toBe(false);
  expect(await storage.transact('read', (all) => all.list('t'))).toHaveLength(1000);
});

it.each([
  [{ name: '../app' }, '`name` must have'],
  [{ url: '/bus' }, 'outside a page'],
  [{ user: '' }, '`user` must be'],
  [{ storage: {} }, 'defineStorage'],
  [{ debug: true }, 'debugLog'],
  [{ rooms: '' }, 'is unknown'],
])('refuses %j', async (wrong, message) => {
  await expect(open({ ...optionsIn(), ...wrong } as never)).rejects.toThrow(message);
});

it('closes the rooms if a URL parameter that has changed offline leads to another app', async () => {
  const storage = fileStorage(stage.folder()) as unknown as RoomsOpener;
  await using broker = await startBroker({
    app: teamApp({ authenticate: () => ({ id: 'ann' }) }),
  });
  await using staging = await siteOf(broker);
  const errors: unknown[] = [];
  let dial: Dial = await dialerInNode(stage.site.url, {});
  const visit = (query: string) =>
    storage.openRooms(
      { name: 'app', url: stage.site.url + query, ...as('ann'), onError: (it) => errors.push(it) },
      (...address) => dial(...address),
    );
  const first = await visit('?x=1');
  await expect.poll(() => first.getSnapshot().connection).toBe('online');
  await first.close();
  dial = () => Promise.reject(new Error('no network'));
  const second = await visit('?x=2');
  await second.room('team/ann').publish(messages, { value: 'borrowed' });
  dial = await dialerInNode(staging.url, {});
  second.resume();
  await expect.poll(() => second.getSnapshot().connection).toBe('closed');
  await second.close();
  expect(errors).toMatchObject([{ errorName: 'OtherApp' }]);
  expect(await broker.room('team/ann').read(messages)).toEqual([]);
});

it('asks the URL of an offline write for its app, and then sends the write', async () => {
  const options = { ...optionsIn(), ...as('ann') };
  const at = (query: string) => ({ ...options, url: stage.site.url + query });
  const first = await open(at('?x=1'));
  await expect.poll(() => first.getSnapshot().connection).toBe('online');
  await first.close();
  const opener = options.storage as unknown as RoomsOpener;
  const second = await opener.openRooms(at('?x=2'), () => Promise.reject(new Error('no network')));
  await second.room('team/ann').publish(messages, { value: 'made at x=2' });
  await second.close();
  await using third = await open(at('?x=1'));
  await third.flush();
  expect(await stage.broker.room('team/ann').read(messages)).toContainEqual(
    expect.objectContaining({ value: 'made at x=2' }),
  );
});
