/** Tests collections that ask a real room server for their subsets, and collections and views of tables. */
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import {
  and,
  createCollection,
  createLiveQueryCollection,
  eq,
  gt,
  inArray,
  like,
  lte,
  or,
} from '@tanstack/db';
import type { InitialQueryBuilder } from '@tanstack/db';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { defineApp, mutation, table, topic } from '../../packages/rooms/src/entry.ts';
import { Switch } from '../installations/switch.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { quietLogger } from '../support/broker-logs.ts';

const Task = z.object({
  id: z.string(),
  state: z.string(),
  time: z.number(),
  owner: z.string(),
  title: z.string(),
  due: z.number().nullish(),
});
type Task = z.infer<typeof Task>;
const tasks = topic('tasks', {
  keep: 'latest',
  value: Task,
  indexes: {
    byDue: ['state', 'due'],
    byState: ['state', 'time'],
    byTime: ['time'],
    byTitle: ['title'],
  },
});
const owners = table(tasks, 'owners', {
  value: z.object({ id: z.string(), name: z.string() }),
  merge: 'fields',
});
const prices = table(tasks, 'prices', {
  value: z.object({ id: z.string(), price: z.number().transform((cents) => cents / 100) }),
  indexes: { byPrice: ['price'] },
});
const log = table(tasks, 'log', { value: z.string(), events: true });
const note = mutation('note', {
  topic: tasks,
  args: z.string(),
  run: (tx, text) => tx.append(log, text),
});
const app = defineApp({
  topics: { tasks, owners, prices, log },
  authenticate: () => ({ id: 'ann' }),
  rooms: {
    ':name': {
      read: (_, { name }) => name !== 'closed',
      write: { owners: (_, { value }) => value?.name !== 'forbidden' },
      mutations: [note],
    },
  },
});

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker({ app, logger: quietLogger('the rooms') });
});
afterAll(() => broker.stop());

const taskOf = (at: number, id = `t${at}`): Task => ({
  id,
  state: ['open', 'doing', 'done'][at % 3]!,
  time: at >> 2,
  owner: `o${at}`,
  title: `${'aBcD'[at % 4]}${at}`,
  ...(at % 5 > 0 && { due: at % 7 === 0 ? null : at }),
});
const ids = ({ toArray }: { toArray: readonly { id: string }[] }): string[] =>
  toArray.map(({ id }) => id);
const getKey = ({ id }: { id: string }): string => id;

async function pageIn(room: string, count = 0) {
  const server = broker.room(room);
  await Promise.all(
    Array.from({ length: count }, (_, at) => [
      server.publish(tasks, { key: `t${at}`, value: taskOf(at) }),
      server.publish(owners, { key: `o${at}`, value: { id: `o${at}`, name: `owner ${at}` } }),
    ]).flat(),
  );
  const site = await siteOf(broker);
  const link = await Switch.to(site.port);
  const bus = await connect({ rooms: `ws://127.0.0.1:${link.port}/bus`, closeTimeoutMs: 0 });
  const warned = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(async () => {
    await bus.close();
    await link[Symbol.asyncDispose]();
    await site[Symbol.asyncDispose]();
    warned.mockRestore();
  });
  const options = { bus, room, getKey, syncMode: 'on-demand' } as const;
  return {
    ...{ server, link, bus, options, warnings: () => warned.mock.calls.join() },
    task: createCollection(topicCollection<Task>({ ...options, topic: tasks })),
    owner: createCollection(
      topicCollection<{ id: string; name: string }>({ ...options, topic: owners }),
    ),
  };
}

