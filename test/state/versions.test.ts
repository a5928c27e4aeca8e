/** Tests collections whose topic has a second version. A value that is lifted twice or never has the wrong price. */
import { createCollection, createLiveQueryCollection, gt } from '@tanstack/db';
import type { LogFields, Logger } from '@odradek/ports';
import { topicCollection } from '@odradek/state/tanstack-db';
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

interface Item {
  id: string;
  name: string;
  cents?: number;
  euros?: number;
}

const rows = { keep: 'latest', merge: 'fields' } as const;
const versions = {
  version: 2,
  migrate: {
    2: { rename: { euros: 'cents' }, convert: { cents: (euros: number) => euros * 100 } },
  },
};
const app = defineApp({
  topics: [topic('items', { ...rows, ...versions })],
  authenticate: () => undefined,
  rooms: { shop: { read: () => true, write: { items: () => true } } },
});

it.each([
  ['of a room', 'items'],
  ['of a whole topic', 'plain'],
])(
  'a collection %s shows an earlier row, and stores an edit in its own version',
  async (_, name) => {
    await using broker = await startBroker({ app, logger: quietLogger('the broker') });
    await using client = await broker.connectAs({ id: 'ann' });
    await using bus = await broker.connect();
    const kind = name === 'items' ? rows : { keep: rows.keep };
    const first = topic<string, Item>(name, kind);
    const second = topic<string, Item>(name, { ...kind, ...versions });
    const message = { key: 'a', value: { id: 'a', name: 'tea', euros: 2 } };
    if (name === 'items') await (await client.room('shop').publish(first, message)).settled();
    else await bus.admin.ensureTopic(first).then(() => bus.send(first, message));
    const open = async () => {
      const common = { topic: second, getKey: ({ id }: Item) => id };
      const items =
        name === 'items'
          ? createCollection(topicCollection({ ...common, bus: client, room: 'shop' }))
          : createCollection(topicCollection<Item>({ ...common, bus }));
      onTestFinished(() => items.cleanup());
      await items.preload();
      return items;
    };

    const items = await open();
    expect(items.get('a')).toMatchObject({ name: 'tea', cents: 200 });
    await items.update('a', (draft) => void (draft.name = 'green tea')).isPersisted.promise;
    const again = await open();
    await expect.poll(() => again.get('a')).toMatchObject({ name: 'green tea', cents: 200 });
    expect(again.get('a')).not.toHaveProperty('euros');
  },
);

it.each([
  ['eager', 'newer', 'PageOutdated'],
  ['on-demand', 'newer', 'PageOutdated'],
  ['eager', 'rolled back', 'ServerOutdated'],
  ['on-demand', 'rolled back', 'ServerOutdated'],
] as const)(
  'an old %s collection that lacks a newer row, on a %s server, causes %s',
  async (syncMode, server, sign) => {
    await using folder = await temporaryFolder();
    const first = topic<string, Item>('items', rows);
    const errors: { errorName?: string }[] = [];
    // A client of `connectAs` reports to the log.
    const warn = (_: string, fields?: LogFields): void =>
      void errors.push(Object(fields?.['error']));
    const logger: Logger = { debug() {}, info() {}, warn, error: warn, child: () => logger };
    const options = { dataDir: folder.path, logger };
    {
      await using newer = await startBroker({ app, ...options });
      await newer.room('shop').publish('items', { key: 'a', value: { id: 'a', cents: 200 } });
    }
    const earlier = defineApp({
      topics: [first],
      authenticate: () => undefined,
      rooms: { shop: { read: () => true } },
    });
    await using broker = await startBroker({
      app: server === 'rolled back' ? earlier : app,
      ...options,
    });
    await using bus = await broker.connectAs({ id: 'ann' });
    const items = createCollection(
      topicCollection({ topic: first, getKey: ({ id }: Item) => id, bus, room: 'shop', syncMode }),
    );
    const dear = createLiveQueryCollection((q) =>
      q.from({ items }).where((it) => gt(it.items.euros, 1)),
    );
    onTestFinished(() => dear.cleanup().then(() => items.cleanup()));
    await dear.preload();
    await expect.poll(() => errors.flatMap(({ errorName }) => errorName ?? [])).toEqual([sign]);
    expect([dear.size, !!bus.getSnapshot().outdated]).toEqual([0, sign === 'PageOutdated']);
  },
);
