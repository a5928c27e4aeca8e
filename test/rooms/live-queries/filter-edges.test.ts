/** Tests filters, lists and starts where they meet versions, views and limits. */
import { defineApp, mutation, query, topic, type App } from '@odradek/rooms/strict';
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld, WirePage } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { eachKeyIn, indexKeyOf } from '../../../packages/rooms/src/queries/index-key.ts';
import { nameOf } from '../../../packages/rooms/src/queries/virtual-topic.ts';

const indexes = {
  byN: ['n'],
  byLabel: ['labels[]', 'n'],
  byState: ['state', 'price', 'n'],
} as const;
const Issue = z
  .object({
    n: z.number(),
    state: z.string(),
    labels: z.array(z.string()),
    price: z.number(),
    note: z.string(),
  })
  .partial();
const keysOf = (rows: readonly { key: unknown }[]): string => rows.map(({ key }) => key).join('');
const labelsOf = (length: number): string[] => Array.from({ length }, (_, at) => `l${at}`);

function releaseOf(version: number) {
  const issues = topic('issues', {
    keep: 'latest',
    partitions: 1,
    value: Issue,
    indexes,
    ...(version > 1 && { version, migrate: { 2: { add: { note: '' } } } }),
  });
  const ask = mutation('ask', {
    topic: issues,
    args: 'json',
    async run(tx, isCount) {
      const options = { filter: { state: 'open' } } as never;
      return isCount ? tx.count(options) : (await tx.query(options)).size;
    },
  });
  const app: App = defineApp({
    topics: { issues },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      team: {
        read: () => true,
        write: { issues: () => true },
        mutations: [ask],
        view: { issues: () => ({ except: ['price'] }) },
      },
    },
  });
  return { app, issues, ask };
}

const { app, issues, ask } = releaseOf(1);

async function start(later?: App) {
  const world = new RoomsWorld({
    seed: 1,
    app,
    jobs: hostJobs(),
    brokers: 1,
    servers: later ? 2 : 1,
  });
  if (later) world.servers[1]!.app = later;
  await world.start();
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, value: object) => world.result(server.publish(issues, { key, value }));
  const page = new ClientPage(world, 'ann');
  await page.lead();
  return { world, server, put, room: page.front().room('team') };
}

it.each([true, false])(
  'lets no mutation filter out a row that is too new for its server (count: %s)',
  async (isCount) => {
    const later = releaseOf(2);
    const { world, server } = await start(later.app);
    const newer = world.servers[1]!.server!.room('team');
    await world.result(newer.publish(later.issues, { key: 'a', value: { state: 'open' } }));
    await world.wait(1000);
    const outcome = server.mutate(ask, isCount, { user: { id: 'ann' } }).then(
      ({ value }) => `${value} rows`,
      (error: unknown) => String(error),
    );
    expect(await world.result(outcome)).toContain('has version 1 on this server');
  },
);

it('gives equal arguments the same store, if another query differs only in front of the start', async () => {
  const { room } = await start();
  const from = (gte: number) =>
    query(room, issues, {
      index: 'byN',
      where: { n: { gte } },
      start: { key: 'a', value: { n: 5 } },
    });
  const first = from(1);
  expect(from(2)).not.toBe(first);
  expect(from(1) === first).toBe(true);
});

it('refuses a prefix with a missing field, whose live rows would tell which of them hide one', async () => {
  const { world } = await start();
  const wire = await WirePage.open(world, 'ann');
  const name = nameOf('issues', {
    table: '',
    fields: indexes.byState,
    indexing: 'stored',
    prefixes: ['3open /'],
    ranges: [['', '~']],
    isDescending: false,
    limit: 10,
  });
  wire.send({ type: 'join', room: 'team' });
  wire.request({ type: 'follow', room: 'team', topic: name, changes: true, views: true });
  await world.wait(1000);
  expect([...wire.all('failed'), ...wire.all('dropped')]).toMatchObject([
    { errorName: 'InvalidRequest' },
  ]);
});

it('finds a row by each of 1,000 items, and refuses a write with more', async () => {
  const { world, server, put } = await start();
  await put('a', { n: 1, labels: labelsOf(1000) });
  const rows = server.query(issues, { index: 'byLabel', where: { labels: 'l999' } });
  expect(keysOf(await world.result(rows))).toBe('a');
  await expect(put('b', { n: 1, labels: labelsOf(1001) })).rejects.toThrow('has 1001 items');
});

it('makes an index key for each item of a row that has come past that check', () => {
  const values = { labels: labelsOf(2000), text: 'x' };
  expect(eachKeyIn(indexKeyOf(['labels[]', 'text'], 'k', values))).toHaveLength(2000);
});
