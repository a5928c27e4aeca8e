/** Tests that the erasure of an author takes the earlier versions of rows that have come from a database, and may be anybody's. */
import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import type { OutsideChange } from '@odradek/rooms/bridges';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { startBoard } from '../testing/test-board.ts';

const ROOM = 'team/1';
const people = topic('people', { keep: 'latest', partitions: 1, value: z.string() });

async function start(servers = 1) {
  const onErased = vi.fn<() => void>();
  const previous: unknown[] = [];
  const app = defineApp({
    topics: { people },
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
    handlers: {
      copy: {
        topic: 'people',
        previous: true,
        handle: (write) => void previous.push(write.previous),
        onErased,
      },
    },
  });
  const world = await startBoard(app, { servers, sharesPartitions: servers > 1 });
  const all = world.servers.map((it) => it.server!);
  const port = all[0]!.bridgePort();
  await world.result(port.protectRows({ source: { id: 'db' } }));
  let position = 0;
  return {
    ...{ world, onErased, previous, room: all[0]!.room(ROOM) },
    async write(rows: Record<string, string | null>, more: Partial<OutsideChange> = {}) {
      const changes = Object.entries(rows).map(([key, text]) => ({
        ...{ position: ++position, transaction: String(position), key, version: 1, author: null },
        value: text === null ? null : utf8Encode(JSON.stringify(text)),
        ...{ isOfTable: true, hasMore: false, ...more },
      }));
      await world.result(port.logOf('db').write(ROOM, 'people', changes));
      await world.wait(1000);
    },
    erase: (at = 0) => world.result(all[at % servers]!.eraseAuthor('ann')),
    /** The marked texts that the brokers' files have. */
    async stored(): Promise<string[]> {
      await world.wait(5000);
      const files = world.brokers.flatMap(({ disk }) => [...disk.memory.files.values()]);
      const text = files.map((it) => Buffer.from(it.read(0, it.sizeBytes)).toString()).join();
      return [...new Set(text.match(/text of \w/g))].sort();
    },
  };
}

it.each([
  ['a table', true, 1],
  ['a table', true, 2],
  ['odradek.publish', false, 1],
])('takes the blanked and deleted rows of %s (%s, %i servers)', async (_, isOfTable, servers) => {
  const { write, erase, stored, onErased, previous } = await start(servers);
  await write({ a: 'text of a', b: 'text of b', c: 'text of c', d: 'text of d' }, { isOfTable });
  await write({ a: '', b: null }, { isOfTable });
  expect(await erase()).toEqual({ isErased: true, records: 2, remaining: [] });
  expect(await stored()).toEqual(['text of c', 'text of d']);
  // The first erasure has passed this version.
  await write({ c: '' }, { isOfTable });
  expect(previous.at(-1)).toBe('text of c');
  // The second server has no bridge, so it cannot erase the copies in the database.
  const remaining = servers > 1 ? [{ until: expect.stringContaining('has a bridge') }] : [];
  expect(await erase(1)).toMatchObject({ isErased: servers === 1, records: 1, remaining });
  // The log still has the erased version, so another reading would find it.
  expect(await erase()).toMatchObject({ records: 0 });
  expect(await stored()).toEqual(['text of d']);
  expect(onErased).not.toHaveBeenCalled();
});

it("takes another user's replaced version only in a table, where it may have merged changes", async () => {
  const { world, room, write, erase, stored } = await start();
  await write({ a: 'text of a', b: 'text of b' }, { author: 'bob' });
  await write({ c: 'text of c' }, { author: 'bob', isOfTable: false });
  await erase();
  await write({ a: '' });
  await write({ b: '' }, { author: 'cid' });
  await write({ c: '' }, { isOfTable: false });
  for (const value of ['text of d', ''])
    await world.result(room.publish(people, { key: 'd', value }));
  expect(await erase()).toEqual({ isErased: true, records: 2, remaining: [] });
  expect(await stored()).toEqual(['text of c', 'text of d']);
});

it.each([
  ['blanked', ''],
  ['deleted', null],
])("takes the text of a kept row that another user's change has %s", async (_, value) => {
  const { world, write, stored } = await start();
  await write({ a: 'text of a' }, { author: 'ann' });
  // The bridge has merged Ann's insertion of b with Bob's change.
  await write({ a: 'text of a, assigned', b: 'text of b', c: 'text of c' }, { author: 'bob' });
  await write({ a: value, b: value }, { author: 'bob' });
  const erasing = world.servers[0]!.server!.eraseAuthor('ann', { rows: { people: 'keep' } });
  expect(await world.result(erasing)).toMatchObject({ isErased: true });
  expect(await stored()).toEqual(['text of c']);
});
