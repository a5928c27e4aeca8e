/**
 * Does one step of the scenario `row-cost`, and prints its cost as JSON. Its arguments are the step, the data folder, and
 * a path from which the package is found. Without that path it measures bare SQLite.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Strict from '@odradek/rooms/strict';
import { DERIVED_FOLDER } from '@odradek/storage/node';
import type * as Brokers from 'odradek/broker';
import { until } from '../support/until.ts';
import { residentMiB } from './processes.ts';
import { INDEXES, issueAt, QUERY, ROWS, type Change } from './row-cost-data.ts';
import { watchStalls } from './stalls.ts';
import { costOf, ownUsage, type Usage } from './usage.ts';

const WRITES_AT_ONCE = 1000;
const ROWS_PER_TRANSACTION = 10_000;

export type Step = Change | 'rebuild';

export interface StepCost extends Usage {
  readonly highestMB: number;
  /** Bare SQLite serves nobody, and has 0. */
  readonly longestStallMs: number;
}

/** Returns the longest stall. What comes before it, such as loading modules, is not measured. */
type Work = () => Promise<number>;

async function inSqlite(change: Change, folder: string): Promise<Work> {
  const { default: Database } = await import('libsql');
  const database = new Database(join(folder, 'issues.db'));
  database.exec(`
    pragma journal_mode = wal;
    pragma synchronous = off;
    pragma secure_delete = on;
    pragma cache_size = -32000;
    create table if not exists issues (
      position integer primary key, room integer, key text, state text, assignee text, modified integer, value text);
    create unique index if not exists keys on issues (room, key);
    create index if not exists states on issues (room, state, modified, key);
    create index if not exists assignees on issues (room, assignee, modified, key)`);
  const put = database.prepare('replace into issues values (?, 1, ?, ?, ?, ?, ?)');
  const firstPosition = change === 'insert' ? 0 : ROWS;
  return async () => {
    for (let from = 0; from < ROWS; from += ROWS_PER_TRANSACTION) {
      database.exec('begin');
      for (let at = from; at < Math.min(ROWS, from + ROWS_PER_TRANSACTION); at++) {
        const { key, value } = issueAt(change, at);
        const { state, assignee, modified } = value;
        put.run(firstPosition + at, key, state, assignee, modified, JSON.stringify(value));
      }
      database.exec('commit');
    }
    return 0;
  };
}

function inOdradek(step: Step, dataDir: string, command: string): Work {
  const installed = createRequire(command);
  const { defineApp, topic } = installed('odradek/app') as typeof Strict;
  const { startBroker } = installed('odradek/broker') as typeof Brokers;
  const issues = topic<object>('issues', { keep: 'latest', indexes: INDEXES as never });
  const app = defineApp({
    topics: { issues },
    authenticate: () => undefined,
    rooms: { tracker: { read: () => true } },
  });
  return async () => {
    const starting = startBroker({ app, dataDir, port: 0, httpPort: 0 });
    // A start waits for the rebuild, so the stalls of that count from when the store has its folder again.
    await (step === 'rebuild' ? until(() => existsSync(join(dataDir, DERIVED_FOLDER))) : starting);
    const longestStall = await watchStalls();
    const broker = await starting;
    const room = broker.room('tracker');
    for (let from = 0; step !== 'rebuild' && from < ROWS; from += WRITES_AT_ONCE) {
      const writes: Promise<unknown>[] = [];
      for (let at = from; at < Math.min(ROWS, from + WRITES_AT_ONCE); at++)
        writes.push(room.publish(issues, issueAt(step, at)));
      await Promise.all(writes);
    }
    // The answer comes when the store has all rows.
    const { length } = [...(await room.query(issues, QUERY as never))];
    if (length !== QUERY.limit) throw new Error(`the query has found ${length} rows`);
    const longestStallMs = await longestStall();
    await broker.stop();
    return longestStallMs;
  };
}

const [step, folder, command] = process.argv.slice(2) as [Step, string, string?];
const work =
  command === undefined ? await inSqlite(step as Change, folder) : inOdradek(step, folder, command);
let longestStallMs = 0;
const usage = await costOf({ usage: ownUsage }, async () => {
  longestStallMs = await work();
});
const highestMB = (residentMiB(process.pid, 'VmHWM')! * 2 ** 20) / 1e6;
const cost: StepCost = { ...usage, highestMB, longestStallMs };
process.stdout.write(JSON.stringify(cost), () => process.exit());
