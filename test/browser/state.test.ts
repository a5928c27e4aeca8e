/**
 * Tests the collections and views of `@odradek/state` in a web page that is connected to a server. A collection stores
 * rows in a topic, and a view computes state from a topic's records. The page must show its own changes at once, even
 * while it is offline, and undo any change that the server refuses.
 */
import { Admin, topic, type Topic } from '@odradek/client';
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import type { RefusedChange } from '@odradek/state/tanstack-db';
import { openBus } from '@odradek/web/bus';
import type { OpenBusOptions, TabBus } from '@odradek/web/bus';
import { createCollection } from '@tanstack/db';
import { openDB } from 'idb';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { SnapshotInfo } from '../../packages/state/src/snapshots.ts';
import { workersOf } from '../../packages/web/src/worker/testing.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { schemaOf } from '../support/schema-of.ts';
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

it('a view contains sent events offline, although this browser has no copy of them yet', async () => {
  const visits = topic<string, number>('visits', { keep: 'forever' });
  const options = optionsOf(`state-${crypto.randomUUID()}`);
  const first = await openBus({ ...options, mirror: [] });
  for (let n = 0; n < 1_500; n++) void first.publish(visits, { value: 1 });
  await first.flush();
  await first.close();
  // Nothing listens on this port.
  await using bus = await openBus({ ...options, upstream: 'ws://127.0.0.1:2' });
  const total = view({ bus, topic: visits, initial: 0, reduce: (sum, it) => sum + it.value });
  await total.ready;
  expect(total.getSnapshot()).toBe(1_500);
  await total.close();
});

it('a view lacks sent events that the server has deleted before this browser has copied them', async () => {
  const clicks = topic<string, number>('clicks');
  const options = optionsOf(`state-${crypto.randomUUID()}`);
  const first = await openBus({ ...options, mirror: [] });
  await first.publish(clicks, { value: 1 });
  await first.flush();
  await new Admin(first.server!).deleteRecords([{ topic: clicks.name, partition: 0, offset: 1 }]);
  await first.close();
  await using bus = await openBus(options);
  const total = view({ bus, topic: clicks, initial: 0, reduce: (sum, it) => sum + it.value });
  await total.ready;
  expect(total.getSnapshot()).toBe(0);
  await total.close();
});

describe('after a reload without the server', () => {
  type Row = { id: string; price: number; seen?: boolean };
  const ROWS = 300;

  /** Lets a browser copy a new topic. Returns a function that opens this browser's bus again. */
  async function copied(
    name: string,
    visit: (bus: TabBus) => Promise<void>,
  ): Promise<() => Promise<TabBus>> {
    const options = optionsOf(`state-${crypto.randomUUID()}`);
    await using bus = await openBus(options);
    const texts = topic(name, { value: 'string', keep: 'latest' });
    const text = (key: string): string => `{"id":"${key}","price":1200,"n":9007199254740993}`;
    const keys = Array.from({ length: ROWS }, (_, at) => `r${at}`);
    await Promise.all(keys.map((key) => bus.publish(texts, { key, value: text(key) })));
    await bus.flush();
    await visit(bus);
    // Nothing listens on this port.
    return () => openBus({ ...options, upstream: 'ws://127.0.0.1:2' });
  }

  async function loaded(bus: TabBus, of: Topic<string, Row> | string) {
    const rows = createCollection(topicCollection<Row>({ bus, topic: of, getKey: ({ id }) => id }));
    onTestFinished(() => rows.cleanup());
    await rows.preload();
    return rows;
  }

  async function untilSnapshot(bus: TabBus, of: Topic<string, Row> | string): Promise<void> {
    const rows = await loaded(bus, of);
    await expect.poll(() => rows.size).toBe(ROWS);
    const db = await openDB(`odradek.state/${bus.name}`);
    const position = async () => ((await db.getAll('info')) as SnapshotInfo[])[0]?.position;
    await expect.poll(position).toMatchObject({ partitions: [{ offset: ROWS }] });
    db.close();
    await rows.cleanup();
  }

  it('a view is ready only when it has read the stored records', async () => {
    const countOf = (bus: TabBus, of: Topic<string, unknown> | string) =>
      view({ bus, topic: of, initial: 0, reduce: (count) => count + 1 });
    const reopen = await copied('counted', async (bus) => {
      const online = countOf(bus, 'counted');
      await expect.poll(online.getSnapshot).toBe(ROWS);
      await online.close();
    });
    await using bus = await reopen();
    await expect.poll(() => bus.getSnapshot().mirror?.state).toBe('away');
    const [offline, absent] = [countOf(bus, 'counted'), countOf(bus, 'never-copied')];
    await Promise.all([offline.ready, absent.ready]);
    expect([offline.getSnapshot(), absent.getSnapshot()]).toEqual([ROWS, 0]);
    await Promise.all([offline.close(), absent.close()]);
  });

  it('the rows of a snapshot follow a new schema', async () => {
    const withSchema = (divisor: number) =>
      topic('reschemed', {
        value: schemaOf<Row>(({ id, price }) => ({ id, price: price / divisor })),
      });
    const reopen = await copied('reschemed', (bus) => untilSnapshot(bus, withSchema(1)));
    await using bus = await reopen();
    const prices = (await loaded(bus, withSchema(100))).toArray.map(({ price }) => price);
    expect(prices).toEqual(Array.from({ length: ROWS }, () => 12));
  });

  it('an edit of a row from a snapshot keeps what the row does not show', async () => {
    const reopen = await copied('exact', (bus) => untilSnapshot(bus, 'exact'));
    await using bus = await reopen();
    const rows = await loaded(bus, 'exact');
    const publish = vi.spyOn(bus, 'publish');
    await rows.update('r7', (draft) => void (draft.seen = true)).isPersisted.promise;
    const [to, { value }] = publish.mock.calls[0]!;
    const bytes = await (to as Topic).value.encode(value);
    expect(new TextDecoder().decode(bytes)).toBe(
      '{"id":"r7","price":1200,"n":9007199254740993,"seen":true}',
    );
  });
});
