/** Tests that a new event of a table follows the imported ones, whose keys may come from a longer log. */
import { Producer } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { storedKeyOf } from '@odradek/rooms/bridges';
import { recordKeyOf } from '@odradek/rooms/records/keys';
import { defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { startBoard, startClient } from '@odradek/simulator/testing/rooms';
import { expect, it, vi } from 'vitest';
import { Rows } from '../../../packages/rooms/src/store/state/rows.ts';

const work = topic('work', { keep: 'latest', partitions: 1 });
const audit = table<string>(work, 'audit', { events: true });
const note = mutation('note', {
  topic: audit,
  async run(tx) {
    try {
      await tx.append(audit, 'new');
    } catch {
      // A careless app must not lose the event either.
    }
  },
});
const app = defineApp({
  topics: { work, audit },
  authenticate: () => undefined,
  rooms: { firm: { read: () => true, mutations: [note] } },
});

it.each(['publish', 'mutate'])('also if the store fails once during a %s', async (way) => {
  const world = await startBoard(app);
  const room = world.servers[0]!.server!.room('firm');
  const { cluster } = startClient(world.environment, 'import', 'import');
  const key = recordKeyOf('firm', storedKeyOf('audit', '0000zzzz'.padEnd(20, '0')));
  await world.result(new Producer(cluster).send('work', { key, value: utf8Encode('"imported"') }));
  await world.result(room.read(audit));
  using keys = vi.spyOn(Rows.prototype, 'keys').mockImplementationOnce(() => {
    throw new Error('the disk cannot be read');
  });
  await world.result<unknown>(
    way === 'publish' ? room.publish(audit, { value: 'new' }) : room.mutate(note, undefined),
  );
  expect(keys.mock.results[0]!.type).toBe('throw');
  const events = await world.result(room.query(audit, {}));
  expect(events.map(({ value }) => value)).toEqual(['imported', 'new']);
});
