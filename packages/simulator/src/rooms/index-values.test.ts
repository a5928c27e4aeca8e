/** Tests that an index agrees with the rows that pages, mutations and server code see, also across deploys. */
import type { App, Mutation, Queryable } from '@odradek/rooms';
import { count, defineApp, mutation, query, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- the tests change the schema
type Tasks = Queryable<any>;

const indexes = { byState: ['state', 'due'] };
const tasksWith = (shape: z.ZodRawShape, more: object = {}): Tasks =>
  topic('tasks', { keep: 'latest', value: z.object(shape), indexes, ...more } as never);
const due = z.number().nullish();
const BARE = topic('tasks', { keep: 'latest', indexes }) as Tasks;
const WITH_DEFAULT = tasksWith({ state: z.string().toLowerCase().default('open'), due });
const OPEN = { index: 'byState', where: { state: 'open' } };

const appOf = (tasks: Tasks, rules: object = {}, tables: object = {}): App =>
  defineApp({
    topics: { tasks, ...tables },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true, write: { tasks: () => true }, ...rules } },
  });

const keysOf = ({ rows }: { rows: readonly { id: string }[] }): string =>
  rows.map(({ id }) => id).join();

/** The rows are stored without a schema, and then `app` is deployed. */
async function start(rows: Record<string, object>, app: App, servers = 1) {
  const world = await startBoard(appOf(BARE), { servers });
  const server = () => world.servers[0]!.server!.room('team');
  const put = (key: string, value: object | null) =>
    world.result(server().publish('tasks', { key, value }));
  async function deploy(next: App, at = 0): Promise<void> {
    const node = world.servers[at]!;
    node.kill();
    node.app = next;
    node.start();
    await world.until(() => node.isReady);
  }
  async function open(user = 'ann') {
    const page = new ClientPage(world, user);
    const front = page.front();
    await page.lead();
    return { page, front, room: front.room('team') };
  }
  async function ready<S extends { isReady: boolean }>(store: Parameters<typeof watched<S>>[0]) {
    const snapshot = watched(store);
    await world.until(() => snapshot().isReady);
    return snapshot;
  }
  for (const [key, value] of Object.entries(rows)) await put(key, value);
  await deploy(app);
  return { world, server, put, deploy, open, ready };
}

const ROWS = {
  a: {},
  b: { state: 'OPEN', due: null },
  c: { state: 'open', due: 1 },
  d: { state: 'open' },
  e: { state: 'done', due: 0 },
};

