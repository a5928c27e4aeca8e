/** Checks that a file whose record has come and gone before its upload does not stay unsent. */
import type { Room } from '@odradek/rooms/client';
import type { FileRef } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import {
  ROOM,
  cards,
  events,
  startAttachments,
} from '../../../../packages/simulator/src/testing/attachment-world.ts';
import { Device } from './device.ts';
import type { File } from './model.ts';

/** A device takes no file for an orphan in the first minute of a connection. */
const RECOVERY_MS = 70_000;

const POSTS: Record<string, (room: Room, photo: FileRef) => Promise<unknown>> = {
  async event(room, photo) {
    const timeline = room.timeline(events);
    timeline.subscribe(() => {});
    await room.publish(events, { value: { photo } });
    await room.remove(events, timeline.getSnapshot().messages[0]!);
  },
  async row(room, photo) {
    room.rows(cards).subscribe(() => {});
    await room.publish(cards, { key: 'a', value: { photo } });
    await room.publish(cards, { key: 'a', value: null });
  },
};

it.each(Object.keys(POSTS))('the %s is made and removed offline', async (kind) => {
  const { world, run, put } = await startAttachments();
  const ann = new Device(world, 'ann', 0);
  await ann.page.lead();
  await world.until(() => ann.front.getSnapshot().connection === 'online');
  ann.setOnline(false);
  const bytes = Buffer.from('posted');
  const photo = await run(ann.attach(ROOM, 'posted.png', bytes));
  await run(ann.attach(ROOM, 'still in a form.png', Buffer.from('draft')));
  await run(POSTS[kind]!(ann.front.room(ROOM), photo));
  ann.setOnline(true);
  await world.wait(RECOVERY_MS);
  expect(ann.front.files.part!.unsent()).toEqual({ pending: 1, refused: 0 });

  await put('undone', { photo });
  const bob = new Device(world, 'bob', 0);
  await bob.page.lead();
  await world.wait(RECOVERY_MS * 5);
  expect(await run(bob.read({ room: ROOM, ref: photo } as File))).toEqual(bytes);
});
