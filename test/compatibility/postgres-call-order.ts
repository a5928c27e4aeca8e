/** make-first-data.mjs runs this with an earlier version, and postgres.test.ts opens what it leaves. */
import { execFileSync } from 'node:child_process';
import { cp, rename, rm } from 'node:fs/promises';
import { postgres } from '@odradek/postgres';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../../test/support/free-port.ts';
import { poolOf, startPostgres } from '../../test/support/postgres-server.ts';
import { until } from '../../test/support/until.ts';
import { ITEMS, add, shopApp } from './postgres-shop.ts';

/** Two calls follow writes that a restore has taken from the log. The first is relayed, and the second waits in the database. */
export async function fillWithEarlyCalls(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  const [dataDir, backup] = [`${folder}/data`, `${folder}/backup`];
  const count = async (from: string) => (await pool.query(`select from ${from}`)).rowCount!;
  await pool.query(`create table items (id text primary key, n integer);
    insert into items values ('sum', 0)`);
  await db.syncTable('items', ITEMS);

  for (const [sum, n] of [
    [0, 1],
    [1, 10],
  ]) {
    const relaying = await startBroker({ app: shopApp(db), port: 0, dataDir });
    const bridge = db.bridge(relaying);
    const read = () => relaying.room('shop').read<{ n: number }>('items');
    await until(async () => (await read())[0]?.value?.n === sum);
    await until(async () => (await count('odradek.outbox')) === 0);
    await bridge.stop();
    await relaying.stop();
    await cp(dataDir, backup, { recursive: true });

    const broker = await startBroker({ app: shopApp(db), port: 0, dataDir });
    const ann = await broker.connectAs({ id: 'ann' });
    const room = ann.room('shop');
    await (await room.publish('items', { key: 'lost', value: { n } })).settled();
    await room.mutate(add, n);
    await until(
      async () => (await count("odradek.changes where call->'follows' is not null")) === 1,
    );
    await ann.close();
    await broker.stop();
    await rm(dataDir, { recursive: true });
    await rename(backup, dataDir);
  }
  const flags = ['--inserts', '--no-owner', '--file', `${folder}/dump.sql`];
  execFileSync('pg_dump', [...flags, server.urlOf()]);
}
