/** Tests deploys that change the options of `syncTable`, with a gateway and a pool for each server of one log. */
import { isDeepStrictEqual } from 'node:util';
import { postgres, type Bridge, type TableOptions } from '@odradek/postgres';
import type { Logger } from '@odradek/ports';
import { defineApp, topic } from '@odradek/rooms';
import type { SourceLog } from '@odradek/rooms/bridges';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { UNCLAIMED_MS } from '../../packages/postgres/src/bridge/accepted-options.ts';
import { DEPLOY_MS } from '../../packages/postgres/src/bridge/put-backs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';

const HOUR_MS = 3_600_000;
const orders = topic('orders', { keep: 'latest' });
const appOf = (described: typeof orders) =>
  defineApp({
    topics: [described],
    authenticate: () => undefined,
    rooms: { team: { read: () => true } },
  });
const NARROW = { topic: orders, room: "'team'", value: "jsonb_build_object('status', status)" };
const WIDE = { ...NARROW, value: "jsonb_build_object('status', status, 'price', price)" };
const OTHER = { ...NARROW, value: "jsonb_build_object('status', status, 'owner', owner)" };
const migrate = { 2: { add: { price: 0 } } };
const WIDE_2 = { ...WIDE, topic: topic('orders', { keep: 'latest', version: 2, migrate }) };
const ELSEWHERE = { ...NARROW, name: 'other', room: "'nowhere'", key: 'id + 1' };
const ROLLBACK = ['has started with earlier options', 'may show again'].map((it) =>
  expect.stringContaining(it),
);
const PAUSED = 'the topic pauses';

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start() {
  const name = `deploy${++count}`;
  const admin = poolOf(server.urlOf());
  await admin.query(`create database ${name}`);
  await admin.end();
  function newPool() {
    const pool = poolOf(server.urlOf(name));
    onTestFinished(() => pool.end());
    return pool;
  }
  const pool = newPool();
  await pool.query(`create table orders (id int primary key, status text, price int, owner text);
    insert into orders values (1, 'open', 1, 'ann')`);
  const broker = await startBroker({ port: 0 });
  onTestFinished(() => broker.stop());
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const logger: Logger = { debug() {}, info() {}, warn, error: warn, child: () => logger };
  let skippedMs = 0;
  /** The values that any bridge of production has written, without repetitions. */
  const written: unknown[] = [];

  /** A preview has a log of its own. */
  async function newServer(isPreview = false, described = orders, hasPooler = false) {
    const log = isPreview ? await startBroker({ port: 0 }) : broker;
    if (isPreview) onTestFinished(() => log.stop());
    const own = newPool();
    const db = postgres(own);
    let onQuery = (_text: string): Promise<void> | void => {};
    own.on('connect', (client) => {
      const query = client.query.bind(client) as (...args: unknown[]) => Promise<unknown>;
      const observed = async (statement: string | { text: string }, ...more: unknown[]) => {
        await onQuery(typeof statement === 'string' ? statement : statement.text);
        return query(statement, ...more);
      };
      // A pooler gives its clients ids of its own.
      Object.assign(client, { query: observed }, hasPooler && { processID: 1 });
    });
    const gateway = await startGateway({ app: appOf(described), brokers: log.brokers });
    const port = gateway.bridgePort();
    const clock = Object.create(port.clock, {
      monotonicMs: { value: () => port.clock.monotonicMs() + skippedMs },
    });
    function logOf(source: string): SourceLog {
      const log = port.logOf(source);
      const write: SourceLog['write'] = (room, name, changes) => {
        for (const { value } of changes) {
          const row: unknown = value && JSON.parse(Buffer.from(value).toString());
          if (!isDeepStrictEqual(row, written.at(-1))) written.push(row);
        }
        return log.write(room, name, changes);
      };
      return { ...log, write };
    }
    let bridge: Bridge | undefined;
    async function stop(): Promise<void> {
      await bridge?.stop();
      await gateway.stop();
    }
    onTestFinished(stop);
    return {
      stop,
      call: (options: TableOptions) => db.syncTable('orders', options),
      end: () => db.unsyncTable('orders', NARROW),
      startBridge(): Promise<void> {
        bridge = db.bridge({
          bridgePort: () => (isPreview ? port : { ...port, clock, logger, logOf }),
        });
        return bridge.caughtUp();
      },
      caughtUp: () => bridge!.caughtUp(),
      status: () => bridge!.status(),
      /** Resolves when the bridge has waited in vain for a claim, and has paused the topic. */
      async pause(): Promise<void> {
        await until(async () => {
          skippedMs += UNCLAIMED_MS;
          return JSON.stringify(await bridge!.status()).includes(PAUSED);
        });
        await expect(bridge!.caughtUp()).rejects.toThrow(PAUSED);
      },
      /** Resolves when the bridge has judged the stored options. `caughtUp` does that first, but waits while the topic pauses. */
      judge: () =>
        new Promise<void>((resolve) => {
          onQuery = (text) =>
            text.includes('collect(false)::text as answer') ? resolve() : undefined;
          bridge!.caughtUp().catch(() => {});
        }),
      /** Resolves when the bridge is about to change an audience, with a function that lets it go on. */
      holdNextChange: () =>
        new Promise<() => void>((resolve) => {
          onQuery = (text) => {
            if (!/^(?!begin).*lock table odradek.turn in exclusive mode/s.test(text)) return;
            onQuery = () => {};
            return new Promise((release) => resolve(release));
          };
        }),
      /** From now on none of its queries reaches Postgres, and its connections stay open. Resolves with a function that ends this. */
      freeze: () =>
        new Promise<() => void>((resolve) => {
          let thaw!: () => void;
          const promise = new Promise<void>((release) => (thaw = release));
          onTestFinished(() => thaw());
          onQuery = () => (resolve(thaw), promise);
        }),
      /** Resolves when a call of this server has begun to wait for the claim of another. */
      whenWaiting: () =>
        new Promise<void>((resolve) => {
          onQuery = (text) => (text.startsWith('select pg_sleep(') ? resolve() : undefined);
        }),
      /** Starts the bridge, and lets time pass until it has caught up. That is for a call which no running server objects to. */
      async rollBack(): Promise<void> {
        let isDone = false;
        const done = this.startBridge().finally(() => (isDone = true));
        await until(() => {
          skippedMs += 5000;
          return isDone;
        });
        await done;
      },
      async row(): Promise<unknown> {
        await bridge!.caughtUp();
        return (await gateway.room('team').get(described, '1'))?.value;
      },
    };
  }
  return {
    pool,
    warnings,
    written,
    newServer,
    skip: (ms: number): void => void (skippedMs += ms),
    async running(options: TableOptions) {
      const started = await newServer(false, options.topic as typeof orders);
      await started.call(options);
      await started.startBridge();
      return started;
    },
    async rolledBack(options: TableOptions) {
      const started = await newServer();
      await started.call(options);
      await started.rollBack();
      return started;
    },
    /** Lets time pass, in which each of these servers looks at the claims. A roll call counts no longer pause than 5 s. */
    async pass(ms: number, ...servers: { caughtUp(): Promise<void> }[]): Promise<void> {
      for (let passedMs = 0; passedMs < ms; passedMs += 5000) {
        skippedMs += 5000;
        for (const it of servers) await it.caughtUp();
      }
    },
    migrate: async (options: TableOptions) =>
      pool.query(await postgres(pool).sql.syncTable('orders', options)),
    /** Makes the stored calls look so old that nobody waits for their claims. */
    backdate: () =>
      pool.query(`update odradek.audiences set options = options ||
        jsonb_build_object('setAtMs', (options ->> 'setAtMs')::float8 - ${UNCLAIMED_MS})`),
    hasStored: async ({ value }: TableOptions): Promise<boolean> =>
      (await pool.query("select from odradek.audiences where options ->> 'value' = $1", [value]))
        .rowCount === 1,
    /** Changes the price, and resolves when a bridge has written or dropped that change. */
    async setPrice(price: number): Promise<void> {
      await pool.query('update orders set price = $1', [price]);
      const waiting = 'select from odradek.notes union all select from odradek.outbox';
      await until(async () => (await pool.query(waiting)).rowCount === 0);
    },
  };
}

