/** A shop on Postgres. make-first-data.mjs runs `fillShop` with an earlier version, and postgres.test.ts opens what it leaves. */
import { execFileSync } from 'node:child_process';
import { postgres, type Postgres, type TableOptions } from '@odradek/postgres';
import { defineApp, mutation, topic, type App, type Mutation } from '@odradek/rooms';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../../test/support/free-port.ts';
import { poolOf, startPostgres } from '../../test/support/postgres-server.ts';
import { until } from '../../test/support/until.ts';

const [items, labels] = ['items', 'labels'].map((name) =>
  topic(name, { keep: 'latest', partitions: 1 }),
);
export const add: Mutation = mutation('add', { topic: items!, args: 'json', run: () => 0 });

export const ITEMS: TableOptions = { topic: items!, room: "'shop'" };
export const LABELS_TABLE = `stock."Label's"`;
/** Its function is only on the search path of `STOCK_PATH`. */
export const LABELS: TableOptions = {
  topic: labels!,
  room: "case when code > 0 -- the others are drafts\n then 'shop' end",
  key: "'\\' || code",
  value: "jsonb_build_object('text', shout(text) || $$) as key, ($$)",
};
export const STOCK_PATH = '?options=-csearch_path%3Dstock';

export function shopApp(db: Postgres, onItem?: (key: string | null) => void): App {
  const inSql = db.mutation(add, async (tx, n) => {
    await tx.query("select odradek.publish('shop', 'news', null, $1)", [`"added ${String(n)}"`]);
    const text = "update items set n = n + $1 where id = 'sum' returning n";
    return (await tx.query(text, [n])).rows[0].n;
  });
  return defineApp({
    topics: [items!, labels!, topic('news', { keep: 'forever', partitions: 1 })],
    authenticate: () => undefined,
    rooms: { shop: { read: () => true, write: { items: () => true }, mutations: [inSql] } },
    ...(onItem && {
      handlers: {
        items: { topic: 'items', handle: (it: { key: string | null }) => onItem(it.key) },
      },
    }),
  });
}

/** Rows, an event and a call at each stage: relayed, in the log but still in the database, and waiting. */
export async function fillShop(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  await pool.query(`
    create table items (id text primary key, n integer);
    insert into items select unnest('{sum,kept,changed,deleted,doomed,private}'::text[]), 0;
    create schema stock;
    create function stock.shout(text) returns text language sql immutable return upper($1);
    create table ${LABELS_TABLE} (code integer primary key, text text) partition by hash (code);
    create table stock.part partition of ${LABELS_TABLE} for values with (modulus 1, remainder 0);
    insert into ${LABELS_TABLE} values (0, 'draft'), (1, 'new')`);
  await db.syncTable('items', ITEMS);
  await postgres(poolOf(server.urlOf() + STOCK_PATH)).syncTable(LABELS_TABLE, LABELS);
  const broker = await startBroker({ app: shopApp(db), port: 0, dataDir: `${folder}/data` });
  const room = broker.room('shop');
  const count = async (from: string) => (await pool.query(`select from ${from}`)).rowCount!;
  const queue = `odradek.${(await count('odradek.source where format = 1')) ? 'changes' : 'outbox'}`;
  const call = (n: number) => room.mutate(add, n, { idempotencyKey: `add ${n}` });

  const bridge = db.bridge(broker);
  await room.publish('items', { key: 'of the server', value: { n: 0 } });
  await pool.query(`select odradek.publish('shop', 'items', 'published', '{"n": 0}');
    select odradek.publish('a|b', 'news', null, '"rejected"')`);
  await call(1);
  await until(async () => (await room.read('items')).length === 8);
  await until(async () => (await room.read('labels')).length === 1 && (await count(queue)) === 0);

  // The bridge ends between its write to the log and the record of that.
  await pool.query(`
    create function stay() returns trigger language plpgsql as 'begin return null; end';
    create trigger stay before delete on ${queue} for each row execute function stay()`);
  await pool.query("update items set n = 1 where id = 'changed'");
  await call(10);
  await until(async () => (await room.read('news')).length === 2);
  await bridge.stop();
  await pool.query('drop function stay cascade');
  if (queue === 'odradek.outbox') await pool.query('update odradek.cursors set position = 0');

  await pool.query(`update items set n = 2 where id = 'changed'; delete from items where id = 'deleted';
    insert into items values ('inserted', 0); insert into ${LABELS_TABLE} values (2, 'sale');
    select odradek.publish('shop', 'news', null, '"waiting"', author => 'ann')`);
  call(100).catch(() => {});
  await until(async () => (await count('odradek.calls')) === 3);
  // A step with a recheck has failed, in a version that holds pages.
  const log = broker.bridgePort().logOf?.((await pool.query('table odradek.source')).rows[0].id);
  await log
    ?.whileHolding?.(1, [{ user: 'held' }], () => Promise.reject(new Error()))
    .catch(() => {});
  const flags = ['--inserts', '--no-owner', '--file', `${folder}/dump.sql`];
  execFileSync('pg_dump', [...flags, server.urlOf()]);
  await broker.stop();
}
