/** The server that is killed: a broker with a bridge. */
import { postgres } from '@odradek/postgres';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { poolOf } from '../../support/postgres-server.ts';
import { app } from './app.ts';

const [database, dataDir, port] = process.argv.slice(2);
postgres(poolOf(database!)).bridge(await startBroker({ app, dataDir, port: Number(port) }));
process.stdout.write(`${JSON.stringify({ pid: process.pid })}\n`);
