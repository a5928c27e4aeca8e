/** Tests that pages get nothing by a right which the rooms still show only because they await a reconciliation. */
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres, type Bridge, type BridgeOptions } from '@odradek/postgres';
import { defineApp, topic } from '@odradek/rooms';
import type { BridgePort } from '@odradek/rooms/bridges';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { backUpBroker, restoreBroker } from '../../packages/node/src/backup.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import {
  poolOf,
  postgresProgram,
  startPostgres,
  type PostgresServer,
} from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const cards = topic<string, string>('cards', { keep: 'latest' });
const SECRET = "update cards set text = 'secret'";
const BAN = "insert into rights values ('ann'); select odradek.recheck('ann')";

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

interface Setting {
  /** A table of members grants the right, and one of bans takes it. */
  readonly kind?: 'bans' | 'members';
  /** A bridge reconciles the topics in the order of their names. */
  readonly name?: string;
  readonly isSynced?: boolean;
  readonly isDeclaredFirst?: boolean;
}

/** Ann has no right at first. */
async function start({
  kind = 'bans',
  name = 'rights',
  isSynced = true,
  isDeclaredFirst = false,
}: Setting = {}) {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const at = (file: string): string => join(folder.path, file);
  const admin = poolOf(server.urlOf());
  await admin.query(`create database club${++count}`);
  await admin.end();
  const url = server.urlOf(`club${count}`);
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  await pool.query(`create table rights (id text primary key);
    insert into rights values ('${kind === 'bans' ? 'ann' : 'bob'}');
    create table cards (id text primary key, text text); insert into cards values ('a', 'open')`);
  const db = postgres(pool);
  const rights = topic<string, string>(name, { keep: 'latest' });
  const syncRights = (value = 'to_jsonb(id)') =>
    db.syncTable('rights', { topic: rights, room: "'rights'", value });
  await db.syncTable('cards', { topic: cards, room: "'team'", value: 'to_jsonb(text)' });
  if (isSynced) await syncRights();
  let readsRooms = isSynced;
  async function read({ id }: { id: string }): Promise<boolean> {
    const isListed = readsRooms
      ? (await broker.room('rights').get(rights, id)) !== undefined
      : (await pool.query('select from rights where id = $1', [id])).rowCount === 1;
    return isListed === (kind === 'members');
  }
  const app = defineApp({
    topics: isDeclaredFirst ? [rights, cards] : [cards, rights],
    authenticate: () => undefined,
    rooms: { team: { read } },
    limits: { ruleTimeoutMs: 500 },
  });
  const serve = (dataDir: string) =>
    startBroker({ app, port: 0, dataDir: at(dataDir), logger: quietLogger('rights') });
  let broker = await serve('log');
  onTestFinished(() => broker.stop());

  /** While it is set, no reconciliation can write to the topic of the rights. */
  let isBlocked = false;
  let bridge: Bridge;
  let afterNextWrite: (() => Promise<unknown>) | undefined;
  function startBridge(options?: BridgeOptions): Bridge {
    const port = broker.bridgePort();
    const logOf: BridgePort['logOf'] = (source) => {
      const log = port.logOf(source);
      const write: typeof log.write = async (room, to, changes) => {
        if (isBlocked && to === name && changes[0]!.transaction === '0')
          throw new Error('the log is away');
        const result = await log.write(room, to, changes);
        const then = afterNextWrite;
        afterNextWrite = undefined;
        await then?.();
        return result;
      };
      return { ...log, write };
    };
    return (bridge = db.bridge({ bridgePort: () => ({ ...port, logOf }) }, options));
  }
  await startBridge().caughtUp();
  onTestFinished(() => bridge.stop());

  async function watch(id: string) {
    const rows = (await broker.connectAs({ id })).room('team').rows(cards);
    const seen = new Set<unknown>();
    rows.subscribe(() => seen.add(rows.get('a')?.value));
    return { seen, isDenied: () => rows.getSnapshot().error !== undefined };
  }
  type Page = Awaited<ReturnType<typeof watch>>;
  /** Resolves with 'granted', or with the name of the error. */
  const rightOf = (id: string): Promise<string> =>
    broker
      .room('team')
      .preload(cards, { user: { id } })
      .then(
        () => 'granted',
        (error: { errorName: string }) => error.errorName,
      );
  const untilSecretIsInLog = (): Promise<void> =>
    until(async () => (await broker.room('team').get(cards, 'a'))?.value === 'secret');
  return {
    ...{ pool, db, at, rights, syncRights, startBridge, watch, rightOf, untilSecretIsInLog },
    bridge: () => bridge,
    block: (): void => void (isBlocked = true),
    afterNextWrite: (then: () => Promise<unknown>): void => void (afterNextWrite = then),
    readRooms: (): void => void (readsRooms = true),
    /** No bridge gets a connection until the result is called. */
    async cutOff(): Promise<() => void> {
      const all = Array.from({ length: pool.options.max }, () => pool.connect());
      const clients = await Promise.all(all);
      const release = (): void => clients.splice(0).forEach((it) => it.release());
      onTestFinished(release);
      return release;
    },
    dump: () => run('pg_dump', '-Fc', '-f', at('dump'), url),
    restore: () => run('pg_restore', '--clean', '--if-exists', '-d', url, at('dump')),
    async grantAnn(): Promise<void> {
      await pool.query(
        kind === 'bans' ? 'delete from rights' : "insert into rights values ('ann')",
      );
      await bridge.caughtUp();
    },
    async openPages(): Promise<[Page, Page]> {
      const pages: [Page, Page] = [await watch('ann'), await watch('bob')];
      await until(() => pages.every(({ seen }) => seen.has('open')));
      return pages;
    },
    /** Stops the bridge and the server, runs `between`, and starts the server with this folder. */
    async restart(dataDir: string, between = (): unknown => undefined): Promise<void> {
      await bridge.stop();
      await broker.stop();
      await between();
      broker = await serve(dataDir);
    },
    /** Lets the reconciliation of the rights go on only when the log has the secret. */
    async expectOnlyBobToKnow([ann, bob]: [Page, Page]): Promise<void> {
      await untilSecretIsInLog();
      expect(await rightOf('ann')).not.toBe('granted');
      isBlocked = false;
      await until(() => bob.seen.has('secret'));
      await until(() => ann.isDenied() || ann.seen.has('secret'));
      expect([ann.seen.has('secret'), bob.isDenied()]).toEqual([false, false]);
    },
  };
}

