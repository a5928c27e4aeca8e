/** Tests a page's accepted event at whose offset an erasure has left a gap, on a server whose store was built again since. */
import { defineApp } from '@odradek/rooms/app';
import type { RoomWrite } from '@odradek/rooms/client';
import { topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';

const OTHER_ROOM = 'team/2';
const messages = topic<string>('messages', { keep: 'forever', partitions: 1 });
const allowed = { messages: () => true };
const app = defineApp({
  topics: { messages },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { 'team/:id': { read: () => true, write: allowed, edit: allowed } },
});

async function start(isNoted = true) {
  const { world, run, server, verdict } = await startAttachments(app);
  const restore = await backUp(world, { isNoted });
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  const reports: string[] = [];
  front.onRefused(({ errorName }) => reports.push(errorName));
  await page.lead();
  const read = (room = ROOM) => run(server().room(room).read(messages));

  async function publishAsBob(room: string) {
    await run(server().room(room).publish(messages, { value: 'of bob', author: 'bob' }));
    return (await read(room)).at(-1)!;
  }

  async function writeAndLeave(write: Promise<RoomWrite>) {
    expect(await verdict(write)).toBe('sent');
    await world.wait(2000);
    page.setOffline(true);
  }

  async function comeBackToNewStore() {
    await world.wait(5000);
    await whileStopped(world, async () => world.servers[0]!.store.lose());
    page.setOffline(false);
    await world.wait(10_000);
    const writes = page.sent.filter(({ type }) => type === 'write').length;
    const values = (await read()).map(({ value }) => value);
    return { values, writes, reports: [...reports, ...page.errors.map(String)] };
  }

  const room = front.room(ROOM);
  return { run, server, room, restore, publishAsBob, writeAndLeave, comeBackToNewStore };
}

type Site = Awaited<ReturnType<typeof start>>;

const eraseBobsEvent = (room: string) => async (site: Site) =>
  site.run(
    site
      .server()
      .room(room)
      .erase(messages, await site.publishAsBob(room)),
  );

const eraseBob = (room: string) => async (site: Site) => {
  await site.publishAsBob(room);
  await site.run(site.server().eraseAuthor('bob'));
};

const deleteOtherRoom = async (site: Site) => {
  await site.publishAsBob(OTHER_ROOM);
  await site.run(site.server().room(OTHER_ROOM).delete());
};

describe.each([true, false])('an event that a restore has lost (noted: %s)', (isNoted) => {
  it.each([
    ['the deletion of another room', deleteOtherRoom],
    ['the erasure of another user in another room', eraseBob(OTHER_ROOM)],
    ['the erasure of another user in the same room', eraseBob(ROOM)],
    ['the erasure of that one event', eraseBobsEvent(ROOM)],
  ])('is resent if %s has taken the record in its place', async (_, refillAndErase) => {
    const site = await start(isNoted);
    await site.writeAndLeave(site.room.publish(messages, { value: 'lost' }));
    await site.restore();
    await refillAndErase(site);
    expect(await site.comeBackToNewStore()).toEqual({ values: ['lost'], writes: 2, reports: [] });
  });
});

describe('a write that was erased', () => {
  const NOT_RESENT = { values: [], writes: 1, reports: [] };

  it.each([
    ['with its room', ({ server }: Site) => server().room(ROOM).delete()],
    ['with its author', ({ server }: Site) => server().eraseAuthor('ann')],
    [
      'by itself',
      async ({ server }: Site) => {
        const room = server().room(ROOM);
        return room.erase(messages, (await room.read(messages))[0]!);
      },
    ],
  ])('%s is not resent', async (_, erase) => {
    const site = await start();
    await site.writeAndLeave(site.room.publish(messages, { value: 'erased' }));
    await site.run<unknown>(erase(site));
    expect(await site.comeBackToNewStore()).toEqual(NOT_RESENT);
  });

  it('with the author of the event that it has edited is not resent', async () => {
    const site = await start();
    const event = await site.publishAsBob(ROOM);
    await site.writeAndLeave(site.room.edit(messages, { ...event, id: '' }, 'edited'));
    await site.run(site.server().eraseAuthor('bob'));
    expect(await site.comeBackToNewStore()).toEqual(NOT_RESENT);
  });
});
