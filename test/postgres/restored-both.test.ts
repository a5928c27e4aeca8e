/** Tests what becomes of the calls of a page when Postgres and the log are both restored. */
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres } from '@odradek/postgres';
import { defineApp, mutation, topic, type RefusedWrite } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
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

it('repeats an accepted call, and puts no pending secret into a row that is public again', async () => {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const at = (name: string): string => join(folder.path, name);
  const httpPort = await freePort();
  const pool = poolOf(server.urlOf());
  onTestFinished(() => pool.end());
  await pool.query(`create table notes (id text primary key, readers text, text text);
    insert into notes values ('plan', 'all', ''), ('menu', 'all', '')`);
  const db = postgres(pool);
  await db.syncTable('notes', {
    topic: notes,
    room: "'notes/' || readers",
    value: 'to_jsonb(text)',
  });
  const writeInSql = db.mutation(write, async (tx, args) => {
    await tx.query('update notes set text = $2 where id = $1', args);
  });
  const app = defineApp({
    topics: [notes],
    authenticate: () => ({ id: 'bob' }),
    rooms: { 'notes/:readers': { read: () => true, mutations: [writeInSql] } },
  });
  async function serve(dataDir: string) {
    const broker = await startBroker({ app, port: 0, httpPort, dataDir, logger: quietLogger('') });
    const bridge = db.bridge(broker);
    const stop = (): Promise<void> => bridge.stop().then(() => broker.stop());
    onTestFinished(stop);
    await bridge.caughtUp();
    return { broker, bridge, stop };
  }

  await (await serve(at('log'))).stop();
  cpSync(at('log'), at('backup'), { recursive: true });
  await run('pg_dump', '-Fc', '-f', at('dump'), server.urlOf());
  const lost = await serve(at('log'));
  await using rooms = await open({
    name: 'notes',
    user: 'bob',
    url: `ws://127.0.0.1:${httpPort}/bus`,
    storage: fileStorage(at('device')),
  });
  const refused: RefusedWrite[] = [];
  rooms.onRefused((it) => refused.push(it));
  const ofAll = rooms.room('notes/all').rows(notes);
  const ofBoard = rooms.room('notes/board').rows(notes);
  for (const rows of [ofAll, ofBoard]) rows.subscribe(() => {});
  await pool.query("update notes set readers = 'board' where id = 'plan'");
  await until(() => ofBoard.get('plan') !== undefined && ofAll.get('menu') !== undefined);
  await (await rooms.room('notes/all').mutate(write, ['menu', 'soup'])).settled();
  await lost.stop();
  const pending = await rooms.room('notes/board').mutate(write, ['plan', 'secret']);

  await run('pg_restore', '--clean', '-d', server.urlOf(), at('dump'));
  const { broker, bridge } = await serve(at('backup'));
  rooms.resume();
  await pending.settled();
  const publicText = async (id: string): Promise<unknown> =>
    (await broker.room('notes/all').get(notes, id))?.value;
  await until(async () => (await publicText('menu')) === 'soup');
  await bridge.caughtUp();
  expect(await publicText('plan')).toBe('');
  expect(refused).toMatchObject([{ errorName: 'Superseded', value: ['plan', 'secret'] }]);
});
