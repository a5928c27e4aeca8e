import { createServer } from 'node:http';
import { defineApp } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { postgres } from 'odradek/postgres';
import pg from 'pg';
import { comments, issues, people } from './odradek-shared.js';

const [port, dataDir, connectionString] = process.argv.slice(2);
const db = postgres(new pg.Pool({ connectionString }));
const topics = { issues, people, comments };
const app = defineApp({
  topics,
  authenticate: () => ({ id: 'ann' }),
  rooms: { project: { read: () => true } },
});
const broker = await startBroker({ app, dataDir, port: 0 });
broker.attach(createServer().listen(Number(port), '127.0.0.1'));

for (const [name, topic] of Object.entries(topics))
  await db.syncTable(name, { topic, room: "'project'" });
db.bridge(broker);
process.stdout.write('app ready\n');
