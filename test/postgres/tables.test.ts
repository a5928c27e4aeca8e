/** Tests triggers and plans without a bridge, whose reconciliations would hide a missed change. */
import { silentLogger } from '@odradek/ports';
import { topic } from '@odradek/rooms';
import type pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { install, installSql } from '../../packages/postgres/src/schema/install.ts';
import type { StoredAudience } from '../../packages/postgres/src/tables/audience.ts';
import type { TableOptions } from '../../packages/postgres/src/tables/options.ts';
import { syncTable, tableSql, unsyncTable } from '../../packages/postgres/src/tables/sync-table.ts';
import { watchTables } from '../../packages/postgres/src/tables/watch.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';

const OPTIONS = { topic: topic('rows', { keep: 'latest' }), room: "'all'" };
const ROUNDS = 12;

let server: PostgresServer;
let pool: pg.Pool;
let warnings: string[];
beforeAll(async () => {
  server = await startPostgres(await freePort());
  pool = poolOf(`${server.urlOf()}?options=-ctimezone=UTC -cjit=off`);
  await install(pool);
});
afterAll(async () => {
  await pool.end();
  await server[Symbol.asyncDispose]();
});
beforeEach(async () => {
  warnings = [];
  await pool.query(`drop schema public cascade; create schema public; grant usage on schema public to public;
    delete from odradek.audiences; delete from odradek.notes; delete from odradek.topics`);
});

const column = async (text: string, values: unknown[] = []): Promise<string[]> =>
  (await pool.query({ text, values, rowMode: 'array' })).rows.map(([first]) => first);
const sync = (table: string, more?: Partial<TableOptions>) =>
  syncTable(pool, table, { ...OPTIONS, ...more });
const watch = (on = pool) =>
  watchTables(on, { ...silentLogger, warn: (it) => void warnings.push(it) });
const audiences = async (): Promise<StoredAudience[]> =>
  (await pool.query('select * from odradek.audiences order by id')).rows;
const takeReason = async () => (await column('delete from odradek.topics returning reason'))[0];
const takeNotes = async (): Promise<{ tag: number; columns: string | null }[]> =>
  (
    await pool.query(
      'with taken as (delete from odradek.notes returning *) table taken order by sequence',
    )
  ).rows;
const triggered = () =>
  column(
    "select tgrelid::regclass::text from pg_trigger where tgname like '!odradek%' and tgenabled = 'A' order by 1",
  );

async function found(
  { finders }: StoredAudience,
  notes: Awaited<ReturnType<typeof takeNotes>>,
): Promise<string[]> {
  const ids: string[] = [];
  for (const [tag, finder] of Object.entries(finders)) {
    const own = notes.filter((it) => it.tag === Number(tag)).map((it) => it.columns);
    if (own.length > 0) ids.push(...(await column(finder!, [own])));
  }
  return [...new Set(ids)].sort();
}

async function holding(statement: string): Promise<() => Promise<unknown>> {
  const client = await pool.connect();
  onTestFinished(() => client.release(true));
  await client.query(`begin; ${statement}`);
  return () => client.query('commit');
}

