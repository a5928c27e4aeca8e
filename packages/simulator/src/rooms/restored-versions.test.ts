/** Tests lost writes after a restore that has also brought back the earlier code. */
import { sharedIdOf } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite } from '@odradek/rooms/client';
import { mutation, pendingWrites, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import type { RoomsWorld } from './rooms-world.ts';

function releaseOf(version: number) {
  const versions = version > 1 && { version, migrate: { 2: {} } };
  const tasks = topic<object>('tasks', { keep: 'latest', partitions: 1, ...versions });
  const chat = topic<object>('chat', { keep: 'forever', partitions: 1, ...versions });
  const polls = topic<object>('polls', { keep: 'forever', partitions: 1 });
  const notes = table<object>(tasks, 'notes');
  const add = mutation('add', { topic: tasks, run: (tx) => tx.set('added', {}) });
  const topics = { tasks, chat, ...(version > 1 && { polls, notes }) };
  const write = Object.fromEntries(Object.keys(topics).map((name) => [name, () => true]));
  const app = defineApp({
    topics,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write,
        edit: { chat: () => true },
        remove: { chat: () => true },
        mutations: version > 1 ? [add] : [],
      },
    },
  });
  return { tasks, chat, polls, notes, add, app };
}

const [old, newer] = [releaseOf(1), releaseOf(2)];

async function openChat(world: RoomsWorld, user: string) {
  const page = new ClientPage(world, user);
  const room = page.front().room(ROOM);
  const refused: RefusedWrite[] = [];
  room.onRefused((write) => refused.push(write));
  const shown = watched(room.timeline(newer.chat));
  await page.lead();
  await world.wait(5000);
  return { page, room, refused, shown };
}

it('a lost write of a later version is refused, and holds up no other', async () => {
  const { world, run, restart } = await startAttachments(newer.app);
  const restore = await backUp(world);
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  await page.lead();
  const outcome = async (write: Promise<RoomWrite>) => run((await run(write)).settled());
  for (const write of [
    room.publish(newer.tasks, { key: 'a', value: {} }),
    room.publish(newer.chat, { value: {} }),
    room.publish(newer.notes, { key: 'a', value: {} }),
    room.publish(newer.polls, { value: {} }),
    room.mutate(newer.add, undefined),
  ])
    expect(await outcome(write)).toMatchObject({ state: 'sent' });
  await world.wait(100);
  page.crash();
  await restore();
  await restart(old.app);

  const reloaded = page.front();
  const refused: RefusedWrite[] = [];
  reloaded.onRefused((write) => refused.push(write));
  const pending = watched(pendingWrites(reloaded.room(ROOM)));
  await page.lead();
  const later = reloaded.room(ROOM).publish(old.chat, { value: {} });
  expect(await outcome(later)).toMatchObject({ state: 'sent' });
  expect(refused.map((it) => it.errorName)).toEqual(Array(5).fill('SchemaMismatch'));
  expect(pending()).toEqual([]);

  await restart(newer.app);
  for (const write of refused)
    expect(await outcome(write.resend())).toMatchObject({ state: 'sent' });
});

/** A restore has lost Bob's question and his edit of it, and the earlier version has refused both. */
async function startWithRefusedQuestion() {
  const stage = await startAttachments(newer.app);
  const { world, run, restart } = stage;
  const restore = await backUp(world);
  const page = new ClientPage(world, 'bob');
  const front = page.front();
  const room = front.room(ROOM);
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  const shown = watched(room.timeline(newer.chat));
  await page.lead();
  const state = async (write: Promise<RoomWrite>) =>
    (await run((await run(write)).settled())).state;
  await state(room.publish(newer.chat, { value: { text: 'Who drives?' } }));
  await world.wait(100);
  const question = shown().messages[0]!;
  await state(room.edit(newer.chat, question, { text: 'Who flies?' }));
  async function goBack(app = old.app): Promise<void> {
    page.setOffline(true);
    await restore();
    await restart(app);
    page.setOffline(false);
    await world.wait(70_000);
  }
  await goBack();
  await restart(newer.app);
  const events = async () => {
    await world.wait(5000);
    return shown().messages.map((it) => [it.value, sharedIdOf(it) === sharedIdOf(question)]);
  };
  return { ...stage, page, refused, question, state, goBack, events };
}

