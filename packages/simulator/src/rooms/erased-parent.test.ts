/** Tests a lost child whose parent is in the backup, and is taken from the log by an erasure of its author after the restore. */
import { defineApp } from '@odradek/rooms/app';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ClientPage, backUp, startBoard, watched, whileStopped } from '../testing/rooms.ts';

type Row = Record<string, string | boolean>;

const NOTE = { of: 'a', text: 'secret' };
/** Much shorter than a write waits for a lost one. */
const SOON_MS = 15_000;
const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const annotate = mutation('annotate', {
  topic: tasks,
  run: (tx) => tx.table(notes).set('note', NOTE),
});
const app = defineApp({
  topics: { tasks, notes },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    firm: {
      read: () => true,
      write: { tasks: () => true, notes: () => true },
      mutations: [annotate],
      view: {
        tasks: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat',
        notes: childOf(tasks, 'of'),
      },
    },
  },
});

/**
 * Ann has made the task, and Sam a note under it. With `isHidingLost`, the backup lacks that Ann has made the task private.
 * With `wasErased`, it lacks an erasure of Ann that came before the note.
 */
async function start({ isCall = false, isHidingLost = false, wasErased = false } = {}) {
  const world = await startBoard(app);
  const server = () => world.servers[0]!.server!;
  const erase = (policy: 'keep' | 'erase' | (() => { value: Row })) =>
    world.result(server().eraseAuthor('ann', { rows: { tasks: policy, 'tasks/notes': 'keep' } }));
  const ann = new ClientPage(world, 'ann');
  const sam = new ClientPage(world, 'sam');
  const annsRoom = ann.front().room('firm');
  const front = sam.front();
  const room = front.room('firm');
  const refusals: string[] = [];
  front.onRefused(({ errorName }) => refusals.push(errorName));
  watched(room.rows(tasks));
  for (const page of [ann, sam]) await page.lead();
  await world.result(annsRoom.publish(tasks, { key: 'a', value: {} }));
  await world.wait(5000);
  const restore = await backUp(world);
  if (isHidingLost) await world.result(annsRoom.update(tasks, 'a', { isPrivate: true }));
  await world.wait(SOON_MS);
  if (wasErased) await erase('keep');
  if (isCall) await world.result(room.mutate(annotate));
  else await world.result(room.publish(notes, { key: 'note', value: NOTE }));
  await world.result(front.flush());
  for (const page of [ann, sam]) page.setOffline(true);
  await restore();
  return {
    world,
    erase,
    update: () => world.result(server().room('firm').update(tasks, 'a', { title: 'later' })),
    async comeBack(forMs = SOON_MS) {
      sam.setOffline(false);
      await world.wait(forMs);
      const stored = await world.result(server().room('firm').read(notes));
      return { notes: stored.length, refusals, pending: front.getSnapshot().pending };
    },
  };
}

const STORED = { notes: 1, refusals: [], pending: 0 };

it.each([false, true])('stores the child of a kept row at once; by a call: %s', async (isCall) => {
  const { erase, comeBack } = await start({ isCall });
  await erase('keep');
  expect(await comeBack()).toEqual(STORED);
});

it.each([false, true])(
  'does so if the restore has also lost a first erasure; by a call: %s',
  async (isCall) => {
    const { erase, comeBack } = await start({ isCall, wasErased: true });
    await erase('keep');
    expect(await comeBack()).toEqual(STORED);
  },
);

it('refuses the child if that erasure had kept a later version', async () => {
  const { erase, comeBack } = await start({ isHidingLost: true, wasErased: true });
  await erase('keep');
  expect(await comeBack()).toEqual({ notes: 0, refusals: ['Superseded'], pending: 0 });
});

it('does so if the kept row has changed since, and the store was built again', async () => {
  const { world, erase, update, comeBack } = await start();
  await erase('keep');
  await update();
  await whileStopped(world, async () => world.servers[0]!.store.lose());
  expect(await comeBack()).toEqual(STORED);
});

it('does so if the erasure has replaced the row', async () => {
  const { erase, comeBack } = await start();
  await erase(() => ({ value: { title: 'anonymous' } }));
  expect(await comeBack()).toEqual(STORED);
});

it('refuses the child of an erased row at once, also if a new row has its key', async () => {
  const { world, erase, comeBack } = await start();
  await erase('erase');
  await world.result(
    world.servers[0]!.server!.room('firm').publish(tasks, { key: 'a', value: {} }),
  );
  expect(await comeBack()).toEqual({ notes: 0, refusals: ['Superseded'], pending: 0 });
});

it('refuses the child if the kept row is older than the one that had hidden it', async () => {
  const { erase, comeBack } = await start({ isHidingLost: true });
  await erase('keep');
  expect(await comeBack(90_000)).toEqual({ notes: 0, refusals: ['Superseded'], pending: 0 });
});