describe('syncTable', () => {
  it('counts, changes nothing after an error, and needs no lock while the options stay', async () => {
    await pool.query(
      "create table t (id int primary key, v jsonb); insert into t values (0, '1'), (1, 'null'), (2, '2')",
    );
    await expect(sync('t', { room: 'nothing' })).rejects.toThrow('nothing');
    await expect(sync('t', { key: '1 / id' })).rejects.toThrow('division');
    expect([await audiences(), await triggered()]).toEqual([[], []]);
    expect([
      await sync('t', { value: 'v -- $q$' }),
      await sync('t'),
      await sync('t', { copy: true }),
    ]).toEqual([2, 3, 3]);
    await watch();
    await pool.query('vacuum (freeze, analyze) t, pg_trigger');
    await takeReason();
    const commit = await holding('lock table t, odradek.turn');
    expect([await sync('t'), await watch(), await takeReason()]).toEqual([
      undefined,
      'settled',
      undefined,
    ]);
    await commit();
    expect([await unsyncTable(pool, 't', OPTIONS), await unsyncTable(pool, 't', OPTIONS)]).toEqual([
      true,
      false,
    ]);
    expect([await triggered(), await takeReason()]).toEqual([
      [],
      'public.t: it is no longer followed',
    ]);
  });

  it('notes each image once, null after a migration, and nothing beyond the limit', async () => {
    await pool.query('create table t (id int primary key)');
    await sync('t');
    await sync('t', { name: 'second' });
    await pool.query(`insert into t values (1); update t set id = 1; update t set id = 2; delete from t; truncate t;
      alter table t rename id to other; insert into t values (1);
      select setval('odradek.note_limit', 1); delete from t; select setval('odradek.note_limit', 10000000)`);
    const noted = (await takeNotes()).map(
      ({ columns }) => columns && Object.values(JSON.parse(columns))[0],
    );
    expect(noted).toEqual([1, 1, 1, 2, 2, '', null]);
  });

  it('prints SQL for another database, where a role without any right to DDL goes on', async () => {
    const table = 'create table t (id int primary key) partition by list (id);';
    await pool.query(`${table} alter schema odradek rename to hidden`);
    const printed = await tableSql(pool, 't', OPTIONS);
    await pool.query(`drop table t; ${table} create table part partition of t default;
      alter schema hidden rename to odradek; ${installSql()} ${printed}
      create role plain login; revoke temporary on database postgres from public; grant select on t to plain;
      grant usage on schema odradek to plain; grant all on all tables in schema odradek to plain;
      grant execute on function odradek.request_reconciliation to plain`);
    expect(await triggered()).toEqual(['part', 'part', 't', 't']);
    const first = 'odradek.sync_0123456789abcdef()';
    await expect(
      pool.query(`create function ${first} returns trigger language plpgsql as 'begin end';
      create trigger first after insert on t execute function ${first}; ${printed}`),
    ).rejects.toThrow('format 1');
    const plain = poolOf(server.urlOf().replace('test@', 'plain@'));
    onTestFinished(() => plain.end());
    await takeReason();
    expect([await syncTable(plain, 't', OPTIONS), await takeReason()]).toEqual([
      undefined,
      undefined,
    ]);
    await pool.query('alter table t add more int');
    await watch(plain);
    expect(await takeReason()).toContain('columns');
    await pool.query('alter table t enable row level security');
    await watch(plain);
    expect((await audiences())[0]!.problem).toContain('row-level security');
    await expect(syncTable(plain, 't', OPTIONS)).rejects.toThrow('row-level security');
  });
});

describe('ids', () => {
  it.each([
    [
      'a key of many types',
      `create schema apart; create extension citext schema apart; create type mood as enum ('z', 'a'); create domain d as mood;
      create table "T.'%s" ("a ""%'\\" apart.citext, loop char(3), id d, at timestamptz, span interval, f float8, b bytea, u uuid,
        primary key ("a ""%'\\", loop, id, at, span, f, b, u))`,
      `select a, 'x', m, now(), '-1 day -1 hour', pi(), '\\x00ff', gen_random_uuid()
      from unnest('{a,B,c}'::text[]) a, unnest(enum_range(null::mood)) m`,
      'id',
    ],
    [
      'an index with nulls and equal values',
      `create table "T.'%s" (a numeric, b text); create index on "T.'%s" (a)`,
      "values (1.0, 'x'), (1.00, 'x'), (1, null), (null, 'x'), (null, null), (2, '')",
      'concat(a, b)',
    ],
    [
      'no order',
      `create table "T.'%s" (doc json)`,
      "select json_build_object('id', n) from generate_series(1, 6) n",
      "doc ->> 'id'",
    ],
  ])('are the same in each statement, for %s', async (_, table, rows, key) => {
    await pool.query(table);
    await sync(`"T.'%s"`, { key });
    await pool.query(`begin; set local timezone = 'Asia/Kolkata'; set local datestyle = 'SQL, DMY'; set local extra_float_digits = -5;
      set local intervalstyle = sql_standard; insert into "T.'%s" ${rows}; commit`);
    const audience = (await audiences())[0]!;
    const ids: string[] = [];
    for (let step = 0; step < 7; step++)
      ids.push(...(await column(audience.lister, [ids.at(-1), 1])));
    expect(ids).toHaveLength(6);
    expect(await found(audience, await takeNotes())).toEqual(ids.toSorted());
    await pool.query(`alter table "T.'%s" add more int; update "T.'%s" set more = 1`);
    expect(await found(audience, await takeNotes())).toEqual(ids.toSorted());
    for (const id of ids) expect(await column(audience.evaluator, [[id]])).toEqual([id]);
  });

  it.each(['primary key', ''])('keep expressions from other rows (%s)', async (key) => {
    await pool.query(`create table t (id int not null ${key})`);
    await sync('t', { room: '1 / id', value: 'to_jsonb(1 / id)' });
    await pool.query('insert into t values (0), (1), (2); analyze t');
    expect((await column((await audiences())[0]!.evaluator, [['1', '2']])).sort()).toEqual([
      '1',
      '2',
    ]);
  });
});

