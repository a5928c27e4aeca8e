/** A server of the tracker, with a bridge. The first has the broker, and the other is a gateway. */
import { createServer } from 'node:http';
import { postgres } from '@odradek/postgres';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { poolOf } from '../support/postgres-server.ts';
import { trackerApp } from './tracker.ts';

export interface ServerTask {
  readonly database: string;
  readonly dataDir: string;
  readonly hasBroker: boolean;
  readonly kafkaPort: number;
  readonly port: number;
}

const { database, dataDir, hasBroker, kafkaPort, port } = JSON.parse(
  process.argv[2]!,
) as ServerTask;
const db = postgres(poolOf(database));
const app = trackerApp(db);
const rooms = await (hasBroker
  ? startBroker({ app, dataDir, port: kafkaPort })
  : startGateway({ app, dataDir, brokers: `127.0.0.1:${kafkaPort}` }));
db.bridge(rooms);
const server = createServer();
rooms.attach(server);
server.listen(port, '127.0.0.1', () =>
  process.stdout.write(`${JSON.stringify({ pid: process.pid })}\n`),
);
