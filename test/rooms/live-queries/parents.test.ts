/** Tests views that depend on a parent row. races.test.ts checks them under steady writes. */
import {
  childOf,
  count,
  defineApp,
  mutation,
  query,
  table,
  topic,
  type LimitOptions,
} from '@odradek/rooms/strict';
import { ClientPage, WirePage, startBoard } from '@odradek/simulator/testing/rooms';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { wholeTable } from '../../../packages/rooms/src/queries/selection.ts';
import { keyInTable, storedKeyOf } from '../../../packages/rooms/src/queries/tables.ts';
import { nameOf } from '../../../packages/rooms/src/queries/virtual-topic.ts';
import { DESCENDANTS_MAX } from '../../../packages/rooms/src/server/readers/family-batch.ts';
import { Indexes } from '../../../packages/rooms/src/store/state/indexes.ts';
import { watched } from '../../../packages/simulator/src/testing/client-page.ts';

const ROOM = 'project/1';
const BOB = { id: 'bob' };
const ALL_COMMENTS = nameOf('issues', wholeTable('comments'));
const AS_COPY = { after: undefined, changes: true, views: true, differs: false };
const SLOW = { scannedRowsPerSecond: 10 };
const NOT_ALLOWED = { errorName: 'NotAllowed' };

const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, n) => `${prefix}${n}`);

interface Issue {
  readonly isPublic: boolean;
  readonly owner?: string;
  readonly title?: string;
}
interface Comment {
  readonly issue: string;
  readonly isInternal?: boolean;
  readonly mail?: string;
  readonly pad?: string;
}

const issues = topic<Issue>('issues', { keep: 'latest' });
const comments = table<Comment>(issues, 'comments', { indexes: { byIssue: ['issue', 'mail'] } });
const likes = table<{ comment: string }>(issues, 'likes', {
  indexes: { byComment: ['comment'] },
  events: true,
});

/** Writes a comment and its issue, in the given order. */
const writeBoth = mutation('writeBoth', {
  topic: issues,
  args: 'json',
  async run(tx, args) {
    const { isPublic, isChildFirst } = args as { isPublic: boolean; isChildFirst: boolean };
    if (isChildFirst) await tx.table(comments).set('secret', { issue: 'a' });
    await tx.set('a', { isPublic });
    if (!isChildFirst) await tx.table(comments).set('secret', { issue: 'a' });
  },
});
const like = mutation('like', {
  topic: issues,
  args: 'json',
  run: async (tx, comment) => void (await tx.append(likes, { comment: comment as string })),
});

/** The public issue `a` has the comments a1 and a2, and the private issue `b` has b1. Each comment has a like. */
async function start(limits: LimitOptions = {}, options: Parameters<typeof startBoard>[1] = {}) {
  const calls = { ofComments: 0 };
  const world = await startBoard(
    defineApp({
      topics: { issues, comments, likes },
      limits,
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'project/:id': {
          read: () => true,
          write: { issues: () => true, comments: () => true },
          mutations: [writeBoth, like],
          view: {
            issues: (_, { value }) => value.isPublic,
            comments: childOf(issues, 'issue', (user, { value, parent }) => {
              calls.ofComments++;
              return parent.value.owner === user.id || (!value.isInternal && { except: ['mail'] });
            }),
            likes: childOf(comments, 'comment'),
          },
        },
      },
    }),
    options,
  );
  const server = world.servers[0]!.server!.room(ROOM);
  const done = async (...writes: Promise<unknown>[]): Promise<void> => {
    await world.result(Promise.all(writes));
    await world.wait(1000);
  };
  const setIssue = (key: string, value: Issue | null) => server.publish(issues, { key, value });
  const setComment = (key: string, value: Comment) => server.publish(comments, { key, value });
  await done(setIssue('a', { isPublic: true }), setIssue('b', { isPublic: false }));
  for (const key of ['a1', 'a2', 'b1'])
    await done(setComment(key, { issue: key[0]!, mail: 'x' }), server.mutate(like, key));
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  await page.lead();
  return { world, server, calls, page, room, done, setIssue, setComment };
}

