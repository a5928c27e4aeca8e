/** Tests rechecks under rules that read the rows of a followed table. */
import { postgres } from '@odradek/postgres';
import { defineApp, topic } from '@odradek/rooms';
import type { BridgePort } from '@odradek/rooms/bridges';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';

const cards = topic<string, string>('cards', { keep: 'latest' });
const members = topic<string, string>('members', { keep: 'latest' });
const news = topic<string, string>('news', { keep: 'forever' });
const REMOVAL = "delete from members where id = 'ann'; select odradek.recheck('ann')";
const SECRETS = `update cards set text = 'secret'; select odradek.publish('team', 'news', null, '"secret"')`;

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start(into = members, room = 'team') {
  const admin = poolOf(server.urlOf());
  await admin.query(`create database team${++count}`);
  await admin.end();
  const pool = poolOf(server.urlOf(`team${count}`));
  onTestFinished(() => pool.end());
  await pool.query(`create table members (id text primary key); insert into members values ('ann'), ('bob');
    create table cards (id text primary key, text text); insert into cards values ('a', 'open')`);
  const db = postgres(pool);
  await db.syncTable('cards', { topic: cards, room: "'team'", value: 'to_jsonb(text)' });
  await db.syncTable('members', { topic: into, room: `'${room}'`, value: 'to_jsonb(id)' });
  let openQuestions = 0;
  async function read({ id }: { id: string }): Promise<boolean> {
    openQuestions++;
    const row = await broker.room(room).get(into, id);
    openQuestions--;
    return row !== undefined;
  }
  const app = defineApp({
    topics: [cards, members, news],
    authenticate: () => undefined,
    rooms: { team: { read } },
  });
  const broker = await startBroker({ app, port: 0, logger: quietLogger('rights') });
  onTestFinished(() => broker.stop());

  async function watch(id: string) {
    const team = (await broker.connectAs({ id })).room('team');
    const rows = team.rows(cards);
    const events = team.timeline(news);
    const seen = new Set<string>();
    rows.subscribe(() => seen.add(`row ${String(rows.get('a')?.value)}`));
    events.subscribe(() => {
      if (JSON.stringify(events.getSnapshot()).includes('secret')) seen.add('event secret');
    });
    await until(() => seen.has('row open') && events.getSnapshot().isReady);
    return {
      secrets: () => [...seen].filter((it) => it.includes('secret')).sort(),
      isDenied: () => rows.getSnapshot().error !== undefined,
    };
  }

  /** Each write waits for these functions. */
  function startBridge({
    beforeWrite = (_topic: string): void => {},
    afterWrite = async () => {},
  } = {}) {
    const port = broker.bridgePort();
    const logOf: BridgePort['logOf'] = (source) => {
      const log = port.logOf(source);
      const write: typeof log.write = async (...args) => {
        // The rule is faster than the write.
        await log.sync(into.name);
        await until(() => openQuestions === 0);
        await beforeWrite(args[1]);
        const result = await log.write(...args);
        await afterWrite();
        return result;
      };
      return { ...log, write };
    };
    const bridge = db.bridge({ bridgePort: () => ({ ...port, logOf }) });
    onTestFinished(() => bridge.stop());
    return bridge;
  }
  const first = startBridge();
  await first.caughtUp();
  const [ann, bob] = [await watch('ann'), await watch('bob')];
  await first.stop();

  async function expectOnlyBobToKnow(): Promise<void> {
    await until(() => bob.secrets().length === 2);
    await until(() => ann.isDenied() || ann.secrets().length > 0);
    expect(ann.secrets()).toEqual([]);
  }
  return { pool, ann, bob, startBridge, expectOnlyBobToKnow };
}

it.each([
  { place: 'the same topic and room', into: cards, room: 'team' },
  { place: 'another topic', into: members, room: 'team' },
  { place: 'another room', into: cards, room: 'users' },
])('gives a removed member nothing of the same step, with members in $place', async (it) => {
  const { pool, bob, startBridge, expectOnlyBobToKnow } = await start(it.into, it.room);
  await pool.query(REMOVAL);
  await pool.query(SECRETS);
  // The pages are faster than the bridge.
  startBridge({ afterWrite: () => until(() => bob.secrets().length === 2) });
  await expectOnlyBobToKnow();
});

it('asks the rules when the rooms have a round that is larger than a step', async () => {
  const { pool, startBridge, expectOnlyBobToKnow } = await start(members, 'users');
  const filling = `select odradek.publish('unread', 'news', null, '""') from generate_series(1, 4000)`;
  await pool.query(`${REMOVAL}; ${SECRETS}; ${filling}`);
  startBridge();
  await expectOnlyBobToKnow();
});

it('asks the rules again when a reconciliation has brought a removal', async () => {
  const { pool, ann, bob, startBridge } = await start();
  await pool.query(`begin; alter table members disable trigger user; ${REMOVAL};
    commit; alter table members enable trigger user`);
  const bridge = startBridge();
  await bridge.caughtUp();
  await bridge.reconcile();
  await until(() => ann.isDenied());
  expect(bob.isDenied()).toBe(false);
});

it('keeps a removed member waiting while a step that has failed halfway is repeated', async () => {
  const { pool, bob, startBridge, expectOnlyBobToKnow } = await start();
  await pool.query(`${REMOVAL}; ${SECRETS}`);
  let failures = 0;
  startBridge({
    beforeWrite(topic) {
      if (topic === 'members' && (bob.secrets().length < 2 || ++failures < 2))
        throw new Error('the log is away');
    },
  });
  await expectOnlyBobToKnow();
});