it.each<Setting & { bridgeState: string }>([
  { isSynced: false, bridgeState: 'runs' },
  { isSynced: false, bridgeState: 'is stopped' },
  { kind: 'bans', bridgeState: 'runs' },
  { kind: 'members', bridgeState: 'runs', name: 'access', isDeclaredFirst: true },
  { kind: 'bans', bridgeState: 'is stopped', name: 'access', isDeclaredFirst: true },
  { kind: 'members', bridgeState: 'is stopped' },
  { kind: 'bans', bridgeState: 'is replaced halfway' },
])('takes back a right with a restore of Postgres: %j', async ({ bridgeState, ...setting }) => {
  const club = await start(setting);
  await club.dump();
  await club.grantAnn();
  const pages = await club.openPages();
  club.block();
  if (bridgeState === 'is stopped') await club.bridge().stop();
  await club.restore();
  if (bridgeState === 'is replaced halfway') {
    await club.pool.query("update cards set text = 'later'");
    await until(async () => (await club.pool.query('table odradek.notes')).rowCount === 0);
    await club.bridge().stop();
  }
  await club.pool.query(SECRET);
  if (bridgeState !== 'runs') club.startBridge();
  await club.expectOnlyBobToKnow(pages);
});

it('takes back a right with a failover, which unlike a dump keeps the ids of tables', async () => {
  const club = await start();
  await club.dump();
  await club.grantAnn();
  const pages = await club.openPages();
  await club.bridge().stop();
  await club.restore();
  await club.pool.query(
    `update odradek.collector set incarnation = '1' || odradek.incarnation(); ${SECRET}`,
  );
  club.block();
  club.startBridge();
  await club.expectOnlyBobToKnow(pages);
});

it('takes back a right with a restore that comes before the bridge has moved its cursor', async () => {
  const club = await start();
  await club.dump();
  club.block();
  const pages = await new Promise<Awaited<ReturnType<typeof club.openPages>>>((resolve, reject) => {
    club.afterNextWrite(async () => {
      const opened = await club.openPages();
      await club.restore();
      await club.pool.query(SECRET);
      resolve(opened);
    });
    club.pool.query('delete from rights').catch(reject);
  });
  await club.expectOnlyBobToKnow(pages);
});

it('takes back a right with a backup from before its table was synced', async () => {
  const club = await start({ isSynced: false });
  await club.dump();
  await club.syncRights();
  await club.bridge().caughtUp();
  club.readRooms();
  await club.grantAnn();
  const pages = await club.openPages();
  await club.bridge().stop();
  // The dump does not know these triggers, which would keep it from dropping the schema.
  await club.pool.query('drop schema odradek cascade');
  await club.restore();
  await club.pool.query(SECRET);
  club.block();
  club.startBridge();
  await club.expectOnlyBobToKnow(pages);
});

