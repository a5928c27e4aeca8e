/** Tests that ordinary slips in an app's code do not pass in silence. */
import { topic } from '@odradek/client';
import { mutation, table } from '@odradek/rooms';
import { defineApp, refuse, type AnyTopic, type App, type RoomRules } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage } from '../testing/client-page.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { numbers } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';
import { RoomsWorld } from './rooms-world.ts';

const ROOM = 'desk';
const Book = z.object({ copies: z.number() });
const books = topic('books', { keep: 'latest', value: Book });
const LOST = 'without returning it';

const appOf = (rules: Partial<RoomRules<never, never, never>>, topics: AnyTopic[]): App =>
  defineApp({
    topics,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { [ROOM]: { read: () => true, ...(rules as object) } },
  });

async function start(rules: object, topics: AnyTopic[] = [books]) {
  const lines: string[] = [];
  const world = new RoomsWorld({
    ...{ seed: 1, app: appOf(rules, topics), jobs: hostJobs(), brokers: 1, servers: 1 },
    print: ({ text }) => void lines.push(text),
  });
  await world.start();
  return {
    world,
    room: world.servers[0]!.server!.room(ROOM),
    async logged(text: string): Promise<string[]> {
      await world.wait(20_000);
      return lines.filter((line) => line.includes(text));
    },
  };
}

async function write(world: RoomsWorld, user: string): Promise<unknown> {
  const page = await WirePage.open(world, user);
  return page.answer(page.write(ROOM, 'books', { copies: 1 }, { key: user }));
}

const forgetful = (): boolean => {
  refuse('librarians only');
  return true;
};

describe('refuse() without return', () => {
  it.each([
    ['a rule', forgetful],
    ['an asynchronous rule', () => Promise.resolve().then(forgetful)],
  ])('refuses, and is logged once, for %s', async (_, rule) => {
    const { world, logged } = await start({ write: { books: rule } });
    for (const user of ['ann', 'bob']) {
      expect(await write(world, user)).toMatchObject({
        type: 'refused',
        reason: 'librarians only',
      });
      expect(await logged(LOST)).toEqual([expect.stringContaining('librarians only')]);
    }
  });

  it('refuses a mutation, also beside another slip', async () => {
    const renew = mutation('renew', { topic: books, run: async () => void refuse('too late') });
    const lend = mutation('lend', { topic: books, run: async () => void forgetful() });
    const { world, room, logged } = await start({ mutations: [lend, renew] });
    for (const each of [lend, renew])
      await expect(
        world.result(room.mutate(each, undefined, { user: { id: 'bob' } })),
      ).rejects.toMatchObject({ errorName: 'NotAllowed' });
    expect(await logged(LOST)).toHaveLength(2);
  });

  it('refuses in a read rule', async () => {
    const read = async (): Promise<boolean> => (await undefined, forgetful());
    const { world } = await start({ read, write: { books: () => true } });
    expect(await write(world, 'ann')).toMatchObject({ type: 'refused', reason: 'librarians only' });
  });

  it('signs nobody in', async () => {
    const app = defineApp({
      topics: [books],
      async authenticate(_, { token }) {
        await undefined;
        if (token === 'eve') refuse('banned');
        return { id: token! };
      },
      rooms: { [ROOM]: { read: () => true } },
    });
    const world = new RoomsWorld({ seed: 1, app, jobs: hostJobs(), brokers: 1, servers: 1 });
    await world.start();
    const pages = [await WirePage.open(world, 'eve'), await WirePage.open(world, 'ann')];
    expect(pages.map(({ messages }) => messages[0])).toMatchObject([
      { type: 'bye', errorName: 'Unauthenticated' },
      { type: 'welcome' },
    ]);
  });

  it('is not suspected among calls that refuse and allow at the same time', async () => {
    const waiting: (() => void)[] = [];
    const rule = async ({ id }: { id: string }) => {
      await new Promise<void>((resolve) => waiting.push(resolve));
      return Number(id) % 2 === 0 || refuse('odd');
    };
    const { world, logged } = await start({ write: { books: rule } });
    const pages: WirePage[] = [];
    for (const number of numbers(6)) pages.push(await WirePage.open(world, String(number)));
    const sent = pages.map((page, at) =>
      page.write(ROOM, 'books', { copies: 1 }, { key: `${at}` }),
    );
    await world.until(() => waiting.length === 6);
    for (const go of waiting) go();
    const answers: string[] = [];
    for (const [at, page] of pages.entries()) answers.push((await page.answer(sent[at]!)).type);
    expect(answers.filter((type) => type === 'refused')).toHaveLength(3);
    expect(await logged(LOST)).toEqual([]);
  });
});