describe('other tables', () => {
  const COLUMNS = '(id int primary key, up bigint, v int)';
  const LINKED = [
    '(select v from A where id = t.up)',
    '(select B.v from A join B on B.id = A.up where A.id = t.up)',
    '(select v from B where id = (select up from A where id::text = t.up::text))',
    '(select array_agg(B.v order by A.id) from A left join B using (id) where A.up = t.id)',
    'case when v = 1 or id in (select up from A) then 1 end',
    '(select sum(v) from B where id in (select v from A where up = t.id))',
    '(select sum(v) from B where exists (select from A where A.v = B.id and A.up = t.id))',
    '(select sum(v) from (table A union all table B) as u where up = t.id)',
    '(with w as (select up, sum(v) from A group by up) select sum from w where up = t.id)',
    '(select v from t as parent where id = t.up)',
    '(select v from seen where id = t.up)',
    '(select sum(v) from A where id = any (t.ids))',
  ];
  const UNLINKED = [
    '(select sum(v) from A where id = t.up or v = 1)',
    '(select sum(v) from A where not (id = t.up))',
    '(select sum(v) from A where id < t.up)',
    '(select count(*) from A left join (select) as x on A.id = t.up)',
    '(select count(*) from (select 1 as id) as x full join A on A.id = x.id and A.id = t.up)',
    '(select v from (select * from A order by v limit 1) as x where id = t.up)',
    '(select v from (select distinct on (v) * from A) as x where id = t.up)',
    '(select n from (select id, rank() over (order by v) as n from A) as x where id = t.up)',
    '(select count(*) from A where exists (select count(*) where A.id = t.up))',
    '(select count(*) from A where not exists (select where A.id = t.up))',
    '(with w as (table A) select v + (select sum(v) from w) from w where id = t.up)',
    '(with recursive w as (select up from A where id = t.up union select A.up from A, w where id = w.up) select count(*) from w)',
    'id in (select up from A)',
  ];

  /** Each expression gets tables of its own, so that no link stands in for another. */
  async function follow(expressions: string[]): Promise<string[]> {
    const value = `jsonb_build_array(${expressions.map((it, at) => it.replaceAll(/\b[AB]\b/g, `$&${at}`)).join()})`;
    const tables = [...new Set(value.match(/\b[AB]\d+/g)), 'viewed', 't'];
    await pool.query(`${tables.map((it) => `create table ${it} ${COLUMNS};`).join('')}
      alter table t add ids int[] generated always as (array[v, up]) stored; create view seen as table viewed`);
    await sync('t', { value });
    return tables;
  }

  it('lead to each row that they change', async () => {
    const tables = await follow(LINKED);
    const audience = (await audiences())[0]!;
    expect(Object.values(audience.finders).filter(Boolean)).toHaveLength(tables.length);
    const all = () => column(`select id || ' ' || ${audience.options.value}::text from t`);
    const any = 'nullif((random() * 8)::int, 0)';
    await pool.query(
      `select setseed(0); ${tables.map((it) => `insert into ${it} select n, ${any}, ${any} from generate_series(1, 8) n;`).join('')}`,
    );
    await takeNotes();
    let before = await all();
    let [changes, finds] = [0, 0];
    for (let step = 0; step < ROUNDS * tables.length; step++) {
      const written = [step, step + (step % 5 === 0 ? 1 : 0)].map(
        (it) => tables[it % tables.length],
      );
      await pool.query(`select setseed(1.0 / ${step + 1}); delete from ${written[1]} where id = (select ${any} * 3);
        insert into ${written[0]} values (coalesce(${any}, 8), ${any}, ${any}) on conflict (id) do update set up = excluded.up, v = excluded.v`);
      const [ids, after] = [await found(audience, await takeNotes()), await all()];
      const changed = [...before, ...after].filter(
        (it) => before.includes(it) !== after.includes(it),
      );
      expect(changed.filter((it) => !ids.includes(it.split(' ')[0]!))).toEqual([]);
      [before, changes, finds] = [after, changes + changed.length / 2, finds + ids.length];
    }
    expect(finds).toBeLessThan(2 * changes);
  });

  it('have no finder unless an equality limits them, and are named once', async () => {
    await follow([...UNLINKED, 'now()', 'current_date']);
    await watch();
    await watch();
    expect(Object.values((await audiences())[0]!.finders).filter(Boolean)).toHaveLength(1);
    expect(warnings).toHaveLength(UNLINKED.length + 2);
  });
});