const HIDDEN = { status: 'open' };
const OF_OWNER = { status: 'open', owner: 'ann' };
const SHOWN = { status: 'open', price: 1 };

it.each(['before', 'after'])(
  'rolls out and back, and warns only of the rollback, if a server calls syncTable %s its bridge starts',
  async (when) => {
    const { warnings, written, newServer, running, skip, pass } = await start();
    let old = await running(WIDE);
    for (const options of [NARROW, WIDE, NARROW]) {
      const next = await newServer();
      if (when === 'after') await next.startBridge();
      await next.call(options);
      await old.judge();
      if (when === 'before') await next.startBridge();
      expect([await next.row(), await old.row()]).toEqual([HIDDEN, HIDDEN]);
      skip(options === WIDE ? DEPLOY_MS / 2 : HOUR_MS);
      await old.caughtUp();
      await old.stop();
      if (options === WIDE) await pass(20_000, next);
      expect(await next.row()).toEqual(options === WIDE ? SHOWN : HIDDEN);
      old = next;
    }
    expect(written).toEqual([SHOWN, HIDDEN, SHOWN, HIDDEN]);
    expect(warnings).toEqual(ROLLBACK);
  },
);

it.each(['a column', 'the audience'])(
  'shows nothing more by the old options after a starting server has hidden %s',
  async (what) => {
    const { warnings, written, newServer, running, setPrice } = await start();
    const old = await running(WIDE);
    const next = await newServer();
    await (what === 'a column' ? next.call(NARROW) : next.end());
    await old.judge();
    await setPrice(2);
    await next.startBridge();
    expect(written).toEqual([SHOWN, what === 'a column' ? HIDDEN : null]);
    expect(warnings).toEqual([]);
  },
);

