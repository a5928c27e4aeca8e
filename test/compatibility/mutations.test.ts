/** Opens a log with mutations, an unsent call and the schema in Postgres, as the commit that added the last has left them. */
import { postgres } from '@odradek/postgres';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, mutation, topic } from '../../packages/rooms/src/entry.ts';
import { startSite } from '../page/page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const code = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { openRooms } from '@odradek/web/app';
  app.visit = async (storage, url) => {
    await restoreStorage(storage);
    await using rooms = await openRooms({ name: 'shop', user: 'ada', url });
    await rooms.flush();
  };
`;

const counts = topic<string, { n: number }>('counts', { keep: 'latest' });
const add = mutation('add', {
  topic: counts,
  args: 'json',
  run: async (tx, n) => tx.set('one', { n: (await tx.get('one'))!.n + Number(n) }),
});
const app = defineApp({
  topics: [counts, topic('news', { keep: 'forever' })],
  authenticate: () => ({ id: 'ada' }),
  origins: ['http://127.0.0.1:*'],
  rooms: { shop: { read: () => true, mutations: [add] } },
});

it('calls and changes of format 1 take effect once', async () => {
  const stored = await storedData<{ database: string; storage: string; server: StoredFiles }>(
    'mutations-776bee6d',
  );
  await using folder = await temporaryFolder();
  await unpack(stored.server, folder.path);
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  await using _ = { [Symbol.asyncDispose]: () => pool.end() };
  await pool.query(`${stored.database}; reset all`);
  await using broker = await startBroker({ app, port: 0, dataDir: folder.path });
  const room = broker.room('shop');
  expect(await room.mutate(add, 100, { idempotencyKey: 'first' })).toMatchObject({ value: 1 });

  await using rooms = await siteOf(broker);
  await using site = await startSite({ code });
  const { page } = await site.open('');
  await page.evaluate(`app.visit(...${JSON.stringify([stored.storage, rooms.url])})`);

  const db = postgres(pool);
  await db.install();
  await pool.query("insert into counts values ('new', 6)");
  await using __ = db.bridge(broker);
  const relayed = `select from odradek.cursors join odradek.topics using (topic, generation)
    where not exists (table odradek.outbox)`;
  await until(async () => (await pool.query(relayed)).rowCount === 1);
  const rows = (await room.read(counts)).map(({ key, value }) => [key, value!.n]);
  expect(Object.fromEntries(rows)).toEqual({ one: 11, two: 1, sql: 5, new: 6 });
  expect(await room.read('news')).toHaveLength(1);
});