describe('watchTables', () => {
  it('says why it reconciles, or what the problem is', async () => {
    await pool.query(
      "create type mood as enum ('a'); create table t (id int primary key, v mood[])",
    );
    await sync('t', { value: 'to_jsonb(v)' });
    await takeReason();
    const ids = new Set<number>();
    for (const [migration, outcome] of [
      ['alter table t alter id type bigint', 'columns'],
      ["alter type mood rename value 'a' to 'b'", 'a type'],
      ['alter table t rename v to w', '"v" does not exist'],
      ['alter table t rename w to v', 'read again'],
      ['alter table t disable trigger all', 'is disabled'],
      ['alter table t enable trigger all', 'read again'],
      [
        'alter table t rename to old; create table t (like old including all) partition by list (id)',
        'replaced',
      ],
      ['alter table t attach partition old default', 'partitions'],
      ['alter table t rename to renamed', 'renamed'],
    ] as const) {
      await pool.query(migration);
      await watch();
      const { problem, id } = (await audiences())[0]!;
      expect(problem ?? (await takeReason())).toContain(outcome);
      ids.add(id);
    }
    expect(await triggered()).toEqual(['old', 'old', 'renamed', 'renamed']);
    await sync('renamed');
    expect((await audiences()).map((it) => it.id)).toEqual([...ids]);
    await pool.query(
      'alter table old disable trigger all; alter table old enable trigger all; insert into old values (1)',
    );
    await watch();
    expect([await takeReason(), await found((await audiences())[0]!, await takeNotes())]).toEqual([
      expect.stringContaining('trigger'),
      ['1'],
    ]);
    await pool.query('drop table renamed');
    await watch();
    expect((await audiences())[0]!.problem).toContain('does not exist');
    expect([await unsyncTable(pool, 'renamed', OPTIONS), warnings]).toEqual([true, []]);
  });

  it('mends its triggers, and reconciles for an index only if the plan changes', async () => {
    await pool.query('create table t (id int primary key, v int not null)');
    await sync('t');
    await takeReason();
    const [tag] = Object.keys((await audiences())[0]!.finders);
    const reasons: unknown[] = [];
    for (const migration of [
      'create unique index on t (v)',
      'alter table t drop constraint t_pkey',
      `drop trigger "!odradek_${tag}_truncate" on t`,
      `create or replace function odradek.note_${tag}() returns trigger language plpgsql as 'begin return new; end'`,
    ]) {
      await pool.query(migration);
      await watch();
      reasons.push((await takeReason())?.match(/index|trigger/)?.[0]);
    }
    expect(reasons).toEqual([undefined, 'index', 'trigger', 'trigger']);
    await pool.query('insert into t values (1, 2)');
    expect(await found((await audiences())[0]!, await takeNotes())).toEqual(['2']);
    expect(await triggered()).toEqual(['t', 't']);
  });

  it('notes a further column only after open writes have ended, and lets others pass meanwhile', async () => {
    await pool.query('create table t (id int primary key, up int)');
    await sync('t');
    const commit = await holding('insert into t values (1)');
    const synced = sync('t', { room: '(select count(*) from t as child where up = t.id)' });
    await until(
      async () =>
        (await column("select 1 from pg_locks where relation = 't'::regclass and not granted"))
          .length > 0,
    );
    await pool.query('insert into t values (2)');
    await commit();
    await synced;
    await pool.query('insert into t values (3, 1)');
    expect(await found((await audiences())[0]!, (await takeNotes()).slice(-1))).toEqual(['1', '3']);
  });

  it("does not wait for a migration, and clears the collector's problem after a pause", async () => {
    await pool.query('create table t (id int primary key)');
    await sync('t');
    const [before] = await audiences();
    await pool.query('alter table t alter id type text; create table child () inherits (t)');
    const commit = await holding('lock table t');
    await watch();
    await commit();
    await watch();
    expect((await audiences())[0]!.id).not.toBe(before!.id);
    expect(await triggered()).toEqual(['child', 'child', 't', 't']);
    await pool.query("update odradek.audiences set problem = 'any'");
    for (const problem of ['any', null]) {
      await watch();
      expect((await audiences())[0]!.problem).toBe(problem);
    }
  });
});
