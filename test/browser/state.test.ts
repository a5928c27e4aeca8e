/**
 * Tests the collections and views of `@odradek/state` in a web page that is connected to a server. A collection stores
 * rows in a topic, and a view computes state from a topic's records. The page must show its own changes at once, even
 * while it is offline, and undo any change that the server refuses.
 */
import { topic } from '@odradek/client';
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import type { RefusedChange } from '@odradek/state/tanstack-db';
import { openBus } from '@odradek/web/bus';
import type { OpenBusOptions, TabBus } from '@odradek/web/bus';
import { createCollection } from '@tanstack/db';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { workersOf } from '../../packages/web/src/worker/testing.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { pageEnvironment } from './page-environment.ts';

interface Note {
  readonly id: string;
  readonly text: string;
}

const getKey = ({ id }: Note): string => id;
const notes = topic<string, Note>('notes', { keep: 'latest' });
let server: ControlledBroker;
let worker: () => Worker;
beforeAll(async () => {
  // The server accepts less than the broker in the browser.
  server = await pageEnvironment.brokers.start({ config: { 'message.max.bytes': '100000' } });
  worker = await workersOf('tab.worker.ts');
});
afterAll(() => pageEnvironment.brokers.dispose(server));

const optionsOf = (name: string): OpenBusOptions => {
  const { host, port } = pageEnvironment.endpointOf(server);
  return { name, upstream: `ws://${host}:${port}`, worker, mirror: ['*'] };
};
/** A browser of its own: it shares no storage with the others. */
const openBrowser = (): Promise<TabBus> => openBus(optionsOf(`state-${crypto.randomUUID()}`));
const collectionOf = (bus: TabBus, onRefused?: (change: RefusedChange<string, Note>) => void) =>
  createCollection(topicCollection({ bus, topic: notes, getKey, ...(onRefused && { onRefused }) }));

describe('a collection', () => {
  it('is ready without rows if the server does not have the topic', async () => {
    await using bus = await openBrowser();
    const empty = createCollection(topicCollection<Note>({ bus, topic: 'nothing', getKey }));
    expect(await empty.toArrayWhenReady()).toEqual([]);
  });

  it('shares changes with other browsers, and shows those that were made offline after a reload', async () => {
    const options = optionsOf(`state-${crypto.randomUUID()}`);
    let mine = await openBus(options);
    await using yours = await openBrowser();
    let here = collectionOf(mine);
    const there = collectionOf(yours);
    await Promise.all([here.preload(), there.preload()]);
    await here.insert({ id: 'a', text: 'online' }).isPersisted.promise;
    expect(here.get('a')).toMatchObject({ text: 'online' });
    await expect.poll(() => there.get('a')).toMatchObject({ text: 'online' });
    await expect.poll(() => here.get('a')).toMatchObject({ $hasPendingWrites: false });

    await pageEnvironment.brokers.kill(server);
    await here.insert({ id: 'b', text: 'offline' }).isPersisted.promise;
    here.update('a', (draft) => Object.assign(draft, { text: 'changed' }));
    expect(here.get('a')).toMatchObject({ text: 'changed' });
    await expect.poll(() => here.utils.isUnsent('a')).toBe(true);
    expect(here.get('a')).toMatchObject({ $hasPendingWrites: true });
    await here.cleanup();
    await mine.close();

    mine = await openBus(options);
    here = collectionOf(mine);
    const rows = await here.toArrayWhenReady();
    expect(rows.map(({ id, text }) => [id, text]).toSorted()).toEqual([
      ['a', 'changed'],
      ['b', 'offline'],
    ]);
    expect(there.has('b')).toBe(false);
    await pageEnvironment.brokers.restart(server);
    await expect.poll(() => there.get('b')).toMatchObject({ text: 'offline' });
    await expect.poll(() => there.get('a')).toMatchObject({ text: 'changed' });
    await expect.poll(() => here.utils.isUnsent('b')).toBe(false);
    expect(here.get('b')).toMatchObject({ text: 'offline' });
    await mine.close();
  });

  it('takes back a change that the server refuses, and tells the reason until it is discarded', async () => {
    const options = optionsOf(`state-${crypto.randomUUID()}`);
    let bus = await openBus(options);
    let refused: RefusedChange<string, Note>[] = [];
    const here = collectionOf(bus, (change) => refused.push(change));
    await here.preload();
    await here.insert({ id: 'large', text: 'small' }).isPersisted.promise;
    await expect.poll(() => here.utils.isUnsent('large')).toBe(false);
    here.update('large', (draft) => Object.assign(draft, { text: 'x'.repeat(200_000) }));
    await expect
      .poll(() => refused)
      .toMatchObject([{ key: 'large', errorName: 'MESSAGE_TOO_LARGE' }]);
    expect(here.get('large')).toMatchObject({ text: 'small' });
    await here.cleanup();
    await bus.close();

    refused = [];
    bus = await openBus(options);
    const next = collectionOf(bus, (change) => refused.push(change));
    await next.preload();
    await expect.poll(() => refused).toMatchObject([{ key: 'large' }]);
    await refused[0]!.discard();
    expect(await bus.outbox!.refused()).toEqual([]);
    expect(next.get('large')).toMatchObject({ text: 'small' });
    await next.cleanup();
    await bus.close();
  });
});

it('a view contains events that were published offline, and starts from its last state', async () => {
  const sales = topic<string, number>('sales', { keep: 'forever' });
  const options = optionsOf(`state-${crypto.randomUUID()}`);
  const sum = (bus: TabBus) =>
    view({ bus, topic: sales, initial: 0, reduce: (total, { value }) => total + value });
  let bus = await openBus(options);
  let total = sum(bus);
  for (let n = 0; n < 1_500; n++) void bus.publish(sales, { value: 1 });
  await bus.flush();
  await expect.poll(() => total.getSnapshot()).toBe(1_500);
  await pageEnvironment.brokers.kill(server);
  await bus.publish(sales, { value: 100 });
  await expect.poll(() => total.getSnapshot()).toBe(1_600);
  await total.close();
  await bus.close();
  bus = await openBus(options);
  total = sum(bus);
  await total.ready;
  expect(total.getSnapshot()).toBe(1_600);
  await pageEnvironment.brokers.restart(server);
  await bus.close();
});
