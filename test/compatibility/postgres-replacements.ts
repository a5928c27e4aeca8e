/** make-first-data.mjs runs this with an earlier version, and postgres-replacements.test.ts opens what it leaves. */
import { execFileSync } from 'node:child_process';
import { postgres } from '@odradek/postgres';
import { defineApp, topic, type App } from '@odradek/rooms';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../../test/support/free-port.ts';
import { poolOf, startPostgres } from '../../test/support/postgres-server.ts';

const items = topic('items', { keep: 'latest', partitions: 1 });

export const viewedApp = (): App =>
  defineApp({
    topics: [items],
    authenticate: () => undefined,
    rooms: { shop: { read: () => true, view: { items: () => true } } },
  });

const COLLECT =
  'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit';

const replace = (id: string): string =>
  `delete from items where id = '${id}'; insert into items values ('${id}', 1)`;

/** Each replaced row is named after the table of the schema that has its mark. The row `changed` is only updated. */
export async function leaveReplacements(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  await pool.query(`create table items (id text primary key, n integer);
    insert into items select unnest('{outbox,shown,notes,changed}'::text[]), 0`);
  await db.syncTable('items', { topic: items, room: "'shop'" });
  await using broker = await startBroker({ app: viewedApp(), port: 0, dataDir: `${folder}/data` });
  const bridge = db.bridge(broker);
  await bridge.caughtUp();
  await bridge.stop();
  for (const statement of [
    replace('outbox'),
    COLLECT,
    "update odradek.audiences set problem = 'a table is locked'",
    replace('shown'),
    COLLECT,
    replace('notes'),
    "update items set n = 1 where id = 'changed'",
  ])
    await pool.query(statement);
  const flags = ['--inserts', '--no-owner', '--file', `${folder}/dump.sql`];
  execFileSync('pg_dump', [...flags, server.urlOf()]);
}