it('joins two tables in the page, and downloads only what it shows', async () => {
  const { task, owner, server, link, warnings } = await pageIn('join', 2000);
  const joined = createLiveQueryCollection((q) =>
    q
      .from({ task })
      .leftJoin({ owner }, (it) => eq(it.task.owner, it.owner.id))
      .where((it) => eq(it.task.state, 'open'))
      .orderBy((it) => it.task.time, 'desc')
      .limit(2)
      .select((it) => ({ name: it.owner.name })),
  );
  const names = (): unknown[] => joined.toArray.map(({ name }) => name);
  await joined.preload();
  expect(names()).toEqual(['owner 1998', 'owner 1992']);
  await server.update(tasks, 't3', { time: 9000 });
  await server.update(owners, 'o1998', { name: 'renamed' });
  await expect.poll(names).toEqual(['owner 3', 'renamed']);
  await server.publish(tasks, { key: 't1998', value: null });
  await expect.poll(names).toEqual(['owner 3', 'owner 1992']);
  await joined.utils.setWindow({ offset: 3, limit: 2 });
  expect(names()).toEqual(['owner 1989', 'owner 1986']);
  expect(link.received.length).toBeLessThan(10_000);
  expect(link.received).toContain('"o1989"');
  expect(link.received).not.toMatch(/"[ot]1500"/);

  await joined.cleanup();
  await expect.poll(() => task.size + owner.size).toBe(0);
  expect(warnings()).toBe('');
});

type Tasks = Awaited<ReturnType<typeof pageIn>>['task'];
const from = (q: InitialQueryBuilder, t: Tasks) => q.from({ t });
type Builder = ReturnType<typeof from>;
const newest = (q: Builder): Builder =>
  q
    .orderBy(({ t }) => t.time, 'desc')
    .orderBy(({ t }) => t.title)
    .limit(5);
const open = (q: Builder): Builder => q.where(({ t }) => eq(t.state, 'open'));
const SOME_KEYS = Array.from({ length: 130 }, (_, at) => `t${2 * at}`);

it.each<[string, 'some' | 'all', (q: Builder) => Builder]>([
  ['a window with ties', 'some', newest],
  ['an offset', 'some', (q) => newest(open(q)).offset(3)],
  [
    'a list with an order',
    'some',
    (q) => newest(q.where(({ t }) => inArray(t.state, ['open', 'done']))),
  ],
  ['many keys', 'some', (q) => q.where(({ t }) => inArray(t.id, SOME_KEYS))],
  [
    'alternatives',
    'some',
    (q) =>
      q.where(({ t }) => or(eq(t.id, 't1'), and(gt(t.time, 3), gt(t.time, 5), lte(t.time, 9)))),
  ],
  ['a filter beside an index', 'some', (q) => newest(q.where(({ t }) => gt(t.owner, 'o7')))],
  ['a filter alone', 'some', (q) => q.where(({ t }) => gt(t.owner, 'o7'))],
  ['a further condition', 'some', (q) => newest(open(q).where(({ t }) => like(t.title, 'a%')))],
  [
    'an optional field',
    'some',
    (q) =>
      open(q)
        .orderBy(({ t }) => t.due, 'desc')
        .limit(5),
  ],
  [
    'texts by code units',
    'some',
    (q) => q.orderBy(({ t }) => t.title, { stringSort: 'lexical' }).limit(5),
  ],
  ['texts by locale', 'all', (q) => q.orderBy(({ t }) => t.title).limit(5)],
  ['no index', 'all', (q) => newest(q.where(({ t }) => like(t.owner, '%1')))],
])(
  'answers as a collection of all rows does, for %s, from %s rows',
  async (room, loaded, build) => {
    const { task, server, link, warnings } = await pageIn(room, 120);
    await using bus = await broker.connectAs({ id: 'bob' });
    const all = createCollection(
      topicCollection<Task>({ bus, room, getKey, topic: tasks, id: 'all' }),
    );
    const answerOf = (of: Tasks) =>
      createLiveQueryCollection((q) => build(from(q, of)).orderBy(({ t }) => t.id));
    const [asked, expected] = [answerOf(task), answerOf(all)];
    await Promise.all([asked.preload(), expected.preload()]);
    expect(ids(asked)).toEqual(ids(expected));
    expect(link.received.includes('"t55"') ? 'all' : 'some').toBe(loaded);
    for (let step = 0; step < 12; step++) {
      const key = step % 2 ? ids(expected).at(step % 4)! : `new${step}`;
      const value = step % 6 === 1 ? null : taskOf(step % 2 ? step * 7 : 114 + step, key);
      await server.publish(tasks, { key, value });
      await expect.poll(() => all.get(key)?.title, { interval: 5 }).toBe(value?.title);
      await expect.poll(() => ids(asked), { interval: 5 }).toEqual(ids(expected));
    }
    expect(warnings().includes('loads all rows of tasks')).toBe(room === 'no index');
  },
);

