/** Tests that no page gets a child by a parent which the rooms show only because they await a reconciliation. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres, type Bridge } from '@odradek/postgres';
import type { BridgePort } from '@odradek/rooms/bridges';
import { childOf, defineApp, table, topic } from '@odradek/rooms/strict';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { backUpBroker, restoreBroker } from '../../packages/node/src/backup.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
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

const orders = topic<{ isPrivate: boolean }>('orders', { keep: 'latest' });
const notes = table<{ of: string }>(orders, 'notes', { indexes: { byOrder: ['of'] } });
const HIDE = 'update orders set private = true';
const SECRET = "insert into notes values ('secret', 'a', 'north')";

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

/** No rule reads a topic. After each write of the bridge to the room `north`, `seen` gets the notes that a page would get. */
async function start() {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const at = (file: string): string => join(folder.path, file);
  const admin = poolOf(server.urlOf());
  await admin.query(`create database firm${++count}`);
  await admin.end();
  const url = server.urlOf(`firm${count}`);
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  await pool.query(`create table orders (id text primary key, private boolean, site text);
    create table notes (id text primary key, parent text, site text);
    insert into orders values ('a', false, 'north'); insert into notes values ('open', 'a', 'north')`);
  const db = postgres(pool);
  const value = "json_build_object('isPrivate', private)";
  await db.syncTable('orders', { topic: orders, room: 'site', value });
  await db.syncTable('notes', {
    topic: notes,
    room: 'site',
    value: "json_build_object('of', parent)",
  });
  const app = defineApp({
    topics: { orders, notes },
    authenticate: () => undefined,
    rooms: {
      ':site': {
        read: () => true,
        view: { orders: (_, { value }) => !value.isPrivate, notes: childOf(orders, 'of') },
      },
    },
    limits: { ruleTimeoutMs: 500 },
  });
  const serve = (dataDir: string) =>
    startBroker({ app, port: 0, dataDir: at(dataDir), logger: quietLogger('parents') });
  let broker = await serve('log');
  onTestFinished(() => broker.stop());

  /** As a page gets them, or the name of the error. */
  const shown = (site = 'north'): Promise<string> =>
    broker
      .room(site)
      .read(notes, { user: { id: 'ann' } })
      .then(
        (rows) => rows.map(({ key }) => key).join(),
        (error) => error.errorName,
      );
  const seen: string[] = [];
  const afterNextWrite: (() => Promise<unknown>)[] = [];
  let bridge: Bridge;
  function startBridge(): Bridge {
    const port = broker.bridgePort();
    const logOf: BridgePort['logOf'] = (source) => {
      const log = port.logOf(source);
      const write: typeof log.write = async (...all) => {
        const result = await log.write(...all);
        if (all[0] === 'north') seen.push(await shown());
        await afterNextWrite.pop()?.();
        return result;
      };
      return { ...log, write };
    };
    return (bridge = db.bridge({ bridgePort: () => ({ ...port, logOf }) }, { rulesRead: [] }));
  }
  await startBridge().caughtUp();
  onTestFinished(() => bridge.stop());
  expect(await shown()).toBe('open');
  return {
    ...{ pool, url, at, seen, shown, afterNextWrite },
    bridge: () => bridge,
    isStored: async (): Promise<boolean> =>
      (await broker.room('north').get(notes, 'secret')) !== undefined,
    async backUpLog(): Promise<void> {
      await bridge.stop();
      await broker.stop();
      await backUpBroker(at('log'), at('backup'));
      broker = await serve('log');
      await startBridge().caughtUp();
    },
    async restoreLog(beforeBridge: () => void): Promise<void> {
      await bridge.stop();
      await broker.stop();
      await restoreBroker(at('backup'), at('restored'), { mayReplace: false });
      broker = await serve('restored');
      beforeBridge();
      startBridge();
    },
  };
}

it('holds a room that gets a child while the table of parents is paused, and no other room', async () => {
  const { pool, seen, shown, isStored } = await start();
  await pool.query('alter table orders rename private to hidden');
  await pool.query('update orders set hidden = true');
  await pool.query(SECRET);
  await until(isStored);
  expect([await shown(), await shown('south')]).toEqual(['RuleFailed', '']);
  await pool.query('alter table orders rename hidden to private');
  await until(async () => (await shown()) === '');
  expect(seen.join()).not.toContain('secret');
});

it('holds no room for a change of the schema that pauses nothing', async () => {
  const { pool, seen, bridge } = await start();
  await pool.query('alter table orders add note text');
  await pool.query(SECRET);
  await bridge().reconcile();
  await until(() => seen.includes('open,secret'));
  expect(seen).not.toContain('RuleFailed');
});

it('shows no lost child when a restore of Postgres makes its parent public again', async () => {
  const { pool, url, at, seen, shown, bridge } = await start();
  await run('pg_dump', '--format=custom', '--file', at('dump'), url);
  await pool.query(`${HIDE}; ${SECRET}`);
  await bridge().caughtUp();
  await run('pg_restore', '--clean', '--single-transaction', '--dbname', url, at('dump'));
  await until(async () => (await shown()) === 'open');
  expect(seen.join()).not.toContain('secret');
});

it('shows no new child under a parent that a restore of the log has made public', async () => {
  const { pool, seen, shown, bridge, afterNextWrite, backUpLog, restoreLog, isStored } =
    await start();
  await backUpLog();
  // The reconciliation brings these first, and needs several steps for them.
  await pool.query(`${HIDE};
    insert into orders select lpad(n::text, 5, '0'), false, 'south' from generate_series(1, 6000) n`);
  await bridge().caughtUp();
  await restoreLog(() => afterNextWrite.push(() => pool.query(SECRET)));
  await until(async () => (await isStored()) && (await shown()) === '');
  expect(seen.join()).not.toContain('secret');
});