type Started = Awaited<ReturnType<typeof start>>;

/** Opens every kind of answer. The result checks that each has exactly these comments, and returns their values. */
async function openAll({ world, room, server }: Started) {
  const window = watched(query(room, comments, { index: 'byIssue', limit: 10 }));
  const total = watched(count(room, comments));
  const all = watched(room.rows(comments));
  const liked = watched(query(room, likes, { limit: 10 }));
  const loop = new Map<string, unknown>();
  void (async () => {
    for await (const { key, value } of room.follow(comments, { from: 'earliest' }))
      if (value) loop.set(key!, value);
      else loop.delete(key!);
  })().catch((error: unknown) => loop.set('error', error));
  await world.wait(1000);
  return async (...keys: string[]): Promise<unknown[]> => {
    const values = keys.map((key) => all().rows.get(key)?.value);
    const expected = Object.fromEntries(keys.map((key, at) => [key, values[at]]));
    const read = await world.result(server.query(comments, { user: BOB }));
    expect([...all().rows.keys()].sort()).toEqual(keys);
    expect(Object.fromEntries(window().rows.map((it) => [it.key, it.value]))).toEqual(expected);
    expect(Object.fromEntries(loop)).toEqual(expected);
    expect([total().count, read.length]).toEqual([keys.length, keys.length]);
    expect(liked().rows.map(({ value }) => value.comment)).toEqual(keys);
    return values;
  };
}

/**
 * Waits until the page counts so many comments. The result checks every render since then, when the issue `b` has taken
 * the place of `a`.
 */
async function watchFamily({ world, room }: Pick<Started, 'world' | 'room'>, commentCount: number) {
  const parents = watched(query(room, issues));
  const window = query(room, comments, { limit: 1 });
  const total = count(room, comments);
  const renders = new Set<string>();
  const note = (): void => {
    const { rows, isComplete } = window.getSnapshot();
    const sum = total.getSnapshot();
    const parent = parents().rows.map(({ key }) => key);
    renders.add(`${parent}: [${rows.map(({ key }) => key)}] ${isComplete}`);
    renders.add(`${parent}: ${sum.count} ${sum.isComplete}`);
  };
  for (const store of [window, total, query(room, issues)]) store.subscribe(note);
  await world.until(() => total.getSnapshot().count === commentCount);
  renders.clear();
  return async (): Promise<void> => {
    await world.until(() => renders.has('b: [b1] true') && renders.has('b: 1 true'));
    const allowed = [
      'b: [] false',
      'b: [b1] false',
      'b: [b1] true',
      'b: 0 false',
      'b: 1 false',
      'b: 1 true',
    ];
    expect([...renders].filter((it) => it.startsWith('b') && !allowed.includes(it))).toEqual([]);
  };
}

