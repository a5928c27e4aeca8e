/** Tests what becomes of the calls of a page when a restore of Postgres, mostly with the log, makes a private row public again. */
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres } from '@odradek/postgres';
import { defineApp, mutation, topic, type RefusedWrite } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { backUpBroker, restoreBroker } from '../../packages/node/src/backup.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import { open } from '../rooms/devices/stage.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import {
  poolOf,
  postgresProgram,
  startPostgres,
  type PostgresServer,
} from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const notes = topic('notes', { keep: 'latest' });
const posters = topic('posters', { keep: 'latest' });
const write = mutation('write', {
  topic: notes,
  args: z.tuple([z.string(), z.string()]),
  run: (tx, [id, text]) => tx.set(id, text),
});

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

let databases = 0;

/** Makes both backups, and opens a page that shows two rooms. The id `shout` publishes its text to everyone. */
async function start({ indexed = 'to_jsonb(id)', value = 'to_jsonb(text)', hasView = false } = {}) {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const at = (name: string): string => join(folder.path, name);
  const httpPort = await freePort();
  const database = `restored_${databases++}`;
  await run('psql', '-c', `create database ${database}`, server.urlOf());
  const url = server.urlOf(database);
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  await pool.query(`create table notes (id text primary key, readers text, text text, is_posted boolean);
    insert into notes values ('plan', 'all', '', false), ('menu', 'all', '', false),
      ('offer', 'board', '', true), ('agenda', 'board', '', false), ('notice', 'all', '', true);
    alter table notes add is_hidden boolean default false, add changed_at timestamptz`);
  const db = postgres(pool);
  await db.syncTable('notes', { topic: notes, room: "'notes/' || readers", value });
  await db.syncTable('notes', {
    topic: posters,
    room: "'notes/all'",
    value: `case when is_posted then ${value} end`,
  });
  // This audience shows nothing that a call changes.
  await db.syncTable('notes', {
    topic: posters,
    name: 'ids',
    room: "'notes/index'",
    value: indexed,
  });
  const writeInSql = db.mutation(write, async (tx, args) => {
    await tx.query('update notes set text = $2, changed_at = now() where id = $1', args);
    if (args[0] === 'shout')
      await tx.query("select odradek.publish('notes/all', 'notes', $1, to_jsonb($2::text))", args);
  });
  const app = defineApp({
    topics: [notes, posters],
    authenticate: () => ({ id: 'bob' }),
    rooms: {
      'notes/:readers': {
        read: () => true,
        mutations: [writeInSql],
        ...(hasView && { view: { notes: () => true } }),
      },
    },
  });
  async function serve(dataDir: string) {
    const broker = await startBroker({ app, port: 0, httpPort, dataDir, logger: quietLogger('') });
    const bridge = db.bridge(broker);
    const stop = (): Promise<void> => bridge.stop().then(() => broker.stop());
    onTestFinished(stop);
    await bridge.caughtUp();
    return { bridge, stop };
  }

  await (await serve(at('log'))).stop();
  cpSync(at('log'), at('copy'), { recursive: true });
  await backUpBroker(at('log'), at('backup'));
  await run('pg_dump', '-Fc', '-f', at('dump'), url);
  const lost = await serve(at('log'));
  const rooms = await open({
    name: 'notes',
    user: 'bob',
    url: `ws://127.0.0.1:${httpPort}/bus`,
    storage: fileStorage(at('device')),
  });
  onTestFinished(() => rooms[Symbol.asyncDispose]());
  const refused: RefusedWrite[] = [];
  rooms.onRefused((it) => refused.push(it));
  const ofAll = rooms.room('notes/all').rows(posters);
  const ofBoard = rooms.room('notes/board').rows(notes);
  for (const rows of [ofAll, ofBoard]) rows.subscribe(() => {});
  await until(() => ofAll.get('offer') !== undefined && ofBoard.get('offer') !== undefined);
  return {
    ...{ pool, lost, ofAll, ofBoard },
    call: (readers: string, id: string, text: string) =>
      rooms.room(`notes/${readers}`).mutate(write, [id, text]),
    /** Restores Postgres, and starts the servers with this log. */
    async restore(log: 'copy' | 'backup' | 'log'): Promise<void> {
      await run('pg_restore', '--clean', '-d', url, at('dump'));
      if (log === 'backup') await restoreBroker(at('backup'), at('log'), { mayReplace: true });
      await serve(at(log === 'copy' ? 'copy' : 'log'));
      rooms.resume();
    },
    /** Waits until Postgres has so many verdicts, and the page has heard of the refusals among them. */
    async outcomeOf(count: number) {
      await until(async () => {
        const { rows } = await pool.query(
          'select verdict from odradek.calls where verdict is not null',
        );
        const refusals = rows.filter(({ verdict }) => 'reason' in JSON.parse(verdict));
        return rows.length === count && refusals.length === refused.length;
      });
      const { rows } = await pool.query("select text from notes where text <> '' order by 1");
      const refusals = refused.map((it) => `${it.errorName} ${(it.value as string[])[1]}`);
      return { texts: rows.map(({ text }) => text), refusals: refusals.toSorted() };
    },
  };
}

