/** A server of 0.3.0 tells its pages no parents, and no views unless the app has mutations. A page must not conclude that there are none. */
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { ClientPage, startBoard } from '@odradek/simulator/testing/rooms';
import { describe, expect, it } from 'vitest';
import { startEarlierServer } from './earlier-server.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

type Row = Readonly<Record<string, string | boolean>>;

const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const idle = mutation('idle', { topic: tasks, run() {} });

describe.each([
  ['0.3.0', true],
  ['0.3.0', false],
  ['this release', true],
  ['this release', false],
])('after a session of %s has met such a server (mutations: %s)', (release, hasMutations) => {
  const appOf = (define: typeof defineApp, hasParent: boolean) =>
    define({
      topics: { tasks, notes },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        firm: {
          read: () => true,
          write: { tasks: (_, { value }) => !value?.['isBad'], notes: () => true },
          mutations: hasMutations ? [idle] : [],
          view: {
            tasks: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat',
            notes: hasParent ? childOf(tasks, 'of') : () => true,
          },
        },
      },
    });

  it.each([
    ['a', ['NotAllowed', 'Superseded']],
    ['b', ['NotAllowed']],
  ])('a change of a child of a is judged by a failure to hide %s', async (hidden, expected) => {
    const world = await startBoard(appOf(defineApp, true), { servers: 1 });
    const node = world.servers[0]!;
    const onServer = node.server!.room('firm');
    for (const key of ['a', 'b']) await world.result(onServer.publish(tasks, { key, value: {} }));
    await world.result(onServer.publish(notes, { key: 'note', value: { of: 'a' } }));
    const page = new ClientPage(world, 'ann');
    // A rollback must not leave the browser with what an earlier welcome has promised.
    await page.lead();
    await world.wait(5000);
    page.crash();

    await world.result(node.stop());
    // The welcome of 0.3.0 is the same for any view.
    const earlier = await startEarlierServer(world, (define) => appOf(define, false));
    const { client } = page;
    if (release === '0.3.0') {
      const files = await storedData<StoredFiles>('rooms-client-2050c415');
      page.client = await import(`data:text/javascript;base64,${files['client.mjs']}`);
    }
    page.received.length = 0;
    await page.lead();
    await world.wait(5000);
    expect(page.received).toContain('welcome');
    page.setOffline(true);
    page.crash();
    earlier.process.end();
    node.start();

    page.client = client;
    const front = page.front();
    const refusals: string[] = [];
    front.onRefused(({ errorName }) => refusals.push(errorName));
    await page.lead();
    await world.wait(60_000);
    const room = front.room('firm');
    await world.result(room.update(tasks, hidden, { isPrivate: true, isBad: true }));
    await world.result(room.update(notes, 'note', { text: 'secret' }));
    page.setOffline(false);
    await world.result(front.flush());
    await world.wait(100);
    expect(refusals).toEqual(expected);
  });
});