it('keeps pages waiting after a restore of Postgres, although the server restarts', async () => {
  const club = await start();
  await club.dump();
  await club.grantAnn();
  club.block();
  await club.restore();
  await club.pool.query(SECRET);
  await club.untilSecretIsInLog();
  await club.restart('log');
  const pages = [await club.watch('ann'), await club.watch('bob')] as const;
  expect(await club.rightOf('ann')).toBe('RuleFailed');
  club.startBridge();
  await club.expectOnlyBobToKnow([...pages]);
});

it.each(['restored', 'lost'])('gives a banned user nothing new if the log was %s', async (fate) => {
  const club = await start();
  await club.grantAnn();
  await club.restart('log', () => cpSync(club.at('log'), club.at('restored'), { recursive: true }));
  await club.pool.query(BAN);
  await club.startBridge().caughtUp();
  await club.restart(fate);
  const pages = [await club.watch('ann'), await club.watch('bob')] as const;
  await club.pool.query(SECRET);
  club.block();
  club.startBridge();
  await club.expectOnlyBobToKnow([...pages]);
});

it.each(['is as it was', 'is restored too'])(
  'asks no rule in a restored log until a bridge has reached Postgres, which %s',
  async (fate) => {
    const club = await start();
    await club.grantAnn();
    await club.restart('log', () => backUpBroker(club.at('log'), club.at('backup')));
    await club.pool.query(BAN);
    await club.startBridge().caughtUp();
    await club.dump();
    await club.restart('restored', () =>
      restoreBroker(club.at('backup'), club.at('restored'), { mayReplace: false }),
    );
    expect(await club.rightOf('ann')).toBe('RuleFailed');
    await club.restart('restored');
    const pages = [await club.watch('ann'), await club.watch('bob')] as const;
    if (fate === 'is restored too') await club.restore();
    await club.pool.query(SECRET);
    club.block();
    club.startBridge();
    await club.expectOnlyBobToKnow([...pages]);
    expect(pages[0].seen).not.toContain('open');

    await club.restart('restored');
    await club.cutOff();
    club.startBridge();
    expect([await club.rightOf('ann'), await club.rightOf('bob')]).toEqual([
      'NotAllowed',
      'granted',
    ]);
  },
);

it('lets pages go on in a restored log that has missed nothing', async () => {
  const club = await start();
  await club.restart('restored', async () => {
    await backUpBroker(club.at('log'), club.at('backup'));
    await restoreBroker(club.at('backup'), club.at('restored'), { mayReplace: false });
  });
  const bob = await club.watch('bob');
  club.startBridge();
  await until(() => bob.seen.has('open'));
});

it('gives a banned user nothing new in a log that has been retired', async () => {
  const club = await start();
  await club.grantAnn();
  const pages = await club.openPages();
  await club.bridge().stop();
  await club.pool.query("update odradek.cursors set keeps = 'nothing'");
  await club.pool.query("insert into rights values ('ann')");
  await club.pool.query('select odradek.collect(false)');
  await club.pool.query(SECRET);
  club.block();
  club.startBridge();
  await club.expectOnlyBobToKnow(pages);
});

describe.each([{}, { rulesRead: ['rights'] }])('a first copy, with the options %j', (options) => {
  it.each(['topic', 'second table of a topic'])('grants nothing by a new %s', async (what) => {
    const club = await start({ isSynced: false });
    if (what !== 'topic') {
      await club.db.syncTable('cards', {
        topic: club.rights,
        room: "'other'",
        value: `'""'::jsonb`,
      });
      await club.bridge().caughtUp();
    }
    await club.bridge().stop();
    await club.syncRights();
    club.readRooms();
    await club.pool.query(SECRET);
    club.block();
    club.startBridge(options);
    await club.untilSecretIsInLog();
    expect(await club.rightOf('ann')).toBe('RuleFailed');
    await club.expectOnlyBobToKnow([await club.watch('ann'), await club.watch('bob')]);
  });

  it('takes back what a rule has granted before the bridge began', async () => {
    const club = await start({ isSynced: false });
    await club.bridge().stop();
    await club.syncRights();
    club.readRooms();
    const pages = await club.openPages();
    await club.pool.query(SECRET);
    club.block();
    club.startBridge(options);
    await club.expectOnlyBobToKnow(pages);
  });

  it.each(['log', 'lost'])('grants nothing before the bridge reaches Postgres: %s', async (log) => {
    const club = await start({ isSynced: false });
    await club.restart(log);
    await club.syncRights();
    club.readRooms();
    await club.pool.query(SECRET);
    const reconnect = await club.cutOff();
    club.block();
    club.startBridge(options);
    expect(await club.rightOf('ann')).toBe('RuleFailed');
    const pages = [await club.watch('ann'), await club.watch('bob')] as const;
    reconnect();
    await club.expectOnlyBobToKnow([...pages]);
    expect(pages[0].seen).not.toContain('open');
  });
});

