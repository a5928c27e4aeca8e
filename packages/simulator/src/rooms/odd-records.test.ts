/** Tests that no record of a Kafka program keeps a server from its rooms. */
import { Producer } from '@odradek/client';
import { partitionOfRoom } from '@odradek/rooms/records';
import { expect, it } from 'vitest';
import { startTestWorld, tasks } from '../testing/test-app.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const TRACE = { mark: 'purged', erase: '0@0', trace: '{"producer":{"id":{"toString":0}}}' };

it.each([
  ['a malformed trace', '', null, TRACE],
  ['a key that not every engine can store', '\0'.repeat(500_000), bytes('{}'), {}],
])('passes over %s', async (_, key, value, notes) => {
  const { world, bus } = await startTestWorld();
  const room = world.servers[0]!.server!.room('news');
  await world.result(room.publish(tasks, { key: 'a', value: {} }));
  const { partitions } = await world.result(bus.admin.describeTopic('tasks'));
  const headers = Object.entries<string>(notes).map(([name, text]) => ({
    key: `odradek.${name}`,
    value: bytes(text),
  }));
  const partition = partitionOfRoom('news', partitions.length);
  const record = { partition, key: bytes(`news|${key}`), value, headers };
  await world.result(new Producer(bus.cluster).send('tasks', record));
  expect((await world.result(room.read(tasks))).length).toBe(1);
});