describe('an index', () => {
  it("has the schema's output for server code, pages, pending writes and mutations", async () => {
    const listing: Mutation = mutation('listing', {
      topic: WITH_DEFAULT,
      async run(tx) {
        await tx.set('a', { state: 'Open', due: 9 });
        return `${[...(await tx.query(OPEN)).keys()].join()} ${await tx.count(OPEN)}`;
      },
    });
    const { world, server, open, ready } = await start(
      ROWS,
      appOf(WITH_DEFAULT, { mutations: [listing] }),
    );
    const found = await world.result(server().query(WITH_DEFAULT, OPEN));
    expect(found.map(({ key }) => key).join()).toBe('a,d,b,c');
    const { page, room } = await open();
    const list = await ready(query(room, WITH_DEFAULT, OPEN));
    const sum = await ready(count(room, WITH_DEFAULT, OPEN));
    expect([keysOf(list()), list().isComplete, sum().count]).toEqual(['a,d,b,c', true, 4]);

    page.setOffline(true);
    await world.result(room.update(WITH_DEFAULT, 'e', { state: 'Open' }));
    expect(keysOf(list())).toBe('a,d,b,c');
    await world.result(room.update(WITH_DEFAULT, 'c', { state: undefined, due: undefined }));
    expect(keysOf(list())).toBe('a,c,d,b');
    page.setOffline(false);
    await world.until(() => keysOf(list()) === 'a,c,d,b,e' && sum().count === 5);
    const call = await world.result(room.mutate(listing, undefined));
    const value = 'c,d,b,e,a 5';
    expect(await world.result(call.predicted())).toMatchObject({ value });
    expect(await world.result(call.settled())).toMatchObject({ value });
  });

  it('fills the window of a page with another description with rows that this page shows', async () => {
    const { world, open, ready } = await start(ROWS, appOf(WITH_DEFAULT));
    const answers = [];
    for (const tasks of [
      BARE,
      // It asks as the pages of earlier releases do.
      tasksWith({ state: z.string(), due: z.number() }),
      tasksWith({ state: z.string().default('done'), due }),
    ]) {
      const list = await ready(query((await open()).room, tasks, { ...OPEN, limit: 1 }));
      await world.until(() => list().rows.length > 0);
      answers.push([keysOf(list()), list().isComplete]);
    }
    expect(answers).toEqual([
      ['d', true],
      ['c', true],
      ['d', false],
    ]);
  });

  it('tells a user nothing of a hidden field', async () => {
    const tasks = tasksWith({ state: z.string(), due: z.number().default(7) });
    const app = appOf(tasks, {
      view: { tasks: (_: unknown, { key }: { key: string }) => key > 'w' || { except: ['due'] } },
    });
    const stories = [];
    for (const dues of [
      [undefined, undefined, undefined],
      [9, 5, 1],
    ]) {
      const rows = Object.fromEntries(
        [...'abcxy'].map((key, at) => [key, { state: 'open', due: [...dues, 4, 6][at] }]),
      );
      const { world, server, put, open, ready } = await start(rows, app);
      const { page, room } = await open();
      const late = { ...OPEN, where: { state: 'open', due: { gte: 5 } } };
      const lists = [
        await ready(query(room, tasks, { ...OPEN, limit: 2 })),
        await ready(query(room, tasks, { ...OPEN, order: 'desc', limit: 3 })),
        await ready(query(room, tasks, late)),
      ];
      const sums = [await ready(count(room, tasks, OPEN)), await ready(count(room, tasks, late))];
      const look = () => [...lists.map((it) => keysOf(it())), ...sums.map((it) => it().count)];
      expect(look()).toEqual(['a,b', 'y,x,c', 'y', 5, 1]);
      await put('b', { state: 'open', due: dues[0] });
      await put('a', null);
      await put('d', { state: 'open', due: dues[1] });
      await world.wait(2000);
      expect(look()).toEqual(['b,c', 'y,x,d', 'y', 5, 1]);
      const found = await world.result(server().query(tasks, { ...OPEN, user: { id: 'ann' } }));
      expect(found.map(({ key }) => key).join()).toBe('b,c,d,x,y');
      stories.push(page.receivedRecords);
    }
    expect(stories[0]).toBe(stories[1]);
  });

  it('does not tell a page that a row has gone from a range in which only its hidden value was', async () => {
    const tasks = tasksWith({ state: z.string(), due });
    const app = appOf(tasks, { view: { tasks: () => ({ except: ['due'] }) } });
    const { world, put, open, ready } = await start({ a: { state: 'open', due: 6 } }, app);
    const { page, room } = await open();
    await ready(query(room, tasks, { ...OPEN, where: { state: 'open', due: { gte: 5 } } }));
    const { length } = page.received;
    await put('a', null);
    await world.wait(3000);
    expect(page.received.slice(length).filter((type) => !/^p[io]ng$/.test(type))).toEqual([]);
  });

  it('that cannot work is reported, and its queries fail', async () => {
    const tasks = tasksWith({ state: z.array(z.string()), due });
    const { world, server, open, ready } = await start({}, appOf(tasks));
    expect(JSON.stringify(world.trace.lastLines(world.servers[0]!.machine, 500))).toContain(
      'state is a list or an object',
    );
    await expect(world.result(server().count(tasks, { index: 'byState' }))).rejects.toThrow(
      'cannot work',
    );
    for (const described of [tasks, BARE]) {
      const list = await ready(query((await open()).room, described, { index: 'byState' }));
      expect([list().error?.message, list().isComplete]).toEqual([
        expect.stringContaining('cannot work'),
        false,
      ]);
    }
  });

  it("counts and finds a row that a conversion's constant has moved into a range", async () => {
    const tasksBy = (aliases: Record<string, string>): Tasks =>
      tasksWith({ state: z.string().transform((it) => aliases[it] ?? it), due });
    const { world, server, deploy, open, ready } = await start({}, appOf(tasksBy({})));
    const stateAt = (at: number): string => (at === 150 ? 'new' : at < 150 ? 'done' : 'waiting');
    const writes = Array.from({ length: 300 }, (_, at) =>
      server().publish('tasks', { key: `k${100 + at}`, value: { state: stateAt(at) } }),
    );
    await world.result(Promise.all(writes));
    const tasks = tasksBy({ new: 'open' });
    await world.result(world.servers[0]!.server!.close());
    await deploy(appOf(tasks));
    expect(await world.result(server().count(tasks, OPEN))).toBe(1);
    const list = await ready(query((await open()).room, tasks, OPEN));
    expect(keysOf(list())).toBe('k250');
    expect(JSON.stringify(world.trace.lastLines(world.servers[0]!.machine, 500))).toContain(
      'an entry of the index over state, due',
    );
  });

  it('follows a schema that has changed unnoticed, and fails if that never ends', async () => {
    let state = 'open';
    const tasks = tasksWith({ state: z.string().transform(() => state), due });
    const { world, server, open, ready } = await start({ a: { state: '' } }, appOf(tasks));
    state = 'done';
    expect(await world.result(server().query(tasks, OPEN))).toEqual([]);
    const done = { ...OPEN, where: { state } };
    expect(await world.result(server().query(tasks, done))).toHaveLength(1);
    state = 'late';
    const list = await ready(query((await open()).room, tasks, done));
    await world.until(() => list().error?.message.includes('each time') ?? false);
  });
});