it('grants nothing when a bridge stops before it has reached Postgres', async () => {
  const club = await start({ isSynced: false });
  await club.restart('log');
  await club.syncRights();
  club.readRooms();
  await club.cutOff();
  await club.startBridge().stop();
  expect(await club.rightOf('ann')).toBe('RuleFailed');
});

it('lets no page wait for the first copy of a topic that the server does not read', async () => {
  const club = await start({ isSynced: false });
  await club.bridge().stop();
  await club.syncRights();
  await club.pool.query(SECRET);
  club.block();
  const bridge = club.startBridge();
  await club.untilSecretIsInLog();
  const bob = await club.watch('bob');
  await until(() => bob.seen.has('secret'));
  expect((await bridge.status()).reconciliations.map((it) => it.topic)).toEqual(['rights']);
});

it('holds the user of a recheck that comes after the reconciliation of a deploy has begun', async () => {
  const club = await start();
  await club.grantAnn();
  await club.pool.query("insert into rights values ('eve')");
  await club.bridge().caughtUp();
  const pages = await club.openPages();
  await club.bridge().stop();
  // The new options show a ban that no trigger notes.
  await club.pool.query("insert into rights values ('ann'); delete from odradek.notes");
  await club.syncRights('to_jsonb(upper(id))');
  club.block();
  club.startBridge();
  const begun = "select from odradek.cursors where (progress ->> 'goal')::integer > generation";
  await until(async () => (await club.pool.query(begun)).rowCount === 1);
  await club.pool.query(`select odradek.recheck('ann'); ${SECRET}`);
  await until(() => pages[1].seen.has('secret'));
  await club.expectOnlyBobToKnow(pages);
});

/** What the collector does with a change that takes too long. */
const DROP_NOTE = `delete from odradek.notes where tag <> 0;
  select odradek.request_reconciliation('rights', 'a change of rights takes too long')`;

it.each(['was too large', 'waits for new options', 'meets the limit of notes'])(
  'holds only the user of a recheck whose change %s',
  async (cause) => {
    const club = await start();
    await club.grantAnn();
    const pages = await club.openPages();
    await club.bridge().stop();
    if (cause === 'was too large') await club.pool.query(`${BAN}; ${DROP_NOTE}`);
    else if (cause === 'waits for new options') {
      await club.pool.query(BAN);
      await club.pool.query('select odradek.collect(false)');
      await club.syncRights('to_jsonb(upper(id))');
    } else {
      await club.pool.query(`${BAN}; delete from odradek.notes where tag <> 0;
        update odradek.collector set note_limit = 0`);
    }
    await club.pool.query(SECRET);
    club.block();
    club.startBridge();
    await until(() => pages[1].seen.has('secret'));
    await club.expectOnlyBobToKnow(pages);
  },
);

it('holds the user of a recheck while the table of the rights cannot be followed', async () => {
  const club = await start();
  await club.grantAnn();
  const pages = await club.openPages();
  await club.pool.query('alter table rights disable trigger user');
  await expect(club.bridge().caughtUp()).rejects.toThrow('is disabled');
  await club.pool.query(`${BAN}; ${SECRET}`);
  await until(() => pages[1].seen.has('secret'));
  expect(await club.rightOf('ann')).toBe('RuleFailed');
  await club.pool.query('alter table rights enable trigger user');
  await club.expectOnlyBobToKnow(pages);
});

it.each(['a restart of Postgres', 'a deploy', 'a restore that no rule has to wait for'])(
  'lets no page wait for the reconciliation after %s',
  async (cause) => {
    const club = await start();
    if (cause.includes('restore')) await club.dump();
    await club.grantAnn();
    await club.pool.query("insert into rights values ('eve')");
    await club.bridge().caughtUp();
    const pages = await club.openPages();
    await club.bridge().stop();
    club.block();
    if (cause === 'a deploy') await club.syncRights('to_jsonb(upper(id))');
    else if (cause.includes('restore')) await club.restore();
    else {
      // This row keeps the reconciliation from ending.
      await club.pool.query(
        "insert into rights values ('joe'); delete from odradek.notes; checkpoint",
      );
      await server.kill();
      await server.start();
      await club.pool.query('select odradek.recheck()');
    }
    await club.pool.query(SECRET);
    const bridge = club.startBridge(cause.includes('restore') ? { rulesRead: [] } : {});
    await until(() => pages.every(({ seen }) => seen.has('secret')));
    expect((await bridge.status()).reconciliations.map((it) => it.topic)).toContain('rights');
  },
);
