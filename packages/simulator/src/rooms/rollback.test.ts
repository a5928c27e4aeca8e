/** Tests what a page of a newer version gets from a server that was rolled back. */
import { Producer, readTopic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import { count, query, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ROOM, UNUSED_MS, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage } from '../testing/client-page.ts';
import { startClient } from '../workload/client-host.ts';

function releaseOf(options: object) {
  const items = topic<object>('items', { keep: 'latest', partitions: 2, ...options });
  const feed = topic<object>('feed', { keep: 'forever', partitions: 2, ...options });
  const app = defineApp({
    topics: { items, feed },
    authenticate: (_, { token }) => ({ id: token! }),
    limits: { unusedFileMs: UNUSED_MS },
    rooms: { 'team/:id': { read: ({ id }) => id !== 'stranger', view: { items: () => true } } },
  });
  return { items, feed, app };
}

const earlier = releaseOf({ files: ['image'] }).app;
const { items, feed, app } = releaseOf({
  files: ['photo'],
  version: 2,
  migrate: { 2: { rename: { image: 'photo' } } },
});

it('tells a newer page that its answers may lack rows, until its version is back', async () => {
  const { world, run, server, restart } = await startAttachments(app);
  await run(server().room(ROOM).publish(items, { key: 'a', value: {} }));
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  await page.lead();
  const [list, number] = [query(room, items, { limit: 10 }), count(room, items)];
  for (const store of [list, number]) store.subscribe(() => {});
  async function shown(): Promise<unknown[]> {
    await world.wait(30_000);
    const { rows, isComplete } = list.getSnapshot();
    return [rows.length, isComplete, number.getSnapshot().isComplete];
  }
  expect(await shown()).toEqual([1, true, true]);
  await restart(earlier);
  expect(await shown()).toEqual([0, false, false]);
  await restart(app);
  expect(await shown()).toEqual([1, true, true]);
  expect(page.errors.map(({ errorName }) => errorName)).toEqual(['ServerOutdated']);
});

it('serves the files of visible newer records, and keeps and awaits those of hidden ones', async () => {
  const { world, run, server, restart, newFile, upload, statuses, hasBytes } =
    await startAttachments(app);
  const files = [newFile('ann'), newFile('ann'), newFile('ann')] as const;
  const [ofEvent, ofRow, unsent] = files;
  const room = server().room(ROOM);
  await run(room.publish(feed, { value: { photo: ofEvent } }));
  for (const photo of [ofRow, unsent])
    await run(room.publish(items, { key: photo.id, value: { photo } }));
  for (const file of [ofEvent, ofRow]) await run(upload('ann', file));
  await restart(earlier);
  expect(await statuses('bob', files)).toEqual(['ready', 'unknown', 'unknown']);
  expect(await statuses('stranger', [ofEvent])).toEqual(['unknown']);
  expect(await statuses('ann', [unsent])).toEqual(['pending']);
  await run(upload('ann', unsent));
  await world.wait(3 * UNUSED_MS);
  expect(files.map(hasBytes)).toEqual([true, true, true]);
  await restart(app);
  expect(await statuses('bob', files)).toEqual(['ready', 'ready', 'ready']);
});

it('serves the files of a newer row from Postgres in the fields that it declares', async () => {
  const appOf = (options: object) =>
    defineApp({
      topics: [topic('rows', { keep: 'latest', partitions: 1, files: ['photo'], ...options })],
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: { 'team/:id': { read: () => true } },
    });
  const { world, run, server, restart, newFile, upload, statuses } = await startAttachments(
    appOf({ version: 2, migrate: { 2: { remove: ['old'] } } }),
  );
  const [photo, other] = [newFile('ann'), newFile('ann')];
  await run(server().room(ROOM).publish('rows', { key: 'a', value: { photo, other } }));
  for (const file of [photo, other]) await run(upload('ann', file));
  const { cluster } = startClient(world.environment, 'database', 'database');
  async function rewriteAsOfDatabase(): Promise<void> {
    const all = { topic: 'rows', from: { at: 'earliest' }, until: { at: 'latest' } } as const;
    const table = { key: 'odradek.table', value: utf8Encode('rows') };
    for await (const records of readTopic(cluster, all))
      for (const { key, value, headers } of records)
        await new Producer(cluster).send('rows', { key, value, headers: [...headers, table] });
  }
  await run(rewriteAsOfDatabase());
  await restart(appOf({}));
  expect(await statuses('bob', [photo, other])).toEqual(['ready', 'unknown']);
});
