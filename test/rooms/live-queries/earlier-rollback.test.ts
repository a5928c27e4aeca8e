/** Release 0.3.0 does not know that an answer can have gaps. */
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import * as product from '../../../packages/rooms/src/entry.ts';
import { storedData, type StoredFiles } from '../../compatibility/stored-data.ts';

it('tells a leading tab of 0.3.0 that a list lacks the rows of a newer version', async () => {
  const { defineApp, mutation, query, topic } = product;
  const options = { keep: 'latest', partitions: 1, indexes: { byN: ['n'] } } as const;
  const tasks = topic('tasks', options);
  const newer = topic('tasks', { ...options, version: 2, migrate: { 2: {} } });
  const rooms = { team: { read: () => true, write: { tasks: () => true } } };
  const app = defineApp({ topics: { tasks }, authenticate: () => ({ id: 'ann' }), rooms });
  const world = new RoomsWorld({ seed: 1, app, jobs: hostJobs(), brokers: 1, servers: 1 });
  await world.start();
  const server = world.servers[0]!.server!.room('team');
  await world.result(server.publish(tasks, { key: 'a', value: { n: 1 } }));
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  const url = `data:text/javascript;base64,${files['client.mjs']}`;
  const { RoomSession } = (await import(url)) as ClientPage['client'];
  const page = new ClientPage(world, 'ann');
  page.client = { ...page.client, RoomSession };
  await page.lead();
  const room = page.front().room('team');
  const list = query(room, tasks, { index: 'byN' });
  list.subscribe(() => {});
  async function shown(): Promise<unknown[]> {
    await world.wait(5000);
    const { rows, isComplete } = list.getSnapshot();
    return [rows.map(({ key, isPending }) => key + (isPending ? '?' : '')).join(''), isComplete];
  }
  expect(await shown()).toEqual(['a', true]);
  const put = mutation('put', { topic: newer, run: (tx) => tx.set('b', { n: 2 }) });
  await world.result(server.mutate(put, undefined));
  expect(await shown()).toEqual(['a', false]);
  await world.result(room.publish(tasks, { key: 'c', value: { n: 3 } }));
  expect(await shown()).toEqual(['ac', false]);
  expect(page.errors).toEqual([]);
});