it('does not pause a topic for a starting server that only adds a field', async () => {
  const { newServer, running, hasStored } = await start();
  const old = await running(NARROW);
  await (await newServer()).call(WIDE);
  await old.judge();
  expect(await hasStored(NARROW)).toBe(true);
});

it.each(['a column', 'the audience'])(
  'pauses with an error for as long as a slow server that has hidden %s has no bridge',
  async (what) => {
    const { warnings, written, newServer, running, setPrice, skip } = await start();
    const old = await running(WIDE);
    const next = await newServer();
    await (what === 'a column' ? next.call(NARROW) : next.end());
    await old.pause();
    await setPrice(2);
    skip(HOUR_MS);
    await old.pause();
    expect(warnings).toContainEqual(expect.stringContaining('does not follow its tables'));
    await next.startBridge();
    await old.caughtUp();
    expect(written).toEqual([SHOWN, what === 'a column' ? HIDDEN : null]);
    expect(JSON.stringify(await old.status())).not.toContain(PAUSED);
  },
);

it('pauses for a call that it first sees long after it was made', async () => {
  const { pool, written, newServer, running, setPrice } = await start();
  await (await running(WIDE)).stop();
  const old = await newServer();
  await old.call(WIDE);
  await (await newServer()).call(NARROW);
  const { rows } = await pool.query('select clock_timestamp()::text as at');
  await pool.query("select pg_sleep_until($1::timestamptz + $2 * interval '1 ms')", [
    rows[0].at,
    UNCLAIMED_MS,
  ]);
  old.startBridge().catch(() => {});
  await old.pause();
  await setPrice(2);
  expect(written).toEqual([SHOWN]);
});

it('reports a pause without a break when the older log that it has waited for stops', async () => {
  const { newServer, running, skip } = await start();
  const older = await newServer(true);
  await older.call(WIDE);
  await older.startBridge();
  const old = await running(WIDE);
  await (await newServer()).call(NARROW);
  const problem = async () => (await old.status()).tables[0]!.problem;
  await until(async () => {
    skip(UNCLAIMED_MS);
    return String(await problem()).includes('an older log');
  });
  await older.stop();
  await until(async () => !String(await problem()).includes('an older log'));
  expect(await problem()).toContain(PAUSED);
});

it('ends the pause when the hiding call turns out to be that of a preview', async () => {
  const { written, newServer, running, hasStored, setPrice } = await start();
  const production = await running(WIDE);
  const preview = await newServer(true);
  await preview.call(NARROW);
  await production.pause();
  await setPrice(2);
  preview.startBridge().catch(() => {});
  await until(() => hasStored(WIDE));
  await production.caughtUp();
  expect(written).toEqual([SHOWN, { ...SHOWN, price: 2 }]);
});

