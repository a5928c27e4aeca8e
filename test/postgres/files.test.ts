/** Tests that rows which follow Postgres can refer to files. */
import { postgres } from '@odradek/postgres';
import { defineApp, isFileRef, mutation, topic, type FileRef } from '@odradek/rooms/strict';
import { openRooms } from 'odradek/app';
import { attach as attachBlob, readFile, uploads } from 'odradek/files';
import { fileStorage } from 'odradek/storage';
import { startTestBroker } from 'odradek/testing';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { brokerWith, newPlace, odradek } from '../files/stores/servers.ts';
import { startLink } from '../page/files/link.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres } from '../support/postgres-server.ts';

const file = z.custom<FileRef>(isFileRef);
const Issue = z.object({ id: z.string(), secret: z.boolean(), photo: file.nullable() });
const issues = topic('issues', { keep: 'latest', value: Issue, files: ['photo'] });
const create = mutation('create', { topic: issues, args: Issue, run() {} });

it('takes the rights of a file from a jsonb column, and judges the arguments of a call', async () => {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  await using _pool = { [Symbol.asyncDispose]: () => pool.end() };
  await pool.query('create table issues (id text primary key, secret boolean, photo jsonb)');
  const db = postgres(pool);
  await db.syncTable('issues', { topic: issues, room: "'team'" });
  const insert = db.mutation(create, async (tx, { id, secret, photo }) => {
    await tx.query('insert into issues values ($1, $2, $3)', [id, secret, photo]);
  });
  const app = defineApp({
    topics: { issues },
    authenticate: () => undefined,
    rooms: {
      team: {
        read: () => true,
        view: { issues: ({ id }, { value }) => id === 'ann' || !value.secret },
        attach: (_, it) => it.file.type === 'text/plain',
        mutations: [insert],
      },
    },
  });
  await using broker = await startTestBroker({ app, logger: quietLogger('files') });
  const bridge = db.bridge(broker);
  await using _bridge = { [Symbol.asyncDispose]: () => bridge.stop() };
  await bridge.caughtUp();

  const room = broker.room('team');
  const attach = (type: string) =>
    room.attach(Buffer.from('hello'), { name: 'ä "b".txt', type, owner: 'ann' });
  const photo = await attach('text/plain');
  const call = (user: string, id: string, given = photo) =>
    room.mutate(create, { id, secret: true, photo: given }, { user: { id: user } });
  async function readAs(id: string): Promise<string> {
    let text = '';
    for await (const chunk of await room.readFile(photo, { user: { id } }))
      text += Buffer.from(chunk);
    return text;
  }
  const change = (sql: string) => pool.query(sql).then(() => bridge.caughtUp());

  await call('ann', 'a');
  expect(await readAs('ann')).toBe('hello');
  await expect(readAs('bob')).rejects.toMatchObject({ problem: 'Missing' });
  await expect(call('bob', 'b')).rejects.toThrow('you may refer only');
  await expect(call('ann', 'c', await attach('text/html'))).rejects.toThrow('may not attach');
  expect((await pool.query('select id from issues')).rows).toEqual([{ id: 'a' }]);

  await change('update issues set secret = false');
  expect(await readAs('bob')).toBe('hello');
  await call('bob', 'd');
  await change('update issues set photo = null');
  await expect(readAs('ann')).rejects.toMatchObject({ problem: 'Missing' });

  await using ann = await broker.connectAs({ id: 'ann' });
  await using bob = await broker.connectAs({ id: 'bob' });
  const ofPage = await attachBlob(ann.room('team'), new Blob(['page'], { type: 'text/plain' }));
  const callFrom = async (page: typeof ann, id: string) =>
    (await page.room('team').mutate(create, { id, secret: true, photo: ofPage })).settled();
  expect(await callFrom(ann, 'e')).toMatchObject({ state: 'sent' });
  await uploads(ann).flush();
  expect(await callFrom(bob, 'f')).toMatchObject({ errorName: 'NotAllowed' });
  await change('update issues set secret = false');
  expect(await (await readFile(bob.room('team'), ofPage)).text()).toBe('page');
});

it("keeps a device's file while a restored log waits for a row that the app's backend has stored", async () => {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  await using _pool = { [Symbol.asyncDispose]: () => pool.end() };
  await pool.query('create table issues (id text primary key, secret boolean, photo jsonb)');
  const db = postgres(pool);
  await db.syncTable('issues', { topic: issues, room: "'team'" });
  const app = defineApp({
    topics: { issues },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true, attach: () => true } },
  });
  const at = await newPlace();
  const lost = await brokerWith({ app, dataDir: at('data') });
  const first = db.bridge(lost);
  await first.caughtUp();
  expect((await odradek(['backup', at('backup'), '-d', at('data')])).said).toMatch(/^exit 0/);
  await using link = await startLink(Number(new URL(lost.url!).port));
  const storage = fileStorage(at('device'));
  await using rooms = await openRooms({ name: 'app', user: 'ann', url: link.url, storage });
  const photo = await attachBlob(rooms.room('team'), new Blob(['only copy']));
  await pool.query("insert into issues values ('a', false, $1)", [photo]);
  await first.caughtUp();
  await uploads(rooms).flush();
  await first.stop();
  await lost.stop();
  await expect.poll(rooms.getSnapshot).not.toMatchObject({ connection: 'online' });

  expect((await odradek(['restore', at('backup'), '-d', at('new')])).said).toMatch(/^exit 0/);
  const restored = await brokerWith({ app, dataDir: at('new') });
  link.serverPort = Number(new URL(restored.url!).port);
  rooms.resume();
  await expect.poll(rooms.getSnapshot).toMatchObject({ connection: 'online' });
  await expect(rooms.signOut()).rejects.toMatchObject({ name: 'UnsentRecords', pending: 1 });

  const second = db.bridge(restored);
  await using _bridge = { [Symbol.asyncDispose]: () => second.stop() };
  await second.caughtUp();
  await uploads(rooms).flush();
  expect(await rooms.signOut()).toEqual({ isErased: true });
  const bytes = await (await restored.room('team').readFile(photo)).bytes();
  expect(Buffer.from(bytes).toString()).toBe('only copy');
});