describe('children', () => {
  it('and their children come and go with a parent, in every kind of answer', async () => {
    const started = await start();
    const { done, setIssue } = started;
    const expectShown = await openAll(started);
    await expectShown('a1', 'a2');
    await done(setIssue('b', { isPublic: true }));
    await expectShown('a1', 'a2', 'b1');
    await done(setIssue('a', { isPublic: false }));
    await expectShown('b1');
    await done(setIssue('b', null), setIssue('a', { isPublic: true }));
    await expectShown('a1', 'a2');
  });

  it('follow the fields of the parent that the rule reads, and move between parents', async () => {
    const started = await start();
    const { done, setIssue, setComment } = started;
    const expectShown = await openAll(started);
    await done(setComment('a2', { issue: 'a', isInternal: true }));
    expect(await expectShown('a1')).toEqual([{ issue: 'a' }]);
    await done(setIssue('a', { isPublic: true, owner: 'bob' }));
    expect((await expectShown('a1', 'a2'))[0]).toEqual({ issue: 'a', mail: 'x' });
    await done(setComment('a1', { issue: 'b' }), setComment('b1', { issue: 'a' }));
    await expectShown('a2', 'b1');
  });

  it('are right after a parent has changed while the page was away', async () => {
    const started = await start();
    const { world, page, done, setIssue } = started;
    const expectShown = await openAll(started);
    page.setOffline(true);
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    page.setOffline(false);
    await world.wait(3000);
    await expectShown('b1');
  });

  it('leave in the same render as their parent', async () => {
    const { world, room, done, setIssue } = await start();
    const parents = query(room, issues);
    const children = query(room, comments);
    const total = count(room, comments);
    const all = room.rows(comments);
    const renders = new Set<string>();
    const note = (): void => {
      const sizes = [parents, children].map((it) => it.getSnapshot().rows.length);
      renders.add([...sizes, total.getSnapshot().count, all.getSnapshot().rows.size].join());
    };
    for (const store of [parents, children, total, all]) store.subscribe(note);
    await world.wait(1000);
    renders.clear();
    await done(setIssue('a', { isPublic: false }));
    expect([...renders]).toEqual(['0,0,0,0']);
  });

  it.each([true, false])(
    'are not sent between the rows of a mutation (the child comes first: %s)',
    async (isChildFirst) => {
      const { world, server, done } = await start();
      const wire = await WirePage.open(world, 'bob');
      const id = await wire.follow(ROOM, ALL_COMMENTS, AS_COPY);
      const secrets = () => wire.records(id).filter(({ key }) => key?.endsWith('secret'));
      await done(server.mutate(writeBoth, { isPublic: false, isChildFirst }));
      expect(secrets()).toEqual([]);
      await done(server.mutate(writeBoth, { isPublic: true, isChildFirst }));
      expect(secrets()).toHaveLength(1);
    },
  );

  it("are not sent within a bridge's round", async () => {
    const started = await start();
    const { world, done } = started;
    const expectShown = await openAll(started);
    const wire = await WirePage.open(world, 'bob');
    const id = await wire.follow(ROOM, ALL_COMMENTS, AS_COPY);
    const log = world.servers[0]!.server!.bridgePort().logOf('db');
    const write = (position: number, key: string, json: object, hasMore: boolean) => {
      const row = { key, value: Buffer.from(JSON.stringify(json)), version: 1, author: null };
      const source = { position, transaction: '1', isOfTable: true, hasMore };
      return done(log.write(ROOM, 'issues', [{ ...row, ...source }]));
    };
    await write(1, storedKeyOf('comments', 'secret'), { issue: 'a' }, true);
    await write(2, 'b', { isPublic: true }, true);
    await write(3, 'a', { isPublic: false }, false);
    expect(wire.records(id).filter(({ key }) => key?.endsWith('secret'))).toEqual([]);
    await expectShown('b1');
  });

  it('reach a slow page when it reads again', async () => {
    const { world, done, setIssue, setComment } = await start();
    const wire = await WirePage.open(world, 'bob');
    const id = await wire.follow(ROOM, ALL_COMMENTS, AS_COPY);
    wire.connection.pause();
    const issue = 'a';
    const pad = 'x'.repeat(50_000);
    for (let n = 0; n < 20; n++) await done(setComment('long', { issue, pad }));
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    wire.connection.resume();
    await world.wait(3000);
    const copy = new Map(wire.records(id).map(({ key, value }) => [keyInTable(key ?? ''), value]));
    expect([...copy].flatMap(([key, value]) => (value ? key : []))).toEqual(['b1']);
  });

  it('make a loop begin again that does not know its keys', async () => {
    const { world, done, setIssue } = await start();
    const wire = await WirePage.open(world, 'bob');
    const wishes = { after: undefined, changes: false };
    await wire.follow(ROOM, ALL_COMMENTS, wishes);
    await done(setIssue('a', { isPublic: true, title: 'renamed' }));
    expect(wire.all('reset')).toEqual([]);
    await done(setIssue('b', { isPublic: true }));
    expect(wire.all('reset')).toHaveLength(1);
  });

  it('are in a preload only under a visible parent', async () => {
    const { world, server } = await start();
    const preloaded = JSON.stringify(await world.result(server.preload(comments, { user: BOB })));
    expect([preloaded.includes('a1'), preloaded.includes('b1')]).toEqual([true, false]);
  });

  it('are read only if a change of their parent can matter', async () => {
    const started = await start();
    const { calls, done, setIssue, setComment } = started;
    await done(...Array.from({ length: 50 }, (_, n) => setComment(`c${n}`, { issue: 'c' })));
    await done(setIssue('c', { isPublic: true }));
    await openAll(started);
    calls.ofComments = 0;
    await done(setIssue('a', { isPublic: true, title: 'renamed' }));
    await done(setIssue('b', { isPublic: false, owner: 'bob' }));
    expect(calls.ofComments).toBe(0);
    await done(setIssue('a', { isPublic: false }));
    expect(calls.ofComments).toBeLessThan(50);
  });

  it('also leave if they are too many to be passed on one by one', async () => {
    const { world, room, done, setIssue, setComment } = await start({
      user: { scannedRowsPerSecond: 400 },
    });
    await done(...numbered('many', DESCENDANTS_MAX).map((key) => setComment(key, { issue: 'a' })));
    const expectInStep = await watchFamily({ world, room }, DESCENDANTS_MAX + 2);
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    await expectInStep();
  });

  it('do not outlast their parent on the screen while their answers take long', async () => {
    const { world, room, done, setIssue, setComment } = await start({ user: SLOW });
    await done(...numbered('z', 150).map((key) => setComment(key, { issue: 'none' })));
    const expectInStep = await watchFamily({ world, room }, 2);
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    await expectInStep();
  });

  it.each([
    ['is hidden', { isPublic: false }],
    ['makes the rule hide them', { isPublic: true, owner: 'eve' }],
  ])('that have moved leave a slow copy when their former parent %s', async (_, parent) => {
    const { world, room, done, setIssue, setComment } = await start({ user: SLOW });
    await done(...numbered('z', 150).map((key) => setComment(key, { issue: 'none' })));
    await done(setIssue('c', { isPublic: true, owner: 'bob' }));
    await done(setComment('c1', { issue: 'c', isInternal: true }));
    const all = watched(room.rows(comments));
    await world.until(() => all().rows.has('c1'));
    await done(world.servers[0]!.server!.recheck());
    await done(setComment('c1', { issue: 'b' }));
    expect(all().rows.get('c1')?.value.isInternal).toBe(true);
    await done(setIssue('c', parent));
    expect(all().rows.has('c1')).toBe(false);
  });

  it('do not outlast a parent that was hidden while the page was away', async () => {
    const { world, page, room, done, setIssue, setComment } = await start({ user: SLOW });
    await done(...numbered('z', 250).map((key) => setComment(key, { issue: 'none' })));
    const all = watched(room.rows(comments));
    await world.until(() => all().rows.size === 2);
    page.setOffline(true);
    await done(setIssue('a', { isPublic: false }));
    page.setOffline(false);
    await world.wait(900);
    expect(all().rows.size).toBe(0);
  });

  it.each(['its own', 'every'])(
    'leave a resumed copy with their parent while it waits for %s index',
    async (unbuilt) => {
      const { world, page, room, done, setIssue } = await start();
      const window = watched(query(room, comments, { index: 'byIssue', limit: 10 }));
      await world.until(() => window().rows.length === 2);
      page.setOffline(true);
      await done(setIssue('c', { isPublic: false }));
      const isBuilt = vi
        .spyOn(Indexes.prototype, 'isBuilt')
        .mockImplementation(
          (_, selection) => unbuilt !== 'every' && Reflect.get(selection, 'limit') !== 10,
        );
      onTestFinished(() => isBuilt.mockRestore());
      page.setOffline(false);
      await world.wait(3000);
      await done(setIssue('b', { isPublic: false, title: 'hidden' }));
      await done(setIssue('a', { isPublic: true, title: 'unread by the rule' }));
      expect([window().rows.length, window().isComplete]).toEqual([2, false]);
      await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
      expect(window().rows).toEqual([]);
      isBuilt.mockRestore();
      await world.until(() => window().isComplete);
      expect(window().rows.map(({ key }) => key)).toEqual(['b1']);
    },
  );

  it('stay in a slow answer if their parent changes, and the rule still shows them alike', async () => {
    const { world, room, done, setIssue, setComment } = await start({ user: SLOW });
    await done(...numbered('z', 150).map((key) => setComment(key, { issue: 'none' })));
    const all = watched(room.rows(comments));
    await world.until(() => all().rows.size === 2);
    await done(world.servers[0]!.server!.recheck());
    await done(setIssue('a', { isPublic: true, owner: 'eve' }), setComment('z0', { issue: 'b' }));
    expect(all().rows.size).toBe(2);
    // The comments gain a field, which is not told apart from a loss.
    await done(setIssue('a', { isPublic: true, owner: 'bob' }));
    expect(all().rows.size).toBe(0);
  });

  it('are those of the last moment in a slow read of events', async () => {
    const { world, server, done, setIssue } = await start({ user: SLOW });
    await done(
      ...numbered('', 170).map(() => server.publish(likes, { value: { comment: 'none' } })),
    );
    await done(server.mutate(like, 'a1'));
    const events = server.read(likes, { user: BOB });
    await world.wait(1000);
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    expect((await world.result(events)).map(({ value }) => value?.comment)).toEqual(['b1']);
  });

  it('follow their parent for pages and server code on each of two peers', async () => {
    const started = await start({}, { servers: 2, sharesPartitions: { standbys: 0 } });
    const { world, done, setIssue } = started;
    await world.wait(10_000);
    const page = Object.assign(new ClientPage(world, 'bob'), { server: 1 });
    const other = { room: page.front().room(ROOM), server: world.servers[1]!.server!.room(ROOM) };
    await page.lead();
    const checks = [await openAll(started), await openAll({ ...started, ...other })];
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    for (const expectShown of checks) await expectShown('b1');
    await done(setIssue('a', null));
    for (const { server } of [started, other]) {
      const events = await world.result(server.read(likes, { user: BOB }));
      expect(events.map(({ value }) => value?.comment)).toEqual(['b1']);
      const message = { key: 'a', value: { isPublic: true }, author: 'bob' };
      await expect(world.result(server.publish(issues, message))).rejects.toMatchObject(
        NOT_ALLOWED,
      );
    }
  });

  it('are those of the last moment in a slow read of server code', async () => {
    const rate = { scannedRowsPerSecond: 50 };
    const { world, server, done, setIssue, setComment } = await start({ user: rate });
    const others = Array.from({ length: 600 }, (_, n) => `z${n}`);
    await done(...others.map((key) => setComment(key, { issue: 'none' })));
    const rows = server.query(comments, { user: BOB });
    const total = server.count(comments, { user: BOB });
    await world.wait(4000);
    await done(setIssue('a', { isPublic: false }), setIssue('b', { isPublic: true }));
    expect((await world.result(rows)).map(({ key }) => key)).toEqual(['b1']);
    expect(await world.result(total)).toBe(1);
  });
});