it('a misspelt field of `tx.update` is logged', async () => {
  const count = mutation('count', {
    topic: books,
    run: (tx) => tx.update('a', { copys: 2 } as never),
  });
  const { world, room, logged } = await start({ mutations: [count] });
  await world.result(room.publish(books, { key: 'a', value: { copies: 1 } }));
  await world.result(room.mutate(count, undefined, { user: { id: 'bob' } }));
  expect(await logged('the schema lacks')).toEqual([expect.stringContaining('copys')]);
});

it("a misspelt field of a server's `update` is logged", async () => {
  const { world, room, logged } = await start({});
  await world.result(room.publish(books, { key: 'a', value: { copies: 1 } }));
  await world.result(room.update(books, 'a', { copys: 2 } as never));
  expect(await logged('the schema lacks')).toEqual([expect.stringContaining('copys')]);
});

it("a misspelt field of a server's `publish` is logged, but no renamed or undefined one", async () => {
  const shelves = topic('shelves', { value: z.object({ books: z.array(Book) }) });
  const renamed = topic('renamed', { value: Book.transform(({ copies }) => ({ count: copies })) });
  const { world, room, logged } = await start({}, [shelves, renamed]);
  await world.result(room.publish(renamed, { value: { copies: 1 } }));
  await world.result(room.publish(shelves, { value: { books: [], none: undefined } as never }));
  expect(await logged('the schema lacks')).toEqual([]);
  const misspelt = { copies: 1, titel: 'Emma' };
  await world.result(room.publish(shelves, { value: { books: [misspelt] } }));
  await world.result(room.publish(renamed, { value: misspelt }));
  expect(await logged('the schema lacks')).toEqual([
    expect.stringContaining('books.0.titel'),
    expect.stringMatching(/renamed.*titel/),
  ]);
});

it('a read without `await` is logged if it makes a mutation refuse', async () => {
  const add = mutation('add', {
    topic: books,
    run(tx) {
      const existing: unknown = tx.get('a');
      return existing ? refuse('the book exists') : tx.set('a', { copies: 1 });
    },
  });
  const { world, room, logged } = await start({ mutations: [add] });
  await expect(
    world.result(room.mutate(add, undefined, { user: { id: 'bob' } })),
  ).rejects.toMatchObject({ reason: 'the book exists' });
  expect(await logged('has not awaited')).toHaveLength(1);
});

it('options are refused where a function has none', async () => {
  const clear = mutation('clear', {
    topic: books,
    async run(tx) {
      for (const key of (await tx.list(...([{ prefix: 'old/' }] as never as []))).keys())
        await tx.delete(key);
    },
  });
  const { world, room, logged } = await start({ mutations: [clear] });
  const message = { key: 'a', value: { copies: 1 } };
  const publish = Reflect.apply(room.publish, room, [books, message, { idempotencyKey: 'k' }]);
  await expect(world.result(publish)).rejects.toThrow('put it beside `value`');
  await expect(
    world.result(room.mutate(clear, undefined, { user: { id: 'bob' } })),
  ).rejects.toMatchObject({ errorName: 'MutationFailed' });
  expect(await logged('use tx.query')).toHaveLength(1);
  const inPage = new ClientPage(world, 'ann').front().room(ROOM);
  expect(() => Reflect.apply(inPage.rows, inPage, [books, { where: {} }])).toThrow('use query()');
});

it('a near miss of an option of a topic or a table throws', () => {
  expect(() => topic('loose', { keep: 'latest', schema: Book } as never)).toThrow('`value`?');
  expect(() => table(books, 'b', { index: {} } as never)).toThrow('`indexes`?');
});

it.each([[Book.shape], ['jsno']])(
  'the value %# of a topic, which is no format, is refused',
  (value) => {
    expect(() => appOf({}, [topic('books', { value } as never)])).toThrow('`value` must be');
  },
);
