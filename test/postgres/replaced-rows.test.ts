/** Tests a pending call whose row or parent was replaced in Postgres, although no room has got a deletion. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import { COMMENT, DELETE, REFUSED, RENAME, SENT, create, pause, run } from './reuse-stage.ts';
import { diary, runInDiary, startStage, tasks, type Stage } from './reuse-stage.ts';

const REPLACE = `${DELETE}; ${create('bob')}`;
const VALUE = "jsonb_build_object('owner', owner, 'title', title, 'x', extra)";
const COLLECT =
  'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit';

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const start = (): Promise<Stage> => startStage(server);

const untilCollected = ({ pool }: Stage): Promise<void> =>
  until(async () => (await pool.query('table odradek.notes')).rowCount === 0);

/** The key of a task becomes a column that does not identify it. */
async function keyByNumber({ db, commit }: Stage): Promise<void> {
  await commit('alter table tasks add number int; update tasks set number = id');
  const value = "jsonb_build_object('owner', owner, 'title', title)";
  await db.syncTable('tasks', { topic: tasks, room: "'team/' || team", key: 'number', value });
  await commit('select');
}

describe('a pending child', () => {
  it.each([
    ['deletes and inserts its parent', REPLACE],
    ['inserts its parent with the former value', `${DELETE}; ${create('ann')}`],
    ['truncates the parents', `truncate tasks; ${create('bob')}`],
    [
      'gives the id to another row',
      `update tasks set id = 8 where id = 7; update tasks set id = 7, owner = 'bob' where id = 6`,
    ],
    [
      'replaces its parent in a bulk change',
      `${REPLACE}; insert into tasks select n, 'eve' from generate_series(100, 4200) as n`,
    ],
  ])('is refused after one transaction that %s', async (_, text) => {
    const { ann, commit, outcomeOf, bobSeesSecret } = await start();
    const call = await ann.mutate(run, COMMENT);
    await commit(text);
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
    expect(await bobSeesSecret()).toBe(false);
  });

  it.each([
    ['changes its parent', "update tasks set owner = 'bob' where id = 7"],
    ['upserts its parent', `${create('bob')} on conflict (id) do update set owner = 'bob'`],
    ['replaces another row', "delete from tasks where id = 6; insert into tasks values (6, 'bob')"],
    ['takes back the replacement', `begin; savepoint s; ${REPLACE}; rollback to s; ${RENAME}; end`],
  ])('is stored after one transaction that %s', async (_, text) => {
    const { ann, commit, outcomeOf } = await start();
    const call = await ann.mutate(run, COMMENT);
    await commit(text);
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });

  it('is stored if only a row that its parent reads is replaced', async () => {
    const { ann, db, commit, outcomeOf } = await start();
    const value = `jsonb_build_object('owner', owner, 'previous',
      (select title from tasks as other where other.id = tasks.team))`;
    await commit("insert into tasks values (1, 'ann')");
    await db.syncTable('tasks', { topic: tasks, room: "'team/1'", value });
    await commit('select');
    const call = await ann.mutate(run, COMMENT);
    await commit(`delete from tasks where id = 1; insert into tasks values (1, 'bob', 'new');
      update tasks set team = 6 where id = 7`);
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });

  it.each([
    ['a new row', `${DELETE}; insert into tasks values (8, 'bob', null, 1, 7)`],
    ['an update', 'update tasks set number = 13 - number'],
  ])('is refused if %s gives the key of its parent to another id', async (_, text) => {
    const stage = await start();
    await keyByNumber(stage);
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.commit(text);
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });

  it("is refused after another user's call that replaces its parent", async () => {
    const { ann, asBob, outcomeOf } = await start();
    const call = await ann.mutate(run, COMMENT);
    await asBob(REPLACE);
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it("is stored behind its user's own call that deletes all rows and inserts them again", async () => {
    const { ann, outcomeOf } = await start();
    const calls = [];
    for (const text of [`delete from tasks; ${create('ann')}`, COMMENT, RENAME])
      calls.push(await ann.mutate(run, text));
    expect(await Promise.all(calls.map(outcomeOf))).toMatchObject([SENT, SENT, SENT]);
  });

  it('is refused if its user has only changed the new parent, in the same round', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    await stage.pool.query(REPLACE);
    const text = 'update tasks set title = null where id = 7';
    const change = stage.broker.room('team/1').mutate(run, text, { user: { id: 'ann' } });
    await until(() => stage.hasRun(text));
    stage.startBridge();
    await change;
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });
});

describe('in two audiences of one table', () => {
  /** Each shows the tasks of one team in the same room. */
  async function startWithTwo(team: number): Promise<Stage> {
    const stage = await start();
    const roomOf = (shown: number): string => `case when team = ${shown} then 'team/1' end`;
    await stage.db.syncTable('tasks', { topic: tasks, room: roomOf(1) });
    await stage.db.syncTable('tasks', { topic: tasks, room: roomOf(2), name: 'second' });
    await stage.commit('select', `update tasks set team = ${team}`);
    return stage;
  }

  it.each([1, 2])('a child is stored if its parent moves from audience %i', async (team) => {
    const { ann, commit, outcomeOf } = await startWithTwo(team);
    const call = await ann.mutate(run, COMMENT);
    await commit('update tasks set team = 3 - team');
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });

  it.each([1, 2])(
    'a child is refused if a new parent replaces that of audience %i',
    async (team) => {
      const { ann, commit, outcomeOf } = await startWithTwo(team);
      const call = await ann.mutate(run, COMMENT);
      await commit(`${DELETE}; insert into tasks values (7, 'bob', null, ${3 - team})`);
      expect(await outcomeOf(call)).toMatchObject(REFUSED);
    },
  );
});

describe('in a table without a primary key', () => {
  it.each([
    [
      'stored if another room gets a row with the key',
      "insert into tasks values (7, 'bob', null, 2)",
      SENT,
    ],
    ['refused if its parent is replaced', REPLACE, REFUSED],
    ['refused after a truncate', `truncate tasks; ${create('bob')}`, REFUSED],
  ])('a child is %s', async (_, text, outcome) => {
    const { ann, db, commit, outcomeOf } = await start();
    await commit('alter table tasks drop constraint tasks_pkey; create index on tasks (id)');
    await db.syncTable('tasks', { topic: tasks, room: "'team/' || team", key: 'id' });
    await commit('select');
    const call = await ann.mutate(run, COMMENT);
    await commit(text);
    expect(await outcomeOf(call)).toMatchObject(outcome);
  });
});

describe('a row has the author of the call', () => {
  it('that gives it the key of another row', async () => {
    const stage = await start();
    await keyByNumber(stage);
    await stage.commit('update tasks set title = id');
    await stage.asBob('update tasks set number = 13 - number');
    const rows = await stage.broker.room('team/1').read(tasks);
    expect(rows.map(({ author }) => author)).toEqual(['bob', 'bob']);
  });

  it.each([
    ['diary', 'archive'],
    ['archive', 'diary'],
  ])('that moves it from %s to %s, which have no view', async (from, to) => {
    const { db, broker, commit } = await start();
    await commit('create table archive (id text primary key, year int default 1)');
    await db.syncTable('archive', { topic: diary, room: "'team/1'" });
    await commit(`insert into ${from} values ('friday')`);
    const text = `delete from ${from} where id = 'friday'; insert into ${to} values ('friday')`;
    await broker.room('team/1').mutate(runInDiary, text, { user: { id: 'bob' } });
    expect((await broker.room('team/1').get(diary, 'friday'))?.author).toBe('bob');
  });
});

describe('after an outage of the bridge', () => {
  it.each([
    ['a child', COMMENT, 'select'],
    ['an update', RENAME, 'select'],
    ['a deletion', DELETE, 'select'],
    ['a child, if the bridge has died after collecting,', COMMENT, COLLECT],
  ])('%s is refused', async (_, text, last) => {
    const stage = await start();
    const call = await stage.ann.mutate(run, text);
    await stage.stopBridge();
    for (const it of [DELETE, create('bob'), last]) await stage.pool.query(it);
    stage.startBridge();
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
    expect(await stage.bobSeesSecret()).toBe(false);
  });

  it.each([
    ['row', [REPLACE, COLLECT]],
    ['deletion', [DELETE, COLLECT, create('bob'), COLLECT]],
  ])('a child is refused although new options have dropped the collected %s', async (_, texts) => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    for (const it of texts) await stage.pool.query(it);
    const value = "jsonb_build_object('owner', owner)";
    await stage.db.syncTable('tasks', { topic: tasks, room: "'team/' || team", value });
    stage.startBridge();
    await stage.commit('select');
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });
});

