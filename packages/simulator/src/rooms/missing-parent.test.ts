/** Tests the premises of a call that writes a child whose parent is missing. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite } from '@odradek/rooms/client';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ClientPage, backUp, startBoard, watched } from '../testing/rooms.ts';

type Row = Record<string, string | boolean>;

const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const annotate = mutation('annotate', {
  topic: tasks,
  run: (tx) => tx.table(notes).set('note', { of: 'a', text: 'secret' }),
});
const app = defineApp({
  topics: { tasks, notes },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    firm: {
      read: () => true,
      write: { tasks: (_, { value }) => !value?.['isBad'] },
      mutations: [annotate],
      view: {
        tasks: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat',
        notes: childOf(tasks, 'of'),
      },
    },
  },
});

it('keeps a resent call behind a refused hiding of its parent, while a restore has lost that parent', async () => {
  const world = await startBoard(app);
  const restore = await backUp(world);
  const ann = new ClientPage(world, 'ann');
  const bob = new ClientPage(world, 'bob');
  const annsRoom = ann.front().room('firm');
  const front = bob.front();
  const room = front.room('firm');
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  watched(room.rows(tasks));
  for (const page of [ann, bob]) await page.lead();
  await world.result(annsRoom.publish(tasks, { key: 'a', value: {} }));
  await world.wait(5000);
  for (const page of [ann, bob]) page.setOffline(true);
  await world.result(room.update(tasks, 'a', { isPrivate: true, isBad: true }));
  await world.result(room.mutate(annotate));
  bob.setOffline(false);
  await world.until(() => refused.length === 2);

  await restore();
  await world.result(refused[1]!.resend().then((write) => write.settled()));
  ann.setOffline(false);
  await world.wait(20_000);
  const onServer = world.servers[0]!.server!.room('firm');
  const user = { id: 'cat' };
  expect(await world.result(onServer.read(tasks, { user }))).toHaveLength(1);
  expect((await world.result(onServer.read(notes, { user }))).map((it) => it.value)).toEqual([]);
});
