/** Tests the transactions of mutations against a real server, with a clock that only the test moves. */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { postgres } from '@odradek/postgres';
import { mutation, refuse } from '@odradek/rooms';
import type { GuardedOutsideCall, OutsideCall } from '@odradek/rooms/bridges';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../packages/ports/src/testing/manual-clock.ts';
import { openCall } from '../../packages/postgres/src/mutations/call-record.ts';
import {
  outsideFunctionOf,
  type SqlMutationOptions,
  type SqlTransaction,
} from '../../packages/postgres/src/mutations/sql-mutation.ts';
import { install } from '../../packages/postgres/src/schema/install.ts';
import { createNodeClock } from '../../packages/node/src/host.ts';
import { createNodeAsyncContext } from '../../packages/node/src/rooms/async-context.ts';
import { guardedRun } from '../../packages/rooms/src/mutations/draft.ts';
import { RefusalGuard } from '../../packages/rooms/src/refusals/refusal-guard.ts';
import { createStackContext } from '../../packages/rooms/src/refusals/stack-context.ts';
import { blocksOf } from '../readme/blocks.ts';
import { freePort } from '../support/free-port.ts';
import { startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import { inSql } from './tracker.ts';

type Run = (tx: SqlTransaction) => unknown;
type Options = Partial<GuardedOutsideCall<null>> & SqlMutationOptions & { on?: pg.Pool };

const TIMEOUT_MS = 600_000;
const clock = new ManualClock();
let server: PostgresServer;
let pool: pg.Pool;
let [count, commits] = [0, 0];

const poolWith = (config: pg.PoolConfig) =>
  new pg.Pool({ connectionString: server.urlOf(), ...config }).on('error', () => {});

function otherPool(config: pg.PoolConfig = {}): pg.Pool {
  const other = poolWith(config);
  onTestFinished(() => other.end());
  return other;
}

beforeAll(async () => {
  server = await startPostgres(await freePort());
  pool = poolWith({ max: 5 });
  await install(pool);
  await pool.query(`
    create table items (id integer primary key, place integer unique deferrable initially deferred, title text unique);
    create role member; grant all on items to member;
    alter table items enable row level security;
    create policy own on items using (id = current_setting('app.id')::integer);
    create procedure commits() language plpgsql as $$ begin commit; end $$`);
});
beforeEach(async () => void (await pool.query('delete from items; delete from odradek.changes')));
afterAll(async () => {
  await pool.end();
  await server[Symbol.asyncDispose]();
});

const callOf = (more: Options = {}): OutsideCall<null> => ({
  ...{
    user: { id: "o'\\neil" },
    room: 'a',
    params: {},
    topic: 't',
    writer: 'w',
    sequence: ++count,
  },
  ...{ args: null, clock, timeoutMs: TIMEOUT_MS, givenUpFor: undefined, logId: async () => 'own' },
  ...more,
});
const call = (run: Run, { isolation, on = pool, ...more }: Options = {}) =>
  outsideFunctionOf<null>(on, 'test', run, { isolation, onCommit: () => commits++ })(callOf(more));
const sending =
  (text: string): Run =>
  async (tx) =>
    void (await tx.query(text));
const add = (id: number) => `insert into items values (${id})`;
const raise = (code: string) =>
  `do $$ begin raise 'database down' using errcode = '${code}'; end $$`;
const stored = async () =>
  (await pool.query('select id from items order by id')).rows.map(({ id }) => id);
const backends = async (where: string) =>
  (await pool.query(`select from pg_stat_activity where ${where}`)).rowCount;
const FAILED = { errorName: 'MutationFailed' };

describe('forgotten keywords', () => {
  it('roll back the call that has dropped a refusal, and commit the one beside it once', async () => {
    const contexts = {
      context: createNodeAsyncContext<never>(),
      isReliable: true,
      lateContext: createStackContext<never>(),
    };
    const guard = new RefusalGuard({ clock: createNodeClock(), contexts });
    const options: Options = { guarded: (run) => guardedRun(guard, {} as never, run) };
    let hasBegun = false;
    let hasRefused = false;
    const innocent = call(async (tx) => {
      await tx.query(add(1));
      hasBegun = true;
      await until(() => hasRefused);
    }, options);
    await until(() => hasBegun);
    const guilty = call(async (tx) => {
      await tx.query(add(2));
      refuse('not yours');
      hasRefused = true;
      await tx.query(add(3));
    }, options);
    expect(await Promise.all([innocent, guilty])).toEqual([
      {},
      { errorName: 'NotAllowed', reason: 'not yours' },
    ]);
    expect(await stored()).toEqual([1]);
  });

  it('do not refuse a call that leaves its statements to themselves, because they run in order', async () => {
    const writing: Run = (tx) => {
      for (const text of ['delete from items', add(2), 'select id from items for update'])
        void tx.query(text);
    };
    expect(await call(writing)).toEqual({});
    expect(await stored()).toEqual([2]);
  });
});

describe('errors', () => {
  it.each([
    [add(1), 'ConstraintViolated'],
    ['insert into items values (2, 1), (3, 1)', 'ConstraintViolated'],
    ["select 'database down'::integer", 'ConstraintViolated'],
    [
      "insert into items select 2, 2, string_agg(md5(n::text), '') from generate_series(1, 200) n",
      'ConstraintViolated',
    ],
    [`set local role member; set local app.id = 3; ${add(2)}`, 'NotAllowed'],
    ['selec', 'MutationFailed'],
    ['select $1::text', 'MutationFailed'],
    ['call commits()', 'MutationFailed'],
    ["prepare transaction 'a'", 'MutationFailed'],
    [`begin read only; ${add(2)}`, 'MutationFailed'],
  ])('refuses %s, also if the function ignores it', async (text, errorName) => {
    for (const run of [
      sending(`${add(1)}; ${text}`),
      (tx: SqlTransaction) => void tx.query(`${add(1)}; ${text}`),
    ]) {
      expect(await call(run)).toMatchObject({ errorName, cause: expect.any(Error) });
      expect(await call(sending(add(1)), { sequence: count })).toMatchObject({ errorName });
    }
    expect(await stored()).toEqual([]);
  });

  it('takes a thrown refusal', async () => {
    expect(
      await call((tx) => tx.query('select 1 / 0').catch(() => Promise.reject(refuse('no')))),
    ).toEqual({ errorName: 'NotAllowed', reason: 'no' });
  });

  it.each<[Run, object]>([
    [() => Promise.reject(new TypeError('fetch failed')), { message: 'fetch failed' }],
    [(tx) => tx.query(raise('53100')).catch(() => refuse('taken')), { code: '53100' }],
    [sending(raise('55P03')), { code: '55P03' }],
    [sending('select pg_terminate_backend(pg_backend_pid())'), { code: '57P01' }],
    [sending('select missing from items'), { kind: 'schema' }],
    [sending('set local statement_timeout = 1; select pg_sleep(60)'), { kind: 'slow' }],
  ])('waits, and then runs again: %#', async (run, error) => {
    await expect(call(run)).rejects.toMatchObject(error);
    await until(
      async () =>
        (await pool.query("select from pg_locks where locktype = 'advisory'")).rowCount === 0,
    );
    expect(await call(sending(add(1)), { sequence: count })).toEqual({});
    expect(await stored()).toEqual([1]);
  });

  it('never refuses for its own statements', async () => {
    for (const [setting, code] of [
      ['default_transaction_read_only=on', '25006'],
      ['role=member', '42501'],
    ])
      await expect(
        call(() => {}, { on: otherPool({ options: `-c ${setting}` }) }),
      ).rejects.toMatchObject({ code });
    await expect(
      call(sending('alter table odradek.changes add check (false)')),
    ).rejects.toMatchObject({ code: '23514' });
  });

  it.each(['40001', '40P01'])('repeats at once after %s, ten times', async (code) => {
    let runs = 0;
    const run: Run = (tx) =>
      ++runs < 12 && tx.query(`begin; ${raise(code)}`).catch(() => tx.query('rollback'));
    await expect(call(run)).rejects.toMatchObject({ code });
    expect([runs, await call(run), runs]).toEqual([10, {}, 12]);
  });

  it('gives up only a call that has not committed', async () => {
    const givenUpFor = new Error('too slow');
    await call(sending(add(1)));
    expect(await call(sending(add(2)), { sequence: count, givenUpFor })).toEqual({});
    expect(await call(sending(add(2)), { givenUpFor })).toMatchObject(FAILED);
    expect(await stored()).toEqual([1]);
  });
});

describe('inner transactions', () => {
  it.each([
    [`begin; ${add(1)}; commit; rollback`, [1]],
    [`${add(1)}; BEGIN WORK; ${add(2)}; ABORT; ${add(3)}; END`, [1, 3]],
    [`${add(1)}; rollback; ${add(2)}`, [2]],
    [`begin; ${add(1)}; commit and chain; ${add(2)}; rollback`, [1]],
    [`begin; ${add(1)}; begin; ${add(2)}; commit; rollback`, []],
    [`begin; ${add(1)}; savepoint sp1; ${add(2)}; rollback to savepoint sp1; commit`, [1]],
    [
      `begin read only; commit; ${add(1)}; set constraints all immediate; set transaction read only`,
      [1],
    ],
  ])('commits %s only with the call', async (text, ids) => {
    expect(await call((tx) => tx.query(text).then(() => refuse('no')))).toMatchObject({
      reason: 'no',
    });
    expect(await stored()).toEqual([]);
    expect([await call(sending(text)), await stored()]).toEqual([{}, ids]);
  });

  it('is guarded by the database if a commit or a rollback goes unseen', async () => {
    const client = await pool.connect();
    await openCall(client, callOf(), undefined, TIMEOUT_MS);
    await expect(client.query(`${add(1)}; commit; ${add(2)}`)).rejects.toThrow(
      'without its verdict',
    );
    client.release();
    const misread = `set local standard_conforming_strings = off; select '\\''; rollback; ${add(3)}`;
    expect(await call(sending(misread))).toMatchObject({
      cause: { message: expect.stringContaining('multiple commands') },
    });
    expect(await stored()).toEqual([]);
  });

  const ORMS = {
    Drizzle: {
      begin: ['begin isolation level serializable'],
      send: (client: pg.PoolClient, text: string) => client.query({ text, rowMode: 'array' }, []),
      wrap: (cause: pg.DatabaseError) => new Error('params: database down', { cause }),
    },
    Kysely: {
      begin: ['start transaction isolation level serializable'],
      send: (client: pg.PoolClient, text: string) => client.query(text, []),
      wrap: (error: pg.DatabaseError) => error,
    },
    Prisma: {
      begin: ['BEGIN', 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'],
      send: (client: pg.PoolClient, text: string) =>
        client.query({ text: text.toUpperCase(), values: [], rowMode: 'array' }),
      wrap: ({ code }: pg.DatabaseError) =>
        Object.assign(new Error(), {
          code: 'P2002',
          meta: { driverAdapterError: { cause: { originalCode: code } } },
        }),
    },
  };

  it.each(Object.entries(ORMS))('runs what %s sends', async (_, { begin, send, wrap }) => {
    async function transaction(tx: SqlTransaction, ...texts: string[]): Promise<void> {
      const client = await tx.pool.connect();
      try {
        for (const text of [...begin, ...texts, 'commit']) await send(client, text);
      } catch (error) {
        await send(client, 'rollback');
        throw wrap(error as pg.DatabaseError);
      } finally {
        client.release();
      }
    }
    expect(await call((tx) => transaction(tx, add(1), add(1)))).toMatchObject({
      reason: expect.stringContaining('items_pkey'),
    });
    const answer = await call(async (tx) => {
      expect(tx.pool).toBeInstanceOf(pg.Pool);
      expect(() => new pg.Pool(tx.pool)).toThrow('same copy');
      await Promise.allSettled([
        transaction(tx, add(1), add(1)),
        transaction(tx, add(2)),
        transaction(tx, add(3)),
      ]);
      expect((await tx.query('show transaction_isolation')).rows).toEqual([
        { transaction_isolation: 'serializable' },
      ]);
    });
    expect([answer, await stored()]).toEqual([{}, [2, 3]]);
  });

  it.each(['rollback', 'select'])('accepts no half of a call, after %s', async (last) => {
    const answer = await call(async (tx) => {
      const client = await tx.pool.connect();
      await client.query('begin');
      await tx.query(add(1));
      await client.query(last);
    });
    expect(answer).toMatchObject(FAILED);
  });
});

describe('settings', () => {
  it.each(['role', 'session authorization'])(
    'works under a local %s, and leaves nothing behind',
    async (what) => {
      const on = otherPool({ max: 1, statement_timeout: 120_000 });
      const state = async () =>
        (
          await on.query(`select pg_backend_pid(), current_user, array(select setting from pg_settings where name !~ '[.]') as settings,
        (select count(*) from pg_cursors) as cursors, (select count(*) from pg_locks where locktype = 'advisory') as locks`)
        ).rows;
      const before = await state();
      let kept!: SqlTransaction;
      const run: Run = async (tx) => {
        await (kept = tx).query(
          `set local ${what} member; select set_config('app.id', '1', true); ${add(1)}`,
        );
        expect((await tx.query('show statement_timeout')).rows).toEqual([
          { statement_timeout: '2min' },
        ]);
      };
      expect([await call(run, { on }), await stored(), await state()]).toEqual([{}, [1], before]);
      await expect(kept.query(add(2))).rejects.toThrow('has ended');
    },
  );

  it('refuses a function that returns with half of its queries unsent', async () => {
    const run: Run = (tx) =>
      [1, 2].forEach(async (id) => {
        await tx.query(add(id));
        await tx.query(add(10 + id));
      });
    expect([await call(run), await stored()]).toMatchObject([{ errorName: 'MutationFailed' }, []]);
  });

  it('reads nothing of its own under serializable', async () => {
    // While this is open, Postgres keeps the predicate locks of later transactions.
    const other = otherPool({ max: 1, idleTimeoutMillis: 0 });
    await other.query('begin isolation level serializable; select');
    for (const sequence of [-1, -1, -2])
      await call(sending(`table items; ${add(1)}`), { isolation: 'serializable', sequence });
    const { rows } = await pool.query(
      "select distinct relation::regclass::text from pg_locks where mode = 'SIReadLock'",
    );
    expect(rows).toEqual([{ relation: 'items' }]);
    expect(() => call(() => {}, { isolation: 'none' as never })).toThrow('isolation');
  });
});

describe('connections', () => {
  it.each<[string, Run]>([
    [
      "wait_event = 'PgSleep'",
      sending(`${add(1)}; set local statement_timeout = 0; select pg_sleep(600)`),
    ],
    [`query = '${add(1)}'`, (tx) => tx.query(add(1)).then(() => new Promise(() => {}))],
    [
      "query = 'select 7'",
      async (tx) => {
        for (;;) await tx.query('select 7');
      },
    ],
  ])('cancels a call that times out with %s', async (where, run) => {
    const answers = Promise.allSettled([call(run), call(run, { sequence: count })]);
    await until(async () => (await backends(where)) === 1);
    await expect(call(run, { sequence: count - 1, on: otherPool() })).rejects.toThrow('still runs');
    clock.advance(TIMEOUT_MS);
    expect(await answers).toMatchObject([
      { reason: { kind: 'slow' } },
      { reason: { kind: 'slow' } },
    ]);
    await until(async () => (await backends(where)) === 0);
    expect(await stored()).toEqual([]);
  });

  it('leaves most of the pool free while 50 users wait for a row', async () => {
    await pool.query('insert into items values (1, 0)');
    const job = otherPool({ max: 1, idleTimeoutMillis: 0 });
    await job.query('begin; select from items for update');
    const vote = sending('update items set place = place + 1');
    const answers = Array.from({ length: 50 }, (_, at) =>
      call(vote, { user: { id: `user${at}` } }),
    );
    await until(async () => (await backends("wait_event_type = 'Lock'")) === 2);
    expect(pool.totalCount - pool.idleCount + pool.waitingCount).toBe(2);
    const impatient = call(vote, { timeoutMs: 1 }).catch(String);
    clock.advance(1);
    expect(await impatient).toContain('half of the pool');
    await job.query('commit');
    await Promise.all(answers);
    expect((await pool.query('table items')).rows).toMatchObject([{ place: 50 }]);
  });

  it('shortens the wait for locks while calls pile up behind one', async () => {
    const on = otherPool({ max: 2 });
    await otherPool().query('begin; lock table items');
    const seen: string[] = [];
    const look: Run = async (tx) =>
      seen.push((await tx.query('show lock_timeout')).rows[0].lock_timeout);
    await Promise.allSettled(
      [look, sending('set local lock_timeout = 1; table items'), look, look].map((run) =>
        call(run, { on }),
      ),
    );
    expect(seen).toEqual(['4min', '6s', '4min']);
  });
});

it('tells the bridge which write a call follows', async () => {
  await call(sending(add(1)), { sequence: 9_007, follows: 9_005 });
  const { rows } = await pool.query('select call from odradek.changes');
  expect(rows).toEqual([{ call: { writer: 'w', sequence: 9_007, follows: 9_005 } }]);
});

it('lets a repeated call wait until its own log has passed its end', async () => {
  const before = commits;
  const again = () => call((tx) => tx.query(add(1)).then(() => "it's"), { sequence: 0 });
  expect([await again(), await again(), commits - before]).toEqual([{}, {}, 1]);
  await pool.query(`with moved as (delete from odradek.changes returning *)
    insert into odradek.outbox (position, transaction, version, topic, room, call, change)
    select 5, transaction, version, topic, room, call, id from moved;
    insert into odradek.cursors (log, topic, position) values ('own', 't', 4), ('own', 'u', 9), ('preview', 't', 5)`);
  expect(await again()).toEqual({});
  for (const text of [
    'update odradek.cursors set position = 9 - position',
    'delete from odradek.outbox; delete from odradek.cursors',
  ]) {
    await pool.query(text);
    expect(await again()).toEqual({ relayed: { result: '"it\'s"' } });
  }
});

it('remembers whether a call has published something', async () => {
  const publish = "select odradek.publish('a', 't', null, '1')";
  const cases = [
    [[publish], true],
    [[add(1), 'select odradek.recheck()'], undefined],
    [['begin', publish, 'rollback'], undefined],
  ] as const;
  for (const [statements, hasPublished] of cases) {
    const sequence = ++count;
    const run: Run = async (tx) => {
      for (const text of statements) await tx.query(text);
    };
    await call(run, { sequence });
    await pool.query('delete from odradek.changes');
    expect(await call(run, { sequence })).toEqual({ relayed: { hasPublished } });
  }
});

it('runs the example of the guide', async () => {
  const [block] = blocksOf(
    readFileSync(new URL('../../docs/guides/postgres-mutations.md', import.meta.url), 'utf8'),
  );
  const rename = mutation('rename', { topic: inSql.issues, args: 'json', run() {} });
  const { runOutside } = compileFunction(`${block!.code} return renameInSql`, [
    'db',
    'rename',
    'refuse',
  ])(postgres(pool), rename, refuse);
  await pool.query(add(1));
  const as = (id: string) =>
    runOutside({ ...callOf({ user: { id } }), args: { id: 1, title: id } });
  expect([await as('1'), await as('2')]).toEqual([
    {},
    { errorName: 'NotAllowed', reason: 'no such item' },
  ]);
});
