// An app's own server, as the manual describes it. Its argument is a `ServerTask` (app-server.ts) in JSON.
import cluster from 'node:cluster';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';

const { packages, webPort, workers, ...options } = JSON.parse(process.argv[2]);
const require = createRequire(packages);
const { startBroker, startGateway } = require('odradek/broker');
const { defineApp, topic } = require('odradek/rooms');
const print = (value) => process.stdout.write(`${JSON.stringify(value)}\n`);

if (workers !== undefined && cluster.isPrimary) {
  const broker = workers === 'gateways' ? await startBroker(options) : undefined;
  for (const _ of [1, 2])
    cluster.fork({ BROKERS: broker?.brokers }).on('exit', (exitCode) => print({ exitCode }));
} else {
  const app = defineApp({
    topics: [topic('messages', { keep: 'forever' })],
    authenticate: (_, { token }) => token && { id: token },
    rooms: { 'room/:id': { read: () => true, write: { messages: () => true } } },
  });
  const brokers = process.env.BROKERS;
  const rooms = await (brokers ? startGateway({ app, brokers }) : startBroker({ app, ...options }));
  const server = createServer();
  rooms.attach(server);
  server.listen(webPort, '127.0.0.1', 65_535, () => print({ brokers: brokers ?? rooms.brokers }));
  process.once('SIGTERM', async () => {
    server.close();
    await rooms.stop();
    process.exit();
  });
}