it('finds the children by the key that their schema makes, also for a page without the schema', async () => {
  const indexes = { byIssue: ['issue'] } as const;
  const value = z.object({ issue: z.string().toLowerCase() });
  const notes = table(issues, 'notes', { value, indexes });
  const bare = table(topic('issues', { keep: 'latest' }), 'notes', { indexes });
  const app = defineApp({
    topics: { issues, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'project/:id': {
        read: () => true,
        write: { notes: () => true },
        view: { notes: childOf(issues, 'issue') },
      },
    },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room(ROOM);
  await world.result(server.publish(issues, { key: 'a', value: { isPublic: true } }));
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  const converted = watched(count(room, notes, { index: 'byIssue', where: { issue: 'a' } }));
  const stored = watched(count(room, bare, { index: 'byIssue', where: { issue: 'A' } }));
  await page.lead();
  await world.result(room.publish(bare, { key: 'upper', value: { issue: 'A' } }));
  await world.wait(1000);
  expect([converted().count, stored().count]).toEqual([1, 1]);
  await world.result(server.publish(issues, { key: 'a', value: null }));
  await world.wait(1000);
  expect([converted().count, stored().count]).toEqual([0, 0]);
});

it.each([BOB, { asUser: BOB }])('reads nothing with the options %j', async (it) => {
  const { server } = await start();
  await expect(server.get(issues, 'b', it as never)).rejects.toThrow('pass { user }');
  await expect(async () => server.read(issues, it as never)).rejects.toThrow('pass { user }');
  await expect(async () => server.members(it as never)).rejects.toThrow('pass { user }');
});

describe("a write in a user's name", () => {
  const PUBLIC = { isPublic: true };

  it('takes over no children through server code, which can restore a parent by itself', async () => {
    const { world, server, done, setIssue } = await start();
    const asBob = (key: string) => server.publish(issues, { key, value: PUBLIC, author: 'bob' });
    const args = { isPublic: true, isChildFirst: false };
    await done(setIssue('a', null));
    await expect(world.result(asBob('a'))).rejects.toThrow('still has children');
    const called = world.result(server.mutate(writeBoth, args, { user: BOB }));
    await expect(called).rejects.toMatchObject(NOT_ALLOWED);
    expect(await world.result(server.get(issues, 'a'))).toBeUndefined();
    await done(server.mutate(writeBoth, args), asBob('a'), asBob('new'));
    await done(setIssue('a', null), setIssue('a', PUBLIC));
    await done(setIssue('b', null));
    await done(server.publish(comments, { key: 'b1', value: null }), asBob('b'));
  });

  it('takes over no children through a bridge, unless the row is of a synced table', async () => {
    const { world, server, done, setIssue } = await start();
    const log = world.servers[0]!.server!.bridgePort().logOf('db');
    let position = 0;
    const row = (transaction: string, key: string | null, json: object | null, more = {}) => ({
      ...{ position: ++position, transaction, key, version: 1, author: null },
      value: json && Buffer.from(JSON.stringify(json)),
      ...{ isOfTable: false, hasMore: false, ...more },
    });
    const ofBob = { author: 'bob' };
    const call = (transaction: string) =>
      row(transaction, null, null, { ...ofBob, call: { writer: 'w', sequence: position } });
    const comment = (transaction: string, issue: string, json: object | null = { issue }) =>
      row(transaction, storedKeyOf('comments', `${issue}1`), json);
    const refusedOf = async (...changes: ReturnType<typeof row>[]): Promise<unknown[]> => {
      const { refused = [] } = await world.result(log.write(ROOM, 'issues', changes));
      return refused.map((it) => changes.find((change) => change.position === it.position)!.key);
    };
    await done(setIssue('a', null));
    expect(await refusedOf(row('1', 'a', PUBLIC, ofBob), row('1', 'c', PUBLIC, ofBob))).toEqual([
      'a',
    ]);
    expect(await refusedOf(row('2', 'a', PUBLIC), call('2'))).toEqual(['a']);
    // The store has none of these yet when they are decided.
    expect(
      await refusedOf(
        ...[comment('3', 'c'), row('4', 'c', null), row('5', 'c', PUBLIC, ofBob)],
        ...[comment('6', 'b', null), row('6', 'b', null), row('7', 'b', PUBLIC, ofBob)],
        ...[comment('8', 'd'), row('8', 'd', PUBLIC, ofBob)],
      ),
    ).toEqual(['c']);
    const keys = async () => (await world.result(server.read(issues))).map(({ key }) => key);
    expect(await keys()).toEqual(['b', 'd']);
    const synced = row('9', 'a', PUBLIC, { isOfTable: true });
    expect(await refusedOf(synced, call('9'), row('10', 'c', PUBLIC))).toEqual([]);
    expect(await keys()).toEqual(['b', 'd', 'a', 'c']);
  });
});

describe("a page's write", () => {
  async function writer() {
    const started = await start();
    const { world, room } = started;
    const write = async (key: string, value: Comment | null): Promise<unknown> => {
      const sent = await world.result(room.publish(comments, { key, value }));
      const { state, errorName, reason } = (await world.result(sent.settled())) as never;
      return { state, errorName, reason };
    };
    return { ...started, write };
  }

  it('is refused under a hidden parent just as under a missing one', async () => {
    const { write } = await writer();
    const missing = await write('new', { issue: 'none' });
    expect(missing).toMatchObject({ state: 'refused', errorName: 'NotAllowed' });
    expect(await write('new', { issue: 'b' })).toEqual(missing);
    expect(await write('a1', { issue: 'b' })).toEqual(missing);
    expect(await write('b1', { issue: 'b' })).toEqual(missing);
    expect(await write('new', { issue: '\u001fcomments\u001fa1' })).toEqual(missing);
    expect(await write('new', { issue: 'a' })).toMatchObject({ state: 'sent' });
  });

  it('does not take over the children of a deleted parent, or tell that there are any', async () => {
    const { world, room, done, setIssue } = await start();
    const create = async (key: string): Promise<unknown> => {
      const sent = await world.result(room.publish(issues, { key, value: { isPublic: true } }));
      const { state, errorName, reason } = (await world.result(sent.settled())) as never;
      return { state, errorName, reason };
    };
    const asHidden = await create('b');
    expect(asHidden).toMatchObject({ state: 'refused', errorName: 'NotAllowed' });
    await done(setIssue('b', null));
    expect(await create('b')).toEqual(asHidden);
    expect(await create('a')).toMatchObject({ state: 'sent' });
    expect(await create('c')).toMatchObject({ state: 'sent' });
  });

  it('does not take them over through a mutation, unless that writes them all', async () => {
    const { world, room, server, done, setIssue } = await start();
    const call = async (): Promise<string> => {
      const args = { isPublic: true, isChildFirst: false };
      return (await world.result((await world.result(room.mutate(writeBoth, args))).settled()))
        .state;
    };
    expect(await call()).toBe('sent');
    await done(setIssue('a', null));
    expect(await call()).toBe('refused');
    await done(...['a1', 'a2'].map((key) => server.publish(comments, { key, value: null })));
    expect(await call()).toBe('sent');
  });

  it('creates a parent again after the same page has deleted it with its children', async () => {
    const { world, page, room, server, done, setIssue } = await start();
    await done(setIssue('a', { isPublic: true, owner: 'bob' }));
    page.setOffline(true);
    const writes = await world.result(
      Promise.all([
        room.publish(comments, { key: 'a1', value: null }),
        room.publish(comments, { key: 'a2', value: null }),
        room.publish(issues, { key: 'a', value: null }),
        room.publish(issues, { key: 'a', value: { isPublic: true } }),
      ]),
    );
    page.setOffline(false);
    const outcomes = await world.result(Promise.all(writes.map((it) => it.settled())));
    expect(outcomes.map(({ state }) => state)).toEqual(['sent', 'sent', 'sent', 'sent']);
    expect((await world.result(server.read(comments))).map(({ key }) => key)).toEqual(['b1']);
  });

  it('changes no hidden child', async () => {
    const { world, server, write } = await writer();
    expect(await write('b1', { issue: 'a' })).toMatchObject({ state: 'refused' });
    await write('b1', null);
    expect((await world.result(server.get(comments, 'b1')))?.value.issue).toBe('b');
  });

  it('is decided by the parent that the same page has written just before', async () => {
    const { world, page, room } = await start();
    page.setOffline(true);
    const writes = await world.result(
      Promise.all([
        room.publish(issues, { key: 'c', value: { isPublic: true } }),
        room.publish(comments, { key: 'c1', value: { issue: 'c' } }),
        room.publish(comments, { key: 'c2', value: { issue: 'c' } }),
        room.publish(issues, { key: 'c', value: { isPublic: false } }),
        room.publish(comments, { key: 'c3', value: { issue: 'c' } }),
      ]),
    );
    page.setOffline(false);
    const outcomes = await world.result(Promise.all(writes.map((it) => it.settled())));
    expect(outcomes.map(({ state }) => state)).toEqual(['sent', 'sent', 'sent', 'sent', 'refused']);
  });
});
