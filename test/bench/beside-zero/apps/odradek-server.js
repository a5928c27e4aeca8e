import { createServer } from 'node:http';
import { defineApp } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { postgres } from 'odradek/postgres';
import pg from 'pg';
import { issues, vote } from './odradek-shared.js';

const [port, dataDir, connectionString] = process.argv.slice(2);
const db = postgres(new pg.Pool({ connectionString }));
const voteInSql = db.mutation(vote, async (tx, id) => {
  await tx.query('update issues set votes = votes + 1 where id = $1', [id]);
});
const app = defineApp({
  topics: { issues },
  authenticate: () => ({ id: 'ann' }),
  rooms: { 'team/:id': { read: () => true, mutations: [voteInSql] } },
});
const broker = await startBroker({ app, dataDir, port: 0 });
broker.attach(createServer().listen(Number(port), '127.0.0.1'));
await db.syncTable('issues', { topic: issues, room: "'team/' || team_id" });
db.bridge(broker);
process.stdout.write('app ready\n');
