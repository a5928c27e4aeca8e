/**
 * Opens writes and their identities, as the commits that first wrote each format have left them. make-first-data.mjs says
 * what each file contains.
 */
import { rm } from 'node:fs/promises';
import { utf8Decode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { defineApp, topic, type HandledWrite } from '../../packages/rooms/src/entry.ts';
import { atEnd, connectTo, readPartition } from '../move/clusters.ts';
import { startSite } from '../page/page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Call = HandledWrite<unknown>;

interface Stored {
  readonly server: StoredFiles;
  readonly storage?: string;
  /** What the handlers of that commit have got. */
  readonly calls: readonly Call[];
}

function disposedAtEnd<T extends AsyncDisposable>(resource: T): T {
  atEnd(() => resource[Symbol.asyncDispose]());
  return resource;
}

/** `continued` has the calls of the stored handler, and `replayed` those of new ones that read the whole log. */
async function open(name: string, index = 'stored') {
  const stored = await storedData<Stored>(name);
  const { path } = disposedAtEnd(await temporaryFolder());
  await unpack(stored.server, path);
  if (index === 'rebuilt') await rm(`${path}/~derived`, { recursive: true, force: true });
  const [continued, replayed]: [Call[], Call[]] = [[], []];
  const replay = { from: 'earliest', handle: (call: Call) => replayed.push(call) } as const;
  const app = defineApp({
    topics: [topic('notes', { keep: 'forever' }), topic('tasks', { keep: 'latest' })],
    authenticate: (_, { token }) => ({ id: token ?? 'ada' }),
    origins: ['http://127.0.0.1:*'],
    rooms: {
      chat: { read: () => true, write: { notes: () => true }, edit: { notes: () => true } },
    },
    handlers: {
      notes: { topic: 'notes', handle: (call) => continued.push(call) },
      'all-notes': { topic: 'notes', ...replay },
      'all-tasks': { topic: 'tasks', ...replay },
    },
    retiredHandlers: ['tasks'],
  });
  const config = { 'log.cleaner.backoff.ms': 50 };
  const broker = disposedAtEnd(await startBroker({ app, config, port: 0, dataDir: path }));
  const room = broker.room('chat');
  return {
    ...{ ...stored, broker, room, continued, replayed },
    texts: async (of = 'notes') =>
      (await room.read(of)).map(({ author, value }) => `${author}: ${String(value)}`),
  };
}

const callWith = (calls: readonly Call[], value: unknown): Call | undefined =>
  calls.find((call) => call.value === value);

const identityOf = ({ id, type, author, offset }: Call): string =>
  `${id} ${type} by ${author} at ${offset}`;

it.each([
  ['handler-ids-c8019ccf', 'stored', 'notes/0/0@1798594778108'],
  ['handler-ids-c8019ccf', 'rebuilt', 'notes/0/0@1798594778108'],
  ['gaps-acb5f5fb', 'rebuilt', 'notes/0/2@1798594930051'],
  ['erased-rows-728f0a1d', 'stored', 'notes/0/e75e1f1a821e377eed9b7d4ee058d768'],
])(
  'the writes of %s keep their meaning and their ids, with a %s index',
  async (name, index, eventId) => {
    const { calls, replayed, texts } = await open(name, index);
    expect(await texts()).toEqual(['bob: edited', 'null: of the server', 'bob: failed']);
    expect(await texts('tasks')).toContain('bob: of bob');
    await until(() => ['failed', 'of bob'].every((value) => callWith(replayed, value)));
    const identities = (all: readonly Call[]): string[] =>
      all
        .filter(({ id, key }) => id.startsWith('notes/') || key === 'a')
        .map(identityOf)
        .sort();
    expect(identities(replayed)).toEqual(identities(calls));
    expect(
      replayed.filter(({ id, type }) => id.startsWith('notes/') && type !== 'written'),
    ).toMatchObject([
      { type: 'edited', eventId },
      { type: 'removed', eventId: callWith(calls, 'removed')!.id },
    ]);
  },
);

it.each(['handler-ids-c8019ccf', 'erased-rows-728f0a1d'])(
  'the handler of %s repeats nothing, and retries its failure with the same id',
  async (name) => {
    const { broker, room, calls, continued } = await open(name);
    const { id } = callWith(calls, 'failed')!;
    expect(await broker.failures('notes').list()).toMatchObject([{ id, error: 'no mail' }]);
    expect(await broker.failures('notes').retry(id)).toBe(true);
    await room.publish('notes', { value: 'new' });
    await until(() => callWith(continued, 'new') !== undefined);
    expect(continued).toMatchObject([{ id, value: 'failed' }, { value: 'new' }]);
  },
);

it('rows that an erasure has deleted, kept or replaced stay so, and the versions that its mark names leave the log', async () => {
  const { broker, calls, replayed, texts } = await open('erased-rows-728f0a1d', 'rebuilt');
  expect(await texts('tasks')).toEqual(['bob: of bob', 'null: keep of cy', 'null: replaced']);
  await until(() => callWith(replayed, 'replaced') !== undefined);
  expect(callWith(replayed, 'replaced')!.id).toBe(callWith(calls, 'replaced')!.id);
  expect(replayed.filter(({ author }) => author === 'cy')).toEqual([]);
  const cluster = connectTo(String(broker.brokers));
  const valuesInLog = async (): Promise<string> =>
    (await readPartition(cluster, 'tasks')).map(({ value }) => value && utf8Decode(value)).join();
  await until(async () => !(await valuesInLog()).includes('quotes cy'));
  expect(await valuesInLog()).toContain('keep of cy');
});

describe("when Ada's browser returns", () => {
  const code = `
    import { restoreStorage } from '../compatibility/browser-storage.js';
    import { openBus } from '@odradek/web/bus';
    app.visit = async (storage, rooms) => {
      await restoreStorage(storage);
      await using bus = await openBus({ name: 'chat', user: 'ada', rooms });
      const unread = bus.room('chat').unread('notes');
      const counted = new Promise((resolve) => unread.subscribe(() => unread.getSnapshot() && resolve()));
      await bus.room('chat').publish('notes', { value: 'back' });
      await Promise.all([bus.flush(), counted]);
      return { refused: bus.getSnapshot().outbox.refused, unread: unread.getSnapshot() };
    };
  `;

  async function visit({ broker, storage }: Awaited<ReturnType<typeof open>>): Promise<unknown> {
    await using rooms = await siteOf(broker);
    await using site = await startSite({ code });
    const { page } = await site.open('');
    return await page.evaluate(`app.visit(...${JSON.stringify([storage, rooms.url])})`);
  }

  it('proofs, early changes, first positions and the times of read markers still count', async () => {
    const chat = await open('identities-cd4648e0');
    const { broker, room, calls, continued, texts } = chat;
    // Without a valid proof, her edit of an event that is still lost would be refused.
    expect(await visit(chat)).toEqual({ refused: 0, unread: 1 });
    expect(await texts()).toEqual(['null: new', 'bob: of bob', 'ada: edited by bob', 'ada: back']);
    await until(() => callWith(continued, 'back') !== undefined);
    expect(continued.slice(0, -1).map(({ id }) => id)).toEqual(
      ['of ada', 'edited by bob'].map((value) => callWith(calls, value)!.id),
    );
    await using site = await siteOf(broker);
    await using bob = await connect({ rooms: site.url, credentials: async () => 'bob' });
    const unread = bob.room('chat').unread('notes');
    unread.subscribe(() => {});
    await until(() => unread.getSnapshot() > 0);
    expect(unread.getSnapshot()).toBe(2);
    expect(await room.remove('notes', callWith(calls, 'of bob')!)).toBe(true);
    expect(await texts()).toEqual(['null: new', 'ada: edited by bob', 'ada: back']);
  });

  it('the time of her erasure keeps her lost write away', async () => {
    const chat = await open('erasure-times-84d3ee3f');
    await visit(chat);
    expect(await chat.texts()).toEqual(['null: new', 'ada: back']);
  });

  it('her cancelled writes are neither stored nor reported', async () => {
    const chat = await open('cancelled-35b2f9fd');
    await chat.room.publish('notes', { value: 'new' });
    expect(await visit(chat)).toEqual({ refused: 0, unread: 1 });
    expect(await chat.texts()).toEqual(['ada: sent', 'null: new', 'ada: wanted', 'ada: back']);
  });
});

it('counts from a read marker that names its topic', async () => {
  await using site = await siteOf((await open('read-markers-a7c23e42')).broker);
  await using bob = await connect({ rooms: site.url, credentials: async () => 'bob' });
  const unread = bob.room('chat').unread('notes');
  unread.subscribe(() => {});
  await until(() => unread.getSnapshot() > 0);
  expect(unread.getSnapshot()).toBe(1);
});