it.each(['a column', 'the audience', 'a column, and added another'])(
  'shows nothing more if an old server restarts while a new one runs that has hidden %s',
  async (what) => {
    const { warnings, written, newServer, running, setPrice, pass } = await start();
    const [options, row] = what === 'a column' ? [NARROW, HIDDEN] : [OTHER, OF_OWNER];
    const old = await running(WIDE);
    const next = await newServer();
    await (what === 'the audience' ? next.end() : next.call(options));
    await next.startBridge();
    await old.stop();
    const restarted = await running(WIDE);
    await setPrice(2);
    await pass(120_000, next, restarted);
    expect(written).toEqual([SHOWN, what === 'the audience' ? null : row]);
    expect(warnings).toEqual(ROLLBACK.slice(0, 1));

    await next.stop();
    await pass(20_000, restarted);
    expect([await restarted.row(), warnings]).toEqual([{ ...SHOWN, price: 2 }, ROLLBACK]);
  },
);

it.each(['a column', 'the audience'])(
  'shows nothing more if an old server restarts while a new one is frozen that has hidden %s',
  async (what) => {
    const { pool, warnings, written, newServer, running, setPrice, skip, pass } = await start();
    await (await running(WIDE)).stop();
    const next = await newServer();
    await (what === 'a column' ? next.call(NARROW) : next.end());
    await next.startBridge();
    await next.freeze();
    const restarted = await newServer();
    await restarted.call(WIDE);
    await restarted.rollBack();
    await setPrice(2);
    await pass(120_000, restarted);
    expect(written).toEqual([SHOWN, what === 'a column' ? HIDDEN : null]);
    await until(() => warnings.some((it) => it.includes('cannot be followed')));

    const { problem } = (await restarted.status()).tables[0]!;
    const [statement] = /select pg_terminate_backend\(\d+\)/.exec(problem!)!;
    await pool.query(statement);
    await until(async () => {
      skip(5000);
      return isDeepStrictEqual(await restarted.row(), { ...SHOWN, price: 2 });
    });
  },
);

it('gives a server that was frozen time to answer when it has lost its session', async () => {
  const { pool, written, running, rolledBack, pass } = await start();
  await (await running(WIDE)).stop();
  const next = await running(NARROW);
  const thaw = await next.freeze();
  const restarted = await rolledBack(WIDE);
  await pass(120_000, restarted);
  await pool.query(`select pg_terminate_backend(pid, 60000) from pg_locks
    where locktype = 'advisory' and mode = 'ShareLock'`);
  await restarted.caughtUp();
  thaw();
  await until(async () => (await restarted.status()).tables[0]!.problem === null);
  expect(written).toEqual([SHOWN, HIDDEN]);
});

it.each([false, true])(
  'leaves no lock in a session when its bridge has stopped, and takes none behind a pooler: %s',
  async (hasPooler) => {
    const { pool, newServer, running } = await start();
    const locks = async () =>
      (await pool.query("select from pg_locks where locktype = 'advisory' and mode = 'ShareLock'"))
        .rowCount;
    await (await running(WIDE)).stop();
    const next = await newServer(false, orders, hasPooler);
    await next.call(NARROW);
    await next.startBridge();
    await until(async () => (await locks()) === (hasPooler ? 0 : 1));
    await next.stop();
    await until(async () => (await locks()) === 0);
  },
);

it('leaves the turn to the new server when an old one restarts', async () => {
  const { pool, running } = await start();
  const holders = async () =>
    (await pool.query('select distinct holder from odradek.cursors')).rows;
  await (await running(WIDE)).stop();
  await running(NARROW);
  const before = await holders();
  await running(WIDE);
  expect(await holders()).toEqual(before);
});

it('holds the call of an old server that has started its bridge first, and makes two calls', async () => {
  const { written, newServer, running, setPrice, pass } = await start();
  await (await running(WIDE)).stop();
  const next = await running(NARROW);
  await next.call(ELSEWHERE);
  const restarted = await newServer();
  await restarted.startBridge();
  await restarted.call(ELSEWHERE);
  await restarted.caughtUp();
  await restarted.call(WIDE);
  await setPrice(2);
  await pass(30_000, next, restarted);
  expect(written).toEqual([SHOWN, HIDDEN]);
});

