/** Tests a pending call of a mutation in Postgres whose row or parent was deleted meanwhile, and whose key has gone to a new row. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import {
  COMMENT,
  DELETE,
  REFUSED,
  RENAME,
  REPLY,
  SENT,
  create,
  pause,
  run,
  runInDiary,
} from './reuse-stage.ts';
import { startStage, type Stage, type StageOptions } from './reuse-stage.ts';

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const start = (options?: StageOptions): Promise<Stage> => startStage(server, options);

describe('a pending call', () => {
  it.each([
    ['inserts a child', COMMENT],
    [
      'publishes a child',
      `select odradek.publish('team/1', 'tasks/comments', 'c', '{"task": 7, "text": "secret"}')`,
    ],
    ['changes the row', RENAME],
    ['moves the row to another room', "update tasks set title = 'secret', team = 2 where id = 7"],
    [
      'inserts a child among many',
      `insert into comments select n, 6, '' from generate_series(1, 1200) as n; ${COMMENT}`,
    ],
  ])("that %s is refused after another user's reuse, and stored by resend()", async (_, text) => {
    const { ann, asBob, commit, outcomeOf, bobSeesSecret, refused } = await start();
    const call = await ann.mutate(run, text);
    await commit(DELETE);
    await asBob(create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
    expect(await bobSeesSecret()).toBe(false);
    await until(() => refused.length > 0);
    expect(refused[0]!.reason).toContain('a new row has its key');
    await refused[0]!.resend();
    await until(bobSeesSecret);
  });

  it('is refused if the key of its grandparent is reused', async () => {
    const { ann, commit, outcomeOf } = await start();
    await commit("insert into comments values ('c', 7)");
    const call = await ann.mutate(run, REPLY);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it('is refused if it writes the child from another topic, and stored by resend()', async () => {
    const { ann, commit, outcomeOf, bobSeesSecret, refused } = await start();
    const call = await ann.mutate(runInDiary, COMMENT);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
    await until(() => refused.length > 0);
    await refused[0]!.resend();
    await until(bobSeesSecret);
  });

  it('is refused if it writes the child from another topic, and its tab has shown nothing', async () => {
    const { ann, pool, commit, outcomeOf } = await start({ showsRows: false });
    const call = await ann.mutate(runInDiary, COMMENT);
    // A younger call does not say its age.
    await pool.query('select pg_sleep(1.1)');
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it.each([
    ['spares a new row with the key', [DELETE, create('bob')], REFUSED, 1],
    ['deletes a row that has only changed', [RENAME], SENT, 0],
  ])('that deletes %s', async (_, meanwhile, outcome, rowCount) => {
    const { ann, pool, commit, outcomeOf } = await start();
    const call = await ann.mutate(run, DELETE);
    await commit(...meanwhile);
    expect(await outcomeOf(call)).toMatchObject(outcome);
    expect(await pool.query('select from tasks where id = 7')).toMatchObject({ rowCount });
  });

  it('is refused if no note tells which rows it has changed', async () => {
    const { ann, commit, outcomeOf } = await start();
    await commit("insert into comments values ('c', 7)");
    const call = await ann.mutate(run, `truncate replies; ${REPLY}`);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it.each([
    ['notes', 'select'],
    [
      'the outbox',
      'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit',
    ],
  ])('waits for a reuse that is still in %s, and is then refused', async (_, collect) => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.commit(DELETE);
    await stage.stopBridge();
    await stage.pool.query(create('bob'));
    await stage.pool.query(collect);
    stage.connect();
    await until(() => stage.hasRun(COMMENT));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it.each([
    ['read committed', ''],
    ['serializable', 'set local role member;'],
  ])('waits for a change of its parent under %s, and is then stored', async (level, role) => {
    const stage = await start();
    if (role) await stage.pool.query('create role member; grant all on comments to member');
    const text = `set transaction isolation level ${level}; ${role} ${COMMENT}`;
    const call = await stage.ann.mutate(run, text);
    await stage.stopBridge();
    await stage.pool.query("update tasks set owner = 'bob' where id = 7");
    stage.connect();
    await until(() => stage.hasRun(text));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(SENT);
    expect(await stage.bobSeesSecret()).toBe(true);
  });

  it('leaves the connections to other calls while it waits for a bridge', async () => {
    // No call gives up during the test.
    const stage = await start({ ruleTimeoutMs: 600_000 });
    const { pool, device } = stage;
    const commentOf = (id: string): string => `insert into comments values ('${id}', 7)`;
    const stored = async (): Promise<unknown[]> =>
      (await pool.query('select id from comments')).rows.map(({ id }) => id);
    // Calls may use five connections, and those of one page run side by side only in different rooms.
    const rooms = ['2', '3', '4', '5', '6', '7', '8'];
    const late = [];
    for (const id of rooms) late.push(await device.room(`team/${id}`).mutate(run, commentOf(id)));
    await stage.stopBridge();
    await pool.query("update tasks set title = 'new' where id = 7");
    stage.connect();
    for (const id of rooms) await until(() => stage.hasRun(commentOf(id)));

    // A call of server code is prompt however slow the machine is.
    const prompt = stage.asBob(commentOf('prompt'));
    const tuesday = "insert into diary values ('tuesday')";
    const unguarded = await device.room('team/1').mutate(runInDiary, tuesday);
    await until(async () => (await pool.query('table diary')).rowCount === 2);
    await until(async () => (await stored()).length > 0);
    expect(await stored()).toEqual(['prompt']);

    stage.startBridge();
    await prompt;
    for (const call of [...late, unguarded]) expect(await call.settled()).toMatchObject(SENT);
  });

  it('keeps its connection and its place when an attempt has waited in vain', async () => {
    const stage = await start({ ruleTimeoutMs: 2000 });
    const first = await stage.ann.mutate(run, COMMENT);
    const second = await stage.ann.mutate(run, "update comments set text = 'second'");
    await stage.stopBridge();
    await stage.pool.query("update tasks set title = 'new' where id = 7");
    let closedCount = 0;
    stage.pool.on('release', (error) => void (closedCount += Number(Boolean(error))));
    stage.connect();
    await until(() => stage.warnings.some((it) => it.includes('waits for earlier changes')));
    expect(closedCount).toBe(0);
    stage.startBridge();
    expect([await first.settled(), await second.settled()]).toMatchObject([SENT, SENT]);
    expect((await stage.pool.query('select text from comments')).rows).toEqual([
      { text: 'second' },
    ]);
  });

  it("is refused if another user's call has reused the key before a bridge has seen the deletion", async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    await stage.pool.query(DELETE);
    const reuse = stage.asBob(create('bob'));
    await until(() => stage.hasRun(create('bob')));
    stage.startBridge();
    await reuse;
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });

  it('is refused by the key alone while the value of its row does not compile', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, RENAME);
    await stage.commit(DELETE, create('bob'));
    await pause(stage, 'tasks', "jsonb_build_object('owner', owner, 'title', title, 'x', extra)");
    stage.connect();
    await until(() => stage.hasRun(RENAME));
    const { rows } = await stage.pool.query('select title from tasks where id = 7');
    expect(rows).toEqual([{ title: null }]);
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it('waits while the value of its child does not compile, and is then refused', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.commit(DELETE, create('bob'));
    const mend = await pause(stage, 'comments', "jsonb_build_object('task', task, 'x', extra)");
    stage.connect();
    await until(() => stage.hasRun(COMMENT));
    await mend();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it("is stored behind its user's own deletion and new row", async () => {
    const { ann, outcomeOf } = await start();
    const calls = [];
    for (const text of [DELETE, create('ann'), COMMENT, RENAME])
      calls.push(await ann.mutate(run, text));
    expect(await Promise.all(calls.map(outcomeOf))).toMatchObject([SENT, SENT, SENT, SENT]);
  });

  it('is stored if another key was reused', async () => {
    const { ann, commit, outcomeOf } = await start();
    const call = await ann.mutate(run, "insert into comments values ('c', 6)");
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });
});