describe('a page whose index or table the server lacks', () => {
  const plain = topic('tasks', { keep: 'latest' }) as Tasks;

  it('is outdated when the last server with the index has gone, and goes on if it returns', async () => {
    const { world, deploy, open, ready } = await start(ROWS, appOf(BARE), 2);
    await deploy(appOf(BARE), 1);
    await deploy(appOf(plain));
    await world.wait(3000);
    const { front, room } = await open();
    const list = await ready(query(room, BARE, OPEN));
    await world.wait(10_000);
    expect([!!list().error, front.getSnapshot().outdated]).toEqual([true, undefined]);
    await deploy(appOf(plain), 1);
    await world.until(() => front.getSnapshot().outdated !== undefined, 120_000);
    await deploy(appOf(BARE));
    await world.until(() => keysOf(list()) === 'd,c');
    expect(front.getSnapshot().outdated).toBeUndefined();
  });

  it('waits while any server with the index runs, also if the last one to start has stopped', async () => {
    const { world, deploy, open, ready } = await start(ROWS, appOf(BARE), 3);
    await deploy(appOf(BARE), 2);
    await world.wait(1000);
    world.servers[2]!.kill();
    await deploy(appOf(plain));
    const { page, room } = await open();
    const list = await ready(query(room, BARE, OPEN));
    await world.wait(15_000);
    expect([list().error, page.errors]).toMatchObject([{ errorName: 'Unavailable' }, []]);
  });

  it("waits for an index over a new field that has a renamed one's name", async () => {
    const versions = { version: 2, migrate: { 2: { rename: { due: 'end' } } } };
    const tasks = tasksWith({ end: due, due }, { ...versions, indexes: {} });
    const newer = tasksWith({ end: due, due }, { ...versions, indexes: { byDue: ['due'] } });
    const { world, open, ready } = await start({}, appOf(tasks));
    await world.wait(3000);
    const list = await ready(query((await open()).room, newer, { index: 'byDue' }));
    expect(list().error).toMatchObject({ errorName: 'Unavailable' });
  });

  it('is outdated without its table', async () => {
    const tasks = topic('tasks', { keep: 'latest' }) as Tasks;
    const notes = table(tasks, 'notes');
    const { world, deploy, open, ready } = await start({}, appOf(tasks, {}, { notes }));
    const { front, room } = await open();
    await ready(room.rows(notes));
    const other = await open();
    const ending = other.room
      .follow(notes)
      [Symbol.asyncIterator]()
      .next()
      .catch((it) => it);
    await deploy(appOf(plain));
    await world.until(() => front.getSnapshot().outdated !== undefined, 120_000);
    expect(await world.result(ending)).toMatchObject({ errorName: 'PageOutdated' });
    expect(other.front.getSnapshot().outdated).toContain('the table tasks/notes');
  });

  it('waits if it is newer than the server', async () => {
    const newer = topic('tasks', { keep: 'latest', indexes: { byDue: ['due'] } }) as Tasks;
    const { world, deploy, open, ready } = await start(ROWS, appOf(BARE), 2);
    const { front, room } = await open();
    const list = await ready(query(room, newer, { index: 'byDue' }));
    await deploy(appOf(newer), 1);
    world.servers[1]!.kill();
    await world.wait(60_000);
    await deploy(appOf(newer));
    await world.until(() => keysOf(list()) === 'b,e,c');
    expect(front.getSnapshot().outdated).toBeUndefined();
  });
});