it('uses an index whose field the schema converts', async () => {
  const { server, options, warnings } = await pageIn('converted');
  for (const price of [1, 300, 900])
    await server.publish(prices, { key: `${price}`, value: { id: `${price}`, price } });
  const row = createCollection(
    topicCollection<{ id: string; price: number }>({ ...options, topic: prices }),
  );
  const cheap = createLiveQueryCollection((q) =>
    q.from({ row }).where((it) => lte(it.row.price, 5)),
  );
  expect(await cheap.toArrayWhenReady()).toHaveLength(2);
  expect([row.size, warnings()]).toEqual([2, '']);
});

it('checks in the page what the schema lets no filter compare', async () => {
  const { task } = await pageIn('mismatch', 9);
  const mixed = createLiveQueryCollection((q) =>
    open(from(q, task)).where(({ t }) => inArray(t.owner, ['o3', 7])),
  );
  await mixed.preload();
  expect(ids(mixed)).toEqual(['t3']);
});

it('warns of a join that looks up very many rows', async () => {
  const { task, owner } = await pageIn('large join', 1100);
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  await createLiveQueryCollection((q) =>
    q.from({ task }).leftJoin({ owner }, (it) => eq(it.task.owner, it.owner.id)),
  ).preload();
  expect(warn.mock.calls.join()).toMatch(/owners.*more than 1000 values/);
});

it('fails a query without the right to read', async () => {
  const { task } = await pageIn('closed');
  await expect(createLiveQueryCollection((q) => open(from(q, task))).preload()).rejects.toThrow(
    'NotAllowed',
  );
});

it.each(['eager', 'on-demand'] as const)(
  'writes to a table, also offline: %s',
  async (syncMode) => {
    const { server, options, link, bus } = await pageIn(syncMode, 2);
    const onRefused = vi.fn<(change: unknown) => void>();
    const owner = createCollection(
      topicCollection<{ id: string; name: string }>({
        ...options,
        topic: owners,
        syncMode,
        onRefused,
      }),
    );
    const shown = createLiveQueryCollection((q) =>
      q.from({ owner }).where((it) => inArray(it.owner.id, ['o0', 'o1', 'o2'])),
    );
    await shown.preload();
    const rename = (name: string): Promise<unknown> =>
      owner.update('o0', (row) => void (row.name = name)).isPersisted.promise;
    await expect(rename('forbidden')).rejects.toMatchObject({ errorName: 'NotAllowed' });
    await expect.poll(() => onRefused.mock.lastCall).toMatchObject([{ key: 'o0' }]);

    link.turnOff();
    const renamed = rename('Ann');
    owner.insert({ id: 'o2', name: 'Eve' });
    owner.delete('o1');
    await expect.poll(() => owner.utils.isUnsent('o1')).toBe(true);
    link.turnOn();
    await Promise.all([renamed, bus.flush()]);
    const rows = [{ name: 'Ann' }, { name: 'Eve' }];
    expect((await server.query(owners)).map(({ value }) => value)).toMatchObject(rows);
    await expect.poll(() => shown.toArray).toMatchObject(rows);
    await expect.poll(() => owner.utils.isUnsent('o1')).toBe(false);
  },
);

it('reduces the events of a table in a view, with the predicted ones', async () => {
  const { server, bus, link } = await pageIn('view');
  await server.publish(log, { value: 'a' });
  const text = view({
    bus,
    room: 'view',
    topic: log,
    initial: '',
    reduce: (all, { value }) => all + value,
  });
  onTestFinished(() => text.close());
  await text.ready;
  expect(text.getSnapshot()).toBe('a');
  link.turnOff();
  await bus.room('view').mutate(note, 'c');
  await expect.poll(() => text.getSnapshot()).toBe('ac');
  await server.publish(log, { value: 'b' });
  link.turnOn();
  await bus.flush();
  await expect.poll(() => text.getSnapshot()).toBe('abc');
  const [first] = await server.query(log);
  await server.publish(log, { key: first!.key!, value: null });
  await expect.poll(() => text.getSnapshot()).toBe('bc');
});