it.each(['a column', 'the audience'])(
  'shows nothing more if an old server restarts before the bridge of a new one that has hidden %s',
  async (what) => {
    const { warnings, written, newServer, running, setPrice, hasStored } = await start();
    await running(WIDE);
    const next = await newServer();
    await (what === 'a column' ? next.call(NARROW) : next.end());
    const restarted = await newServer();
    const waiting = restarted.whenWaiting();
    const calling = restarted.call(WIDE);
    await Promise.race([waiting, calling]);
    expect(await hasStored(WIDE)).toBe(false);
    await setPrice(2);
    await next.startBridge();
    await calling;
    await restarted.startBridge();
    expect(written).toEqual([SHOWN, what === 'a column' ? HIDDEN : null]);
    expect(warnings).toEqual(ROLLBACK.slice(0, 1));
  },
);

it('warns if an old server that restarts takes out a field which a new one has added', async () => {
  const { warnings, running } = await start();
  await (await running(NARROW)).stop();
  const next = await running(WIDE);
  await running(NARROW);
  expect(await next.row()).toEqual(HIDDEN);
  expect(warnings).toEqual([expect.stringContaining('lack a field of the present ones')]);
});

it('keeps a field of a later version while its server runs, although an old server restarts', async () => {
  const { warnings, written, running, setPrice, pass } = await start();
  await (await running(NARROW)).stop();
  const next = await running(WIDE_2);
  const restarted = await running(NARROW);
  await setPrice(2);
  await pass(120_000, next, restarted);
  expect(written).toEqual([HIDDEN, SHOWN, { ...SHOWN, price: 2 }]);
  expect(warnings).toEqual(ROLLBACK.slice(0, 1));

  await next.stop();
  await pass(20_000, restarted);
  expect([await restarted.row(), warnings]).toEqual([HIDDEN, ROLLBACK]);
});

it('repeats the deploy of a later version at once and warns, beside a server of its rollback', async () => {
  const { warnings, running, rolledBack } = await start();
  for (const options of [NARROW, WIDE_2]) await (await running(options)).stop();
  const old = await rolledBack(NARROW);
  expect(await old.row()).toEqual(HIDDEN);
  expect(warnings).toEqual(ROLLBACK);
  expect(await (await running(WIDE_2)).row()).toEqual(SHOWN);
  expect(warnings).toEqual([...ROLLBACK, expect.stringContaining('that was rolled back')]);
});

it('keeps hidden what a release of the same version has taken out after a rollback, although a stale server starts', async () => {
  const { written, running, rolledBack, setPrice } = await start();
  for (const options of [NARROW, WIDE_2]) await (await running(options)).stop();
  await (await rolledBack(NARROW)).stop();
  await (await running(WIDE_2)).stop();
  await running({ ...NARROW, topic: WIDE_2.topic });
  await running(WIDE_2);
  await setPrice(2);
  expect(written.at(-1)).toEqual(HIDDEN);
});

it('does not pause production for a preview that has restarted with an earlier version', async () => {
  const { newServer, running, setPrice, hasStored } = await start();
  const old = await running(NARROW);
  const preview = await newServer(true);
  await preview.call(NARROW);
  await preview.startBridge();
  await old.stop();
  const next = await running(WIDE_2);
  await preview.call(NARROW);
  preview.caughtUp().catch(() => {});
  await expect.poll(() => hasStored(WIDE_2)).toBe(true);
  await setPrice(2);
  expect(await next.row()).toEqual({ ...SHOWN, price: 2 });
});

it('does not pause for an old server that lacks a field of a later version, and stops before its bridge', async () => {
  const { newServer, running, setPrice, hasStored } = await start();
  await (await running(NARROW)).stop();
  const next = await running(WIDE_2);
  await (await newServer()).call(NARROW);
  await next.judge();
  await expect.poll(() => hasStored(WIDE_2)).toBe(true);
  await setPrice(2);
  expect(await next.row()).toEqual({ ...SHOWN, price: 2 });
});

