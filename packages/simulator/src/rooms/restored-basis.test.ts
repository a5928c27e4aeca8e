/** Tests lost writes that were accepted on top of other lost writes. */
import { Admin } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';
import { startClient } from '../workload/client-host.ts';

type Row = { title?: string; isPrivate?: boolean; of?: string };

const SECRET = 'secret';
const RETURN_MS = 5000;
/** Longer than a lost write waits. */
const PATIENCE_MS = 70_000;

const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const plain = topic<Row>('plain', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const replies = table<Row>(tasks, 'replies', { indexes: { byNote: ['of'] } });
const feed = table<Row>(tasks, 'feed');
const options = { topic: tasks, args: z.string() };
const rename = mutation('rename', { ...options, run: (tx, title) => tx.update('a', { title }) });
const annotate = mutation('annotate', {
  ...options,
  run: (tx, title) => tx.table(notes).set('new', { of: 'a', title }),
});
const announce = mutation('announce', {
  ...options,
  async run(tx, title) {
    if (!(await tx.get('a'))?.isPrivate) await tx.table(feed).set('a', { title });
  },
});
const renameAfterMany = mutation('renameAfterMany', {
  ...options,
  async run(tx, title) {
    for (let n = 0; n < 10; n++) await tx.get(`other${n}`);
    await tx.update('a', { title });
  },
});

const share = mutation('share', {
  topic: tasks,
  run: (tx) => tx.update('a', { isPrivate: false }),
});

const allow = (): boolean => true;
const app = defineApp({
  topics: { tasks, plain, notes, replies, feed },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': {
      read: allow,
      write: { tasks: allow, plain: allow, notes: allow, replies: allow },
      mutations: [rename, annotate, announce, renameAfterMany, share],
      view: {
        tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat',
        notes: childOf(tasks, 'of'),
        replies: childOf(notes, 'of'),
      },
    },
  },
});

async function start() {
  const settings = { 'log.cleaner.backoff.ms': '1000' };
  const { world, run, server } = await startAttachments(app, { settings });
  const onServer = () => server().room(ROOM);

  async function open(user: string) {
    const page = new ClientPage(world, user);
    const front = page.front();
    const refused: RefusedWrite[] = [];
    front.onRefused((write) => refused.push(write));
    await page.lead();
    return {
      ...{ page, front, room: front.room(ROOM) },
      kept: async () =>
        (await run(page.storage.transact('read', (it) => it.list('kept')))).map(
          (write) => write as { origin: string },
        ),
      refusals: () => refused.map((it) => it.errorName),
      comeBack: (waitMs = RETURN_MS) => (page.setOffline(false), world.wait(waitMs)),
    };
  }

  async function accepted(write: Promise<RoomWrite>): Promise<void> {
    expect(await run(write.then((it) => it.settled()))).toMatchObject({ state: 'sent' });
    await world.wait(10);
  }

  const shownTo = async (id: string): Promise<string> => {
    const all = [tasks, notes, replies, feed].map((it) => onServer().read(it, { user: { id } }));
    return JSON.stringify((await run(Promise.all(all))).flat().map(({ value }) => value));
  };

  await run(onServer().publish(tasks, { key: 'a', value: { title: 'public' } }));
  await run(onServer().publish(notes, { key: 'old', value: { of: 'a' } }));
  const [ann, bob] = [await open('ann'), await open('bob')];
  const restoreLog = await backUp(world);
  async function restore(): Promise<void> {
    for (const { page } of [ann, bob]) page.setOffline(true);
    await restoreLog();
  }
  return { world, run, onServer, ann, bob, accepted, shownTo, restore };
}

type User = Awaited<ReturnType<typeof start>>['bob'];

const SECRETS: [string, (room: User['room']) => Promise<RoomWrite>][] = [
  ['an update', (room) => room.update(tasks, 'a', { title: SECRET })],
  ['a child', (room) => room.publish(notes, { key: 'new', value: { of: 'a', title: SECRET } })],
  [
    'a grandchild',
    (room) => room.publish(replies, { key: 'r', value: { of: 'old', title: SECRET } }),
  ],
  ['a call that changes the row', (room) => room.mutate(rename, SECRET)],
  ['a call that adds a child', (room) => room.mutate(annotate, SECRET)],
];

