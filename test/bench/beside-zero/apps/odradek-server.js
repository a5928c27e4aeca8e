import { createServer } from 'node:http';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { defineApp } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { postgres } from 'odradek/postgres';
import pg from 'pg';
import { issues, vote } from './odradek-shared.js';

const [port, dataDir, connectionString, probePort] = process.argv.slice(2);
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

// The benchmark asks for these figures once, when the copy has ended.
const delays = monitorEventLoopDelay({ resolution: 1 });
delays.enable();
createServer((_, response) => {
  delays.disable();
  const peakBytes = 1024 * process.resourceUsage().maxRSS;
  response.end(JSON.stringify({ stallMs: delays.max / 1e6, peakBytes }));
}).listen(Number(probePort), '127.0.0.1');

await db.syncTable('issues', { topic: issues, room: "'team/' || team_id" });
db.bridge(broker);
process.stdout.write('app ready\n');