it('repeats an accepted call, and puts no secret into a row that is public again', async () => {
  const { pool, lost, ofBoard, call, restore, outcomeOf } = await start();
  await pool.query("update notes set readers = 'board', is_posted = false where id <> 'menu'");
  await until(() => ofBoard.get('plan') !== undefined);
  for (const [readers, id, text] of [
    ['all', 'menu', 'soup'],
    ['board', 'plan', 'moved'],
    ['board', 'offer', 'unposted'],
    ['board', 'shout', 'published'],
    ['board', 'agenda', 'budget'],
  ] as const)
    expect(await (await call(readers, id, text)).settled()).toMatchObject({ state: 'sent' });
  await lost.stop();
  await call('board', 'plan', 'pending');
  await restore('copy');
  expect(await outcomeOf(6)).toEqual({
    texts: ['budget', 'soup'],
    refusals: ['moved', 'pending', 'published', 'unposted'].map((it) => `Superseded ${it}`),
  });
});

it.each([
  ['Postgres and the log', 'backup'],
  ['Postgres alone', 'log'],
] as const)(
  'lets the pending calls of a tab that had seen the loss in another room show nothing, after a restore of %s',
  async (_, log) => {
    const { pool, lost, ofAll, call, restore, outcomeOf } = await start();
    await pool.query('update notes set is_posted = false');
    await until(() => ofAll.get('offer') === undefined);
    await lost.stop();
    await call('board', 'offer', 'in a shown room');
    await call('desk', 'offer', 'in another room');
    await call('board', 'agenda', 'in its own room');
    await call('board', 'absent', 'nowhere');
    await restore(log);
    expect(await outcomeOf(4)).toEqual({
      texts: [],
      refusals: ['a shown room', 'another room', 'its own room'].map((it) => `Superseded in ${it}`),
    });
  },
);

it.each([
  ['its row', 'case when not is_hidden then to_jsonb(text) end'],
  ['its column', "jsonb_build_object('text', case when not is_hidden then text end)"],
  ['a part of its text', 'to_jsonb(case when is_hidden then left(text, 1) else text end)'],
])('repeats no call if a lost change had hidden %s in its own room', async (_, value) => {
  const { pool, lost, call, restore, outcomeOf } = await start({ value });
  await pool.query("update notes set is_hidden = true where id = 'plan'");
  await lost.bridge.caughtUp();
  await (await call('all', 'plan', 'secret')).settled();
  await (await call('all', 'menu', 'soup')).settled();
  await lost.stop();
  await restore('backup');
  expect(await outcomeOf(2)).toEqual({ texts: ['soup'], refusals: ['Superseded secret'] });
});

it('repeats no call that would show in another topic of its own room', async () => {
  const value = "case when readers = 'board' or is_posted then to_jsonb(text) end";
  const { pool, lost, ofAll, call, restore, outcomeOf } = await start({ value });
  await pool.query("update notes set is_posted = false where id = 'notice'");
  await until(() => ofAll.get('notice') === undefined);
  await (await call('all', 'notice', 'secret')).settled();
  await lost.stop();
  await restore('copy');
  expect(await outcomeOf(1)).toEqual({ texts: [], refusals: ['Superseded secret'] });
});

it('repeats calls that publish, and that store the time of their run', async () => {
  const value = "jsonb_build_object('text', text, 'at', changed_at, 'long', 9007199254740993)";
  const { lost, call, restore, outcomeOf } = await start({ value });
  for (const [id, text] of [
    ['menu', 'soup'],
    ['shout', 'hello'],
    ['menu', 'stew'],
  ] as const)
    await (await call('all', id, text)).settled();
  await lost.stop();
  await restore('backup');
  expect(await outcomeOf(3)).toEqual({ texts: ['stew'], refusals: [] });
});

it('repeats no call under a view, which may hide a row by a lost change of another', async () => {
  const { lost, call, restore, outcomeOf } = await start({ hasView: true });
  await (await call('all', 'menu', 'soup')).settled();
  await lost.stop();
  await restore('copy');
  expect(await outcomeOf(1)).toEqual({ texts: [], refusals: ['Superseded soup'] });
});

it('repeats no accepted call while an audience can change without a note', async () => {
  const { lost, call, restore, outcomeOf } = await start({
    indexed: "to_jsonb(current_setting('port'))",
  });
  await (await call('board', 'agenda', 'budget')).settled();
  await lost.stop();
  await restore('copy');
  expect(await outcomeOf(1)).toEqual({ texts: [], refusals: ['Superseded budget'] });
});