it.each(['a hotfix', 'a migration'])(
  'keeps hidden what %s of an earlier version has hidden, although a server of the later one restarts',
  async (what) => {
    const { written, running, migrate, setPrice } = await start();
    await (await running(what === 'a hotfix' ? WIDE : NARROW)).stop();
    const later = await running(WIDE_2);
    if (what === 'a hotfix') await running(NARROW);
    else await migrate(NARROW);
    await later.caughtUp();
    await running(WIDE_2);
    await setPrice(2);
    expect(written.at(-1)).toEqual(HIDDEN);
  },
);

it('lets no restart of an old server overtake a new one whose bridge has yet to start', async () => {
  const { newServer, running, backdate } = await start();
  const old = await running(WIDE);
  await old.call(ELSEWHERE);
  await old.caughtUp();
  await old.stop();
  const next = await newServer();
  await next.call(NARROW);
  await backdate();
  const restarted = await running(WIDE);
  await restarted.call(ELSEWHERE);
  await restarted.caughtUp();
  await next.startBridge();
  expect([await next.row(), await restarted.row()]).toEqual([HIDDEN, HIDDEN]);
});

it('repeats a deploy at once after its rollback, although it shows a column that the rollback has hidden', async () => {
  const { running, rolledBack } = await start();
  for (const options of [WIDE, OTHER]) await (await running(options)).stop();
  const old = await rolledBack(WIDE);
  expect(await old.row()).toEqual(SHOWN);
  expect(await (await running(OTHER)).row()).toEqual(OF_OWNER);
});

it('follows a running server at once if that changes its own call', async () => {
  const { running } = await start();
  await (await running(WIDE)).stop();
  const [one, other] = [await running(NARROW), await running(NARROW)];
  await one.call(WIDE);
  expect([await one.row(), await other.row()]).toEqual([SHOWN, SHOWN]);
});

it('pauses for a program of release 0.3.0 that hides a column', async () => {
  const { pool, written, running, hasStored, setPrice } = await start();
  const old = await running(WIDE);
  await pool.query(`${await postgres(pool).sql.syncTable('orders', NARROW)};
    update odradek.audiences set options = options - 'setAtMs' - 'isOfMigration'`);
  await old.pause();
  await setPrice(2);
  expect([await hasStored(NARROW), written]).toEqual([true, [SHOWN]]);
});

it('keeps hidden what a migration has hidden, until its servers are rolled back', async () => {
  const { warnings, written, running, rolledBack, migrate, setPrice, skip } = await start();
  const old = [await running(WIDE), await running(WIDE)];
  await migrate(NARROW);
  await setPrice(2);
  skip(UNCLAIMED_MS);
  for (const it of old) expect(await it.row()).toEqual(HIDDEN);
  const next = await running(NARROW);
  for (const it of old) await it.stop();
  expect([await next.row(), written, warnings]).toEqual([HIDDEN, [SHOWN, HIDDEN], []]);
  await next.stop();
  expect(await (await rolledBack(WIDE)).row()).toEqual({ ...SHOWN, price: 2 });
});

it('tells old servers to restart after an aborted deploy that has adopted a migration', async () => {
  const { running, migrate, pass } = await start();
  const old = await running(WIDE);
  await migrate(NARROW);
  await old.caughtUp();
  await (await running(NARROW)).stop();
  await pass(20_000, old);
  expect(JSON.stringify(await old.status())).toContain('restart a server');
});

it('lets only a migration take back a migration that no server has adopted', async () => {
  const { warnings, written, running, migrate, setPrice, pass } = await start();
  let old = await running(WIDE);
  await migrate(NARROW);
  await old.caughtUp();
  for (const price of [2, 3]) {
    await old.stop();
    old = await running(WIDE);
    await setPrice(price);
    await pass(90_000, old);
  }
  expect(written).toEqual([SHOWN, HIDDEN]);
  expect(JSON.stringify(await old.status())).toContain('apply the earlier options as a migration');
  await until(() => warnings.some((it) => it.includes('cannot be followed')));
  await migrate(WIDE);
  expect(await old.row()).toEqual({ ...SHOWN, price: 3 });
  await until(async () => (await old.status()).tables[0]!.problem === null);
});

