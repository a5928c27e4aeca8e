import { postgres } from '@odradek/postgres';
import { refuse } from '@odradek/rooms';
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { startWorkerd } from '../../edge/workerd.ts';
import { quietLogger } from '../../support/broker-logs.ts';
import { freePort } from '../../support/free-port.ts';
import { poolOf, startPostgres } from '../../support/postgres-server.ts';
import { siteOf } from '../hosting/team-site.ts';
import { appOf, audit, complete, orders, parts } from './app.ts';
import { ORDERS, PARTS, workADay } from './story.ts';

it('the field service works on one broker', async () => {
  await using broker = await startBroker({ app: appOf(), logger: quietLogger('firm') });
  await using site = await siteOf(broker);
  await workADay([site.port]);
});

it('the field service works at the edge', async () => {
  await using workerd = await startWorkerd({
    entry: new URL('worker.js', import.meta.url),
    objects: { FIRMS: 'Firm' },
  });
  await workADay([workerd.port]);
});

it('the field service works with Postgres', async () => {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  onTestFinished(() => pool.end());
  await pool.query(`
    create table orders (id text primary key, title text, technician text, state text, day int, price numeric);
    create table parts (id text primary key, stock int, price numeric)`);
  const db = postgres(pool);
  await db.syncTable('orders', { topic: orders, room: "'firm/acme'" });
  await db.syncTable('parts', { topic: parts, room: "'firm/acme'" });
  const inSql = db.mutation(complete, async (tx, { id, used }) => {
    const order = await tx.query(
      "update orders set state = 'done' where id = $1 and technician = $2 and state = 'open'",
      [id, tx.user.id],
    );
    if (order.rowCount === 0) return refuse('you have no such open order');
    for (const [name, count] of Object.entries(used)) {
      const part = await tx.query(
        'update parts set stock = stock - $2 where id = $1 and stock >= $2',
        [name, count],
      );
      if (part.rowCount === 0) return refuse(`too few of ${name}`);
    }
    return tx.append(audit, { order: id, by: tx.user.id, firm: tx.params.firm! });
  });
  await using broker = await startBroker({
    app: appOf(inSql),

    logger: quietLogger('firm'),
  });
  const bridge = db.bridge(broker);
  const insert = (table: string, rows: object): Promise<unknown> =>
    pool.query(`insert into ${table} select * from json_populate_recordset(null::${table}, $1)`, [
      JSON.stringify(Object.entries(rows).map(([id, row]) => ({ id, ...row }))),
    ]);
  await using site = await siteOf(broker);
  await workADay([site.port], {
    plan: () => Promise.all([insert('orders', ORDERS), insert('parts', PARTS)]),
    reassign: (_, id, technician) =>
      pool.query('update orders set technician = $2 where id = $1', [id, technician]),
  }).finally(() => bridge.stop());
  const { rows } = await pool.query('select stock from parts order by id');
  expect(rows).toEqual([{ stock: 5 }, { stock: 0 }]);
});
