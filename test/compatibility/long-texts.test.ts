/** The stores and pages of release 0.3.0 know only the first 256 characters of an indexed text. e2e10159 is the first with all. */
import { hostJobs } from '@odradek/simulator/testing';
import { ClientPage, RoomsWorld } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { KEYS, appOf, urlOf } from './long-texts/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const { app, links } = appOf(product);
const index = 'byUrl';

const keysOf = (rows: readonly { key: string | null }[]): string =>
  rows.map(({ key }) => key).join('');

it.each([
  ['2050c415', 'a list', { index }, 'abcdefgh', true],
  ['2050c415', 'one text', { index, where: { url: urlOf('c') } }, 'c', true],
  ['e2e10159', 'a list', { index }, 'abcdefgh', false],
])('reads in order what %s has stored, for %s', async (commit, _, options, keys, isBuiltAgain) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData(`long-texts-${commit}`), folder.path);
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  await using broker = await startBroker({ app, dataDir: folder.path, port: 0, logger });
  const room = broker.room('team');
  const builds = (): string => log.filter((it) => it.includes('indexes are being built')).join();
  await room.publish(links, { key: 'h', value: { url: urlOf('h'), name: 'h' } });
  expect(keysOf(await room.query(links, { index: 'byName' }))).toBe('abcdefgh');
  expect(builds()).toBe('');
  expect(keysOf(await room.query(links, options as never))).toBe(keys);
  expect([builds().includes('url'), builds().includes('name')]).toEqual([isBuiltAgain, false]);
  expect(log.join()).not.toContain('the store of rooms is built again');
});

it('a page of 0.3.0 gets full windows of long texts, and finds one', async () => {
  const world = new RoomsWorld({ seed: 1, app, jobs: hostJobs(), brokers: 1, servers: 1 });
  await world.start();
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, end: string) =>
    world.result(server.publish(links, { key, value: { url: urlOf(end), name: key } }));
  for (const key of KEYS) await put(key, key);
  const files = await storedData<StoredFiles>('query-client-2050c415');
  const url = `data:text/javascript;base64,${files['client.mjs']}`;
  const earlier = (await import(url)) as ClientPage['client'] & typeof product;
  const own = earlier.topic('links', { keep: 'latest', indexes: { byUrl: ['url'] } });
  const page = new ClientPage(world, 'ann');
  page.client = earlier;
  await page.lead();
  const room = page.front().room('team');
  async function shown(options: object, change = async (): Promise<unknown> => 0): Promise<string> {
    const list = earlier.query(room, own, { index, ...options } as never);
    const stop = list.subscribe(() => {});
    await world.until(() => list.getSnapshot().isComplete);
    await change();
    await world.wait(1000);
    const { rows, isComplete } = list.getSnapshot();
    stop();
    return [...keysOf(rows)].sort().join('') + (isComplete ? '' : '?');
  }
  expect(await shown({ limit: 3 })).toBe('abc');
  expect(await shown({ limit: 3, order: 'desc' })).toMatch(/^[a-g]{3}$/);
  expect(await shown({ where: { url: urlOf('d') } }, () => put('h', 'd'))).toBe('dh');
  expect(await shown({ where: { url: 'x y'.repeat(30_000) } })).toBe('');
  expect(page.errors).toEqual([]);
});
