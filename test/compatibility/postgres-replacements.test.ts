/** The marks of replaced rows, beside versions of `odradek/postgres` that do not know them. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { postgres } from '@odradek/postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect as connectBus } from '../../packages/node/src/entries/index.ts';
import { watchTables } from '../../packages/postgres/src/tables/watch.ts';
import { COMMENT, DELETE, REFUSED, create, run } from '../postgres/reuse-stage.ts';
import { startStage, tasks, type Stage } from '../postgres/reuse-stage.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { viewedApp } from './postgres-replacements.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const COLLECT =
  'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit';

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

function connect(url: string): ReturnType<typeof poolOf> {
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  return pool;
}

async function expectAllTasks({ pool, broker, commit }: Stage): Promise<void> {
  await commit('select');
  const shown = await broker.room('team/1').read(tasks);
  const { rows } = await pool.query('table tasks order by id');
  const values = shown.map(({ value }) => value!);
  expect(values.toSorted((one, other) => Number(one['id']) - Number(other['id']))).toEqual(rows);
}

it('the marks of c8828a98 reach the log from each table of the schema', async () => {
  const stored = await storedData<{ database: string; server: StoredFiles }>(
    'replacements-c8828a98',
  );
  const pool = connect(server.urlOf());
  await pool.query(`${stored.database}; reset all`);
  await using folder = await temporaryFolder();
  await unpack(stored.server, folder.path);
  const logger = quietLogger('shop');
  await using broker = await startBroker({
    app: viewedApp(),
    port: 0,
    logger,
    dataDir: folder.path,
  });
  await using _ = postgres(pool).bridge(broker);
  await using bus = await connectBus({ brokers: broker.brokers });
  const isAnew = new Map<string, boolean>();
  for await (const { value, headers } of bus.consume('items', {
    from: 'earliest',
  })) {
    const row = value as { id: string; n: number } | null;
    if (row?.n === 1)
      isAnew.set(
        row.id,
        headers.some(({ key }) => key === 'odradek.anew'),
      );
    if (isAnew.size === 4) break;
  }
  expect(Object.fromEntries(isAnew)).toEqual({
    outbox: true,
    shown: true,
    notes: true,
    changed: false,
  });
});

describe.each(['2050c415', '28703270'])('with a bridge of %s', (commit) => {
  let release: typeof postgres;
  beforeAll(async () => {
    // Its imports are found only inside the repository.
    const folder = fileURLToPath(new URL(`../../.cache/replacements-${commit}`, import.meta.url));
    await unpack(await storedData<StoredFiles>(`postgres-bridge-${commit}`), folder);
    release = (await import(join(folder, 'postgres.mjs'))).postgres;
  });

  it('its database notices replacements after the upgrade', async () => {
    const stage = await startStage(server, { release });
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    stage.startBridge(postgres(connect(stage.url)));
    await stage.commit('select', `${DELETE}; ${create('bob')}`);
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
    expect(stage.warnings.join()).not.toContain('earlier release');
    await stage.stopBridge();
  });

  it('no row is lost while both versions run, nor by a rollback that finds marks', async () => {
    const stage = await startStage(server);
    const old = release(connect(stage.url));
    const rewrite = (owner: string, count: number): string =>
      `delete from tasks; insert into tasks select n, '${owner}' from generate_series(1, ${count}) as n`;
    const beside = old.bridge(stage.broker);
    onTestFinished(() => beside.stop());
    for (const owner of ['a', 'b', 'c']) {
      await stage.pool.query(rewrite(owner, 10));
      await beside.caughtUp();
      await expectAllTasks(stage);
    }
    await beside.stop();
    await stage.stopBridge();
    await watchTables(connect(stage.url), quietLogger('present'));
    for (const it of [rewrite('collected', 10), COLLECT, rewrite('noted', 4100)])
      await stage.pool.query(it);
    await stage.pool.query('update odradek.shown set digest = 0');
    const marks = `select from odradek.outbox where change = -1 and key = '1'
      union all (select from odradek.notes where columns like '% ' limit 1)`;
    expect((await stage.pool.query(marks)).rowCount).toBe(2);
    stage.startBridge(old);
    await expectAllTasks(stage);
    await stage.stopBridge();
    await old.uninstall({ discard: true });
  });

  it('a role that cannot upgrade its database warns, and loses no row', async () => {
    const stage = await startStage(server, { release });
    await stage.stopBridge();
    const role = `app_${commit}`;
    await stage.pool.query(`create role ${role} login; grant usage on schema odradek to ${role};
      grant select, insert, update, delete on all tables in schema odradek, public to ${role};
      grant usage, select, update on all sequences in schema odradek to ${role}`);
    stage.startBridge(postgres(connect(stage.url.replace('test@', `${role}@`))));
    await until(() => stage.warnings.join().includes('functions of an earlier release'));
    await stage.commit(`${DELETE}; ${create('bob')};
      insert into tasks select n, 'eve' from generate_series(100, 4200) as n`);
    await expectAllTasks(stage);
    await stage.stopBridge();
  });
});