describe('a lost write on a row that a lost write has made private', () => {
  it.each(SECRETS)('waits for that write, in each restore: %s', async (_, write) => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    const before = await shownTo('ann');
    for (const order of [
      [bob, ann],
      [ann, bob],
      [bob, ann],
    ]) {
      await restore();
      for (const user of order) {
        await user.comeBack();
        expect(await shownTo('cat')).not.toContain(SECRET);
      }
      expect(await shownTo('ann')).toBe(before);
    }
    expect([ann.refusals(), bob.refusals(), bob.page.errors]).toEqual([[], [], []]);
  });

  it.each([
    ...SECRETS,
    ['a call that only reads the row', (room) => room.mutate(announce, SECRET)],
  ] as typeof SECRETS)('is refused if that write does not return: %s', async (_, write) => {
    const { run, onServer, ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(write(bob.room));
    await restore();
    // It takes the offset of the lost version.
    await run(onServer().update(tasks, 'a', { title: 'still public' }));
    await bob.comeBack(PATIENCE_MS);
    expect(await shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(['Superseded']);
  });

  it('is refused at once if server code has made that write', async () => {
    const { run, onServer, bob, accepted, shownTo, restore } = await start();
    await run(onServer().update(tasks, 'a', { isPrivate: true }));
    await accepted(bob.room.update(tasks, 'a', { title: SECRET }));
    await restore();
    await bob.comeBack();
    expect([await shownTo('cat'), bob.refusals()]).toEqual([
      expect.not.stringContaining(SECRET),
      ['Superseded'],
    ]);
  });

  it('waits, too, if its call has read more rows than a proof lists', async () => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    for (let n = 0; n < 10; n++)
      await accepted(bob.room.publish(tasks, { key: `other${n}`, value: {} }));
    await accepted(bob.room.mutate(renameAfterMany, SECRET));
    await restore();
    await bob.comeBack();
    expect(await shownTo('cat')).not.toContain(SECRET);
    await ann.comeBack();
    expect([await shownTo('ann'), bob.refusals()]).toEqual([expect.stringContaining(SECRET), []]);
  });

  it('does not wait if it leaves the same row without that write', async () => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    await accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await accepted(
      bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }),
    );
    await restore();
    await bob.comeBack();
    expect([await shownTo('ann'), await shownTo('cat')]).toEqual([
      expect.stringContaining(SECRET),
      '[]',
    ]);
  });
});

it('a lost child waits for the lost deletion of its parent', async () => {
  const { ann, bob, accepted, shownTo, restore } = await start();
  await accepted(ann.room.publish(tasks, { key: 'a', value: null }));
  await accepted(bob.room.mutate(annotate, SECRET));
  await restore();
  await bob.comeBack();
  expect(await shownTo('cat')).not.toContain(SECRET);
  await ann.comeBack();
  expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
});

it.each(['survived', 'was lost, too'])(
  'a lost child returns under a parent that has changed since, if its version %s',
  async (how) => {
    const { ann, bob, accepted, shownTo, restore } = await start();
    if (how !== 'survived') await accepted(ann.room.update(tasks, 'a', { title: 'earlier' }));
    await accepted(bob.room.publish(notes, { key: 'new', value: { of: 'a', title: 'note' } }));
    await accepted(ann.room.update(tasks, 'a', { title: 'later' }));
    const before = await shownTo('cat');
    await restore();
    for (const user of [ann, bob]) await user.comeBack();
    expect([(await shownTo('cat')).length, bob.refusals()]).toEqual([before.length, []]);
  },
);

it('a lost child returns under a parent whose version compaction has removed', async () => {
  const { world, run, onServer, bob, accepted, shownTo, restore } = await start();
  await accepted(bob.room.publish(notes, { key: 'new', value: { of: 'a', title: 'note' } }));
  await restore();
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  const eager = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };
  await run(admin.alterConfig({ topic: 'tasks' }, eager));
  for (const title of ['1', '2', '3', '4']) {
    await run(onServer().update(tasks, 'a', { title }));
    await world.wait(10_000);
  }
  await whileStopped(world, async () => {});
  await bob.comeBack(PATIENCE_MS);
  expect([await shownTo('cat'), bob.refusals()]).toEqual([expect.stringContaining('note'), []]);
});

it('a lost call does not publish what a later write has made private', async () => {
  const { ann, bob, accepted, shownTo, restore } = await start();
  await accepted(ann.room.mutate(share, undefined));
  await accepted(bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }));
  await restore();
  for (const user of [bob, ann]) await user.comeBack();
  expect([await shownTo('cat'), ann.refusals()]).toEqual(['[]', ['Superseded']]);
});

it('a proof does not tell how many rows a call has read', async () => {
  const { bob, accepted } = await start();
  await accepted(bob.room.mutate(rename, ''));
  await accepted(bob.room.publish(tasks, { key: 'other0', value: {} }));
  await accepted(bob.room.mutate(renameAfterMany, ''));
  const kept = await bob.kept();
  expect(kept.map(({ origin }) => origin.length)).toEqual([188, 60, 188]);
});

describe.each([
  ['with a view', tasks],
  ['without a view', plain],
])('a lost update of a lost row %s', (_, rows) => {
  it('wins, although it returns first', async () => {
    const { run, onServer, ann, bob, accepted, restore } = await start();
    await accepted(ann.room.publish(rows, { key: 'b', value: { title: 'first', of: 'ann' } }));
    await accepted(bob.room.update(rows, 'b', { title: 'second' }));
    await restore();
    for (const user of [bob, ann]) await user.comeBack();
    expect((await run(onServer().get(rows, 'b')))?.value).toEqual({ title: 'second', of: 'ann' });
    expect([ann.refusals(), bob.refusals()]).toEqual([[], []]);
  });

  it('holds up later writes only once, also across connections, and is reported', async () => {
    const { world, run, ann, bob, accepted, restore } = await start();
    for (const key of ['b', 'c', 'd']) {
      await accepted(ann.room.publish(rows, { key, value: {} }));
      await accepted(bob.room.update(rows, key, { title: key }));
    }
    await restore();
    await run(bob.room.publish(rows, { key: 'later', value: {} }));
    for (const half of [1, 2]) {
      await bob.comeBack(PATIENCE_MS / 2);
      expect(bob.front.getSnapshot().pending).toBe(half === 1 ? 4 : 0);
      bob.page.setOffline(true);
      await world.wait(10);
    }
    expect(bob.refusals()).toEqual(Array(3).fill('RowMissing'));
  });
});
