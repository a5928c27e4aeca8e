/** The tracker in this process, on a database of its own. Everything ends with the test. */
import { postgres, type Bridge, type Postgres } from '@odradek/postgres';
import type { Mutation } from '@odradek/rooms';
import type pg from 'pg';
import { onTestFinished } from 'vitest';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { poolOf, type PostgresServer } from '../support/postgres-server.ts';
import { trackerApp } from './tracker.ts';

export interface Site {
  readonly pool: pg.Pool;
  readonly db: Postgres;
  readonly broker: EmbeddedBroker;
  bridge(): Bridge;
  /** Of the bridge that was started last. */
  caughtUp(): Promise<void>;
}

let count = 0;

export async function startSite(
  server: PostgresServer,
  more: (db: Postgres) => Mutation[] = () => [],
): Promise<Site> {
  const name = `test${++count}`;
  const admin = poolOf(server.urlOf());
  await admin.query(`create database ${name}`);
  await admin.end();
  const pool = poolOf(server.urlOf(name));
  const db = postgres(pool);
  const app = trackerApp(db, ...more(db));
  const broker = await startBroker({ app, port: 0, httpPort: 0, logger: quietLogger(name) });
  const bridges: Bridge[] = [];
  onTestFinished(async () => {
    for (const bridge of bridges) await bridge.stop();
    await broker.stop();
    await pool.end();
  });
  return {
    pool,
    db,
    broker,
    bridge: () => bridges[bridges.push(db.bridge(broker)) - 1]!,
    caughtUp: () => bridges.at(-1)!.caughtUp(),
  };
}