it('`resend` gives a lost event its id back, so that edits and replies find it', async () => {
  const { refused, state, goBack, events, restart } = await startWithRefusedQuestion();
  const expected = [[{ text: 'Who flies?' }, true]];
  expect(refused).toHaveLength(2);
  for (const write of refused.splice(0)) expect(await state(write.resend())).toBe('sent');
  expect(await events()).toEqual(expected);

  await goBack(newer.app);
  expect([await events(), refused]).toEqual([expected, []]);
  await goBack();
  await restart(newer.app);
  for (const write of refused) expect(await state(write.resend())).toBe('sent');
  expect(await events()).toEqual(expected);
});

describe.each(['ann', 'bob'] as const)(
  "%s's change of Ann's event, made after its `resend`,",
  (who) => {
    it.each([
      { kind: 'edit', backup: 'empty' },
      { kind: 'remove', backup: 'empty' },
      { kind: 'edit', backup: 'with the original' },
      { kind: 'remove', backup: 'with the original' },
    ] as const)('outlasts a second restore: %j', async ({ kind, backup }) => {
      const { world, run, restart } = await startAttachments(newer.app);
      const empty = await backUp(world);
      const pages = { ann: await openChat(world, 'ann'), bob: await openChat(world, 'bob') };
      const { ann, bob } = pages;
      await run(ann.room.publish(newer.chat, { value: { text: 'old' } }));
      await world.wait(500);
      const backups = { empty, 'with the original': await backUp(world) };
      async function goBack(restore: () => Promise<void>, app: typeof old.app): Promise<void> {
        for (const { page } of [ann, bob]) page.setOffline(true);
        await restore();
        await restart(app);
        for (const { page } of [ann, bob]) page.setOffline(false);
        await world.wait(70_000);
        await restart(newer.app);
        for (const { refused } of [ann, bob])
          for (const write of refused.splice(0)) await run((await run(write.resend())).settled());
        await world.wait(40_000);
      }
      await goBack(empty, old.app);
      // Her page would forget the event if it heard of its removal.
      pages[who === 'ann' ? 'bob' : 'ann'].page.setOffline(true);
      const { room, shown } = pages[who];
      const event = shown().messages[0]!;
      const isEdit = kind === 'edit';
      await run(
        isEdit ? room.edit(newer.chat, event, { text: 'new' }) : room.remove(newer.chat, event),
      );
      await world.wait(1000);
      await goBack(backups[backup], backup === 'empty' ? old.app : newer.app);
      const stored = await run(world.servers[0]!.server!.room(ROOM).read(newer.chat));
      expect(stored.map(({ value }) => value)).toEqual(isEdit ? [{ text: 'new' }] : []);
    });
  },
);

it('`resend` makes a new event of a lost one that was erased', async () => {
  const { world, run, refused, question, state, events } = await startWithRefusedQuestion();
  await run(world.servers[0]!.server!.room(ROOM).erase(newer.chat, question));
  expect(await state(refused[0]!.resend())).toBe('sent');
  expect((await events()).map(([, hasId]) => hasId)).toEqual([false]);
});

it('a removal that has returned before its event applies after `resend`, and after a further restore', async () => {
  const { world, run, restart } = await startAttachments(newer.app);
  const restore = await backUp(world);
  const open = (user: string) => openChat(world, user);
  const ann = await open('ann');
  const bob = await open('bob');
  await run(ann.room.publish(newer.chat, { value: {} }));
  await world.wait(500);
  // Her page would forget the event if it heard of the removal.
  ann.page.setOffline(true);
  await run(bob.room.remove(newer.chat, bob.shown().messages[0]!));
  await world.wait(500);
  async function goBack(app: typeof old.app): Promise<void> {
    for (const { page } of [ann, bob]) page.setOffline(true);
    await restore();
    await restart(app);
    for (const { page } of [bob, ann]) {
      page.setOffline(false);
      await world.wait(70_000);
    }
  }
  await goBack(old.app);
  await restart(newer.app);
  const resent = await run(ann.refused[0]!.resend());
  await run(resent.settled());
  ann.page.setOffline(true);
  expect((await open('cat')).shown()).toMatchObject({ isReady: true, messages: [] });
  await goBack(newer.app);
  expect((await open('dan')).shown()).toMatchObject({ isReady: true, messages: [] });
  expect([ann.refused.length, bob.refused]).toEqual([1, []]);
});