it('reports a migration that hides a column if no deploy follows it', async () => {
  const { warnings, running, migrate, pass } = await start();
  const old = await running(WIDE);
  await migrate(NARROW);
  await pass(60_000, old);
  expect(warnings).toEqual([]);
  await pass(DEPLOY_MS, old);
  await until(() => warnings.length > 0);
  expect(JSON.stringify(await old.status())).toContain('The rooms follow the migration');
  expect(await old.row()).toEqual(HIDDEN);
});

it('does not show a column that only a migration has added', async () => {
  const { written, running, migrate, hasStored } = await start();
  const old = await running(NARROW);
  await migrate(WIDE);
  await until(() => hasStored(NARROW));
  expect([await old.row(), written]).toEqual([HIDDEN, [HIDDEN]]);
});

it('does not follow an old migration that lacks a newer field, but shows a hidden one', async () => {
  const { written, running, migrate, hasStored } = await start();
  const newest = { ...NARROW, value: "jsonb_build_object('status', status, 'id', id)" };
  await (await running(WIDE)).stop();
  const next = await running(newest);
  await migrate(WIDE);
  await until(() => hasStored(newest));
  await next.caughtUp();
  expect(written).toEqual([SHOWN, { ...HIDDEN, id: 1 }]);
});

it('pauses for a migration that hides one column and brings back another', async () => {
  const { pool, written, running, migrate, setPrice } = await start();
  await pool.query("alter table orders add note text default 'none'");
  const newest = { ...NARROW, value: "jsonb_build_object('status', status, 'note', note)" };
  await (await running(WIDE)).stop();
  const next = await running(newest);
  await migrate(WIDE);
  await next.pause();
  await setPrice(2);
  await migrate(newest);
  await next.caughtUp();
  expect(written).toEqual([SHOWN, { ...HIDDEN, note: 'none' }]);
});

it('pauses for a server that keeps failing before its bridge, until one with the earlier call starts', async () => {
  const { warnings, newServer, running, hasStored, setPrice, backdate } = await start();
  const old = await running(WIDE);
  for (const price of [2, 3]) {
    await (await newServer()).call(NARROW);
    await old.pause();
    await setPrice(price);
    expect(await hasStored(NARROW)).toBe(true);
    if (price === 3) await backdate();
    await running(WIDE);
    expect(await old.row()).toEqual({ ...SHOWN, price });
    expect(warnings.splice(0)).toContainEqual(expect.stringContaining('has started no bridge for'));
  }
});

it('brings back no audience that a starting server has ended since the old one has looked', async () => {
  const { pool, newServer, running } = await start();
  const old = await running(NARROW);
  const next = await newServer();
  const holding = old.holdNextChange();
  await next.call(WIDE);
  const release = await holding;
  await next.end();
  release();
  await old.pause();
  expect((await pool.query('select from odradek.audiences')).rowCount).toBe(0);
});

it('puts nothing back that a new server has claimed since the old one has looked', async () => {
  const { pool, warnings, written, newServer, running } = await start();
  const old = await running(NARROW);
  const next = await newServer();
  const holding = old.holdNextChange();
  await next.call(WIDE);
  const release = await holding;
  await next.startBridge();
  const revisions = async () => (await pool.query('select revision from odradek.topics')).rows;
  const before = await revisions();
  release();
  await old.caughtUp();
  expect(await revisions()).toEqual(before);
  expect([await old.row(), written, warnings]).toEqual([SHOWN, [HIDDEN, SHOWN], []]);
});

it('follows migrations with two servers, and calls after a stop, and warns only of the rollback', async () => {
  const { warnings, written, pool, newServer, running, rolledBack, migrate } = await start();
  await postgres(pool).install();
  await migrate(WIDE);
  const both = [await newServer(), await newServer()];
  for (const it of both) await it.startBridge();
  for (const options of [NARROW, WIDE]) {
    await migrate(options);
    for (const it of both) await it.caughtUp();
  }
  for (const it of both) await it.stop();
  await (await running(NARROW)).stop();
  await (await rolledBack(WIDE)).stop();
  expect(written).toEqual([SHOWN, HIDDEN, SHOWN, HIDDEN, SHOWN]);
  expect(warnings).toEqual(ROLLBACK);
});