describe('with a pause', () => {
  it.each([
    ['refused if its parent was replaced', REPLACE, REFUSED],
    ['stored if its parent has only changed', RENAME, SENT],
  ])('a child is %s', async (_, text, outcome) => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    const mend = await pause(stage, 'tasks', VALUE);
    await stage.pool.query(text);
    await untilCollected(stage);
    await mend();
    await until(() =>
      stage.commit('select').then(
        () => true,
        () => false,
      ),
    );
    expect(await stage.outcomeOf(call)).toMatchObject(outcome);
  });

  it('a child that arrives during the pause waits, and is then refused', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    const mend = await pause(stage, 'tasks', VALUE);
    await stage.pool.query(REPLACE);
    await untilCollected(stage);
    stage.connect();
    await until(() => stage.hasRun(COMMENT));
    expect((await stage.pool.query('table comments')).rows).toEqual([]);
    await mend();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it('a child is refused if a bridge has died after the read of a reconciliation', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    const mend = await pause(stage, 'tasks', VALUE);
    await stage.stopBridge();
    for (const it of [REPLACE, COLLECT]) await stage.pool.query(it);
    await mend();
    await stage.pool.query(`begin isolation level repeatable read; lock table odradek.turn;
      select from odradek.audiences, odradek.walk(audiences, true, null, 100, false, false)
      where table_name = 'public.tasks'; commit`);
    stage.startBridge();
    await until(() =>
      stage.commit('select').then(
        () => true,
        () => false,
      ),
    );
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });
});

it('a reconciliation counts a key that has gone to another id without a note, and a child is refused', async () => {
  const stage = await start();
  await keyByNumber(stage);
  const call = await stage.ann.mutate(run, COMMENT);
  await stage.commit(`${DELETE}; insert into tasks values (8, 'bob', null, 1, 7);
    delete from odradek.notes`);
  expect(await stage.reconcile()).toMatchObject([{ added: 0, changed: 1, deleted: 0 }]);
  expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
});

it('a table without a view gets no record if its rows are deleted and inserted as they were', async () => {
  const { broker, commit } = await start();
  const before = await broker.room('team/1').read(diary);
  await commit("delete from diary; insert into diary values ('monday')");
  expect(await broker.room('team/1').read(diary)).toEqual(before);
});
