/**
 * Tests that a bus mirrors what any of its tabs wants, whichever tab runs the broker. Each call of `openBus` stands for a
 * tab.
 */
import { Bus, Cluster } from '@odradek/client';
import { openBus, topic } from '@odradek/web/bus';
import type { OpenBusOptions, TabBus } from '@odradek/web/bus';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { tabNames } from '../../packages/web/src/tabs/control.ts';
import { workersOf } from '../../packages/web/src/worker/testing.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { pageEnvironment } from './page-environment.ts';

let server: ControlledBroker;
let there: Bus;
let worker: () => Worker;
let name: string;
const tabs: TabBus[] = [];
beforeAll(async () => {
  server = await pageEnvironment.brokers.start();
  worker = await workersOf('tab.worker.ts');
  const bootstrap = [pageEnvironment.endpointOf(server)];
  there = new Bus(new Cluster(pageEnvironment.host(), { bootstrap }), { mayCreateTopics: true });
  for (const each of ['notes', 'tags', 'files']) await there.send(each, { value: `of ${each}` });
});
beforeEach(() => void (name = `bus-${crypto.randomUUID()}`));
afterEach(() => Promise.all(tabs.splice(0).map((tab) => tab.close())));
afterAll(async () => {
  await there.close();
  await pageEnvironment.brokers.dispose(server);
});

async function openTab(options: Partial<OpenBusOptions> = {}): Promise<TabBus> {
  const { host, port } = pageEnvironment.endpointOf(server);
  const tab = await openBus({ name, upstream: `ws://${host}:${port}`, worker, ...options });
  tabs.push(tab);
  return tab;
}

async function read(bus: TabBus, from: string, count = 1): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of bus.consume(from, { from: 'earliest' }))
    if (values.push(value) === count) break;
  return values;
}

const mirrored = (bus: TabBus) =>
  expect.poll(() => bus.getSnapshot().mirror?.topics.map((it) => it.topic));

it('copies what any tab wants, also under the next leader, until that tab is closed', async () => {
  const leading = await openTab({ mirror: ['notes'] });
  const next = await openTab();
  // Workers get the lock in the order in which they have asked for it.
  const pending = async () => (await navigator.locks.query()).pending!.map((it) => it.name);
  await expect.poll(pending).toContain(tabNames(name).leaderLock);
  const wanting = await openTab({ mirror: ['tags'] });
  expect(await read(wanting, 'tags')).toEqual(['of tags']);
  await mirrored(next).toEqual(['notes', 'tags']);

  await leading.close();
  await expect.poll(() => [next, wanting].some((it) => it.getSnapshot().isLeader)).toBe(true);
  await there.send('tags', { value: 'more' });
  expect(await read(wanting, 'tags', 2)).toEqual(['of tags', 'more']);
  await mirrored(next).toEqual(['tags']);
  await wanting.close();
  // A leader that has never had a wish has no mirror at all.
  await expect.poll(() => next.getSnapshot().isLeader).toBe(true);
  await expect.poll(() => next.getSnapshot().mirror?.topics ?? []).toEqual([]);
});

it('adds topics at run time, and keeps a topic until its last holder releases it', async () => {
  const [leading, tab] = [await openTab(), await openTab()];
  expect(leading.getSnapshot().mirror).toBeUndefined();
  const [first, second] = [tab.mirror(['files', 'notes']), tab.mirror(['files'])];
  expect(tab.cluster.isMirrored!('files')).toBe(true);
  expect(await read(tab, 'files')).toEqual(['of files']);
  await mirrored(tab).toEqual(['files', 'notes']);
  first();
  first();
  await mirrored(tab).toEqual(['files']);
  second();
  await mirrored(tab).toEqual([]);
  await expect.poll(() => tab.cluster.isMirrored!('files')).toBe(false);
  // The copy stays, and changes still go to the server.
  expect(await read(leading, 'files')).toEqual(['of files']);
  expect([tab.isMirrored('files'), leading.isMirrored('files')]).toEqual([true, false]);
});

it('gives a tab the older records that the window of another tab has left out', async () => {
  await there.send('news', { value: 'old', timestampMs: Date.now() - 24 * 3_600_000 });
  await there.send('news', { value: 'new' });
  const recent = await openTab({ mirror: { topics: ['news'], windowMs: 3_600_000 } });
  expect(await read(recent, 'news')).toEqual(['new']);
  const all = await openTab({ mirror: ['news'] });
  await expect.poll(() => read(all, 'news')).toEqual(['old']);
});

it('creates no local topic for a name that this tab or another one wants', async () => {
  const [plain, wanting] = [await openTab({ upstream: undefined! }), await openTab()];
  const ask = async (tab: TabBus, topics: string[]) =>
    (await tab.cluster.metadata({ topics, mayCreate: true })).topics.map((it) => it.errorCode);
  const LEADER_NOT_AVAILABLE = 5;
  wanting.mirror(['absent.*']);
  expect(await ask(wanting, ['absent.a'])).toEqual([LEADER_NOT_AVAILABLE]);
  // A topic with settings is created by the client, not by the broker.
  const signal = AbortSignal.abort();
  plain.consume(topic('absent.b', { keep: 'latest' }), { signal });
  expect((await ask(plain, ['absent.b', 'local']))[0]).toBe(LEADER_NOT_AVAILABLE);
  await plain.send('local', { value: 1 });
  const names = (await plain.admin.listTopics()).map((it) => it.name!);
  expect(names.filter((it) => !it.startsWith('odradek.'))).toEqual(['local']);
});

it('takes the broker from a tab that has no server, but only when a topic is wanted', async () => {
  const plain = await openTab({ upstream: undefined! });
  await plain.send('local', { value: 1 });
  const online = await openTab();
  await online.send('local', { value: 2 });
  await expect.poll(() => plain.getSnapshot().isLeader).toBe(true);
  online.mirror(['notes']);
  expect(await read(online, 'notes')).toEqual(['of notes']);
  await plain.send('local', { value: 3 });
  expect(await read(plain, 'local', 3)).toEqual([1, 2, 3]);
  await expect.poll(() => tabs.map((it) => it.getSnapshot().isLeader)).toEqual([false, true]);
});

it('keeps all copies up to date while a tab is open that does not publish its wishes', async () => {
  const first = await openTab({ mirror: ['notes'] });
  await read(first, 'notes');
  await first.close();
  // Like a tab of an earlier version, this worker holds a tab's lock and no lock with wishes.
  const lock = JSON.stringify(tabNames(name).presence('earlier'));
  const code = `navigator.locks.request(${lock}, () => new Promise(() => postMessage('held')))`;
  const earlier = new Worker(URL.createObjectURL(new Blob([code], { type: 'text/javascript' })));
  await new Promise((resolve) => earlier.addEventListener('message', resolve));
  const tab = await openTab({ mirror: ['files'] });
  await mirrored(tab).toEqual(['files', 'notes']);
  earlier.terminate();
  await mirrored(tab).toEqual(['files']);
});
