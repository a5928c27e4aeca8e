/**
 * Tests the integration with TanStack DB, a database for web pages. With this integration, TanStack DB's collections
 * store their rows in a broker's topics.
 */
import { createCollection, createLiveQueryCollection, eq } from '@tanstack/db';
import { connect, topic, type Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { view } from '@odradek/state';
import { topicCollection } from '@odradek/state/tanstack-db';
import type { RefusedChange } from '@odradek/state/tanstack-db';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';

interface Note {
  readonly id: string;
  readonly text: string;
  readonly order: number;
}

let broker: InProcessBroker;
let bus: Bus;
let other: Bus;
const open = (): Promise<Bus> =>
  connect({
    host: createClientHost(),
    brokers: [broker.addresses.kafka!],
    producer: { mayCreateTopics: true },
  });
beforeAll(async () => {
  broker = await startInProcess();
  [bus, other] = await Promise.all([open(), open()]);
});
afterAll(async () => {
  await Promise.all([bus.close(), other.close()]);
  await broker.dispose();
});

const getKey = ({ id }: Note): string => id;
const collectionOf = (of: Bus, topic: string, syncMode: 'eager' | 'on-demand' = 'eager') =>
  createCollection(topicCollection<Note>({ bus: of, topic, getKey, syncMode }));

describe('a collection over a topic', () => {
  it('is ready without rows if the topic is new', async () => {
    expect(await collectionOf(bus, 'empty').toArrayWhenReady()).toEqual([]);
  });

  it('creates a missing topic for its first change', async () => {
    await using plain = await connect({
      host: createClientHost(),
      brokers: [broker.addresses.kafka!],
    });
    const inserted = collectionOf(plain, 'first').insert({ id: 'a', text: 'one', order: 1 });
    await inserted.isPersisted.promise;
    const config = await bus.admin.describeConfig({ topic: 'first' }, ['cleanup.policy']);
    expect(config).toMatchObject([{ value: 'compact' }]);
  });

  it('shows changes at once, and to other clients', async () => {
    const [mine, yours] = [collectionOf(bus, 'notes'), collectionOf(other, 'notes')];
    await Promise.all([mine.preload(), yours.preload()]);
    const inserted = mine.insert({ id: 'a', text: 'one', order: 1 });
    expect(mine.get('a')).toMatchObject({ text: 'one' });
    await inserted.isPersisted.promise;
    expect(mine.get('a')).toMatchObject({ text: 'one' });
    await expect.poll(() => yours.get('a')).toMatchObject({ text: 'one' });
    yours.update('a', (draft) => Object.assign(draft, { text: 'two' }));
    await expect.poll(() => mine.get('a')).toMatchObject({ text: 'two', order: 1 });
    mine.delete('a');
    expect(mine.has('a')).toBe(false);
    await expect.poll(() => yours.has('a')).toBe(false);
  });

  it('reads and writes topics whose records are not the rows themselves', async () => {
    const texts = topic<string, string>('texts');
    await bus.send(texts, { key: 'a', value: 'one' });
    await bus.send('texts', { key: 'broken', value: 7 });
    const invalid: string[] = [];
    const notes = createCollection(
      topicCollection({
        bus,
        topic: texts,
        getKey: ({ id }: { readonly id: string; readonly text: string }) => id,
        toRow: ({ key, value }) => ({ id: key!, text: value.toUpperCase() }),
        toMessage: ({ text }) => ({ value: text, headers: { by: 'ada' } }),
        onInvalid: ({ message }) => invalid.push(message),
      }),
    );
    expect((await notes.toArrayWhenReady()).map(({ text }) => text)).toEqual(['ONE']);
    expect(invalid).toEqual(['value.toUpperCase is not a function']);
    await notes.update('a', (draft) => Object.assign(draft, { text: 'two' })).isPersisted.promise;
    await notes.delete('a').isPersisted.promise;
    const values: unknown[] = [];
    for await (const { value, headers } of bus.consume('texts', { from: 'earliest' }))
      if (values.push([value, headers.length]) === 4) break;
    expect(values).toEqual([
      ['one', 0],
      [7, 0],
      ['two', 1],
      [null, 1],
    ]);
  });

  it('takes back a change that no broker can store, and tells the reason', async () => {
    const refused: RefusedChange<string, Note>[] = [];
    const notes = createCollection(
      topicCollection<Note>({
        bus,
        topic: 'large',
        getKey,
        onRefused: (change) => refused.push(change),
      }),
    );
    const inserted = notes.insert({ id: 'a', text: 'x'.repeat(2_000_000), order: 1 });
    await expect(inserted.isPersisted.promise).rejects.toThrow('MESSAGE_TOO_LARGE');
    expect(notes.has('a')).toBe(false);
    expect(refused).toMatchObject([{ key: 'a', errorName: 'MESSAGE_TOO_LARGE' }]);
  });

  it('accepts changes before the bus is open, and takes them back if it cannot be opened', async () => {
    const early = createCollection(
      topicCollection<Note>({ bus: Promise.resolve(bus), topic: 'early', getKey }),
    );
    const inserted = early.insert({ id: 'a', text: 'one', order: 1 });
    expect(early.get('a')).toMatchObject({ text: 'one', $hasPendingWrites: true });
    await inserted.isPersisted.promise;
    await expect.poll(() => early.get('a')).toMatchObject({ $hasPendingWrites: false });
    const failing = createCollection(
      topicCollection<Note>({
        bus: Promise.reject(new Error('no broker')),
        topic: 'never',
        getKey,
      }),
    );
    const lost = failing.insert({ id: 'a', text: 'one', order: 1 });
    await expect(lost.isPersisted.promise).rejects.toThrow('no broker');
    expect(failing.has('a')).toBe(false);
    expect(failing.status).toBe('error');
  });

  it('shares one consumer with views of the same topic, also if they begin later', async () => {
    const consumers: unknown[] = [];
    await using counted = await open();
    const create = counted.newConsumer.bind(counted);
    counted.newConsumer = (options) => {
      const consumer = create(options);
      consumers.push(consumer);
      return consumer;
    };
    const events = topic<string, Note>('shared', { keep: 'latest' });
    const notes = collectionOf(counted, 'shared');
    await notes.preload();
    for (const id of ['a', 'b', 'a'])
      await other.send(events, { key: id, value: { id, text: id, order: 1 } });
    await expect.poll(() => notes.size).toBe(2);
    const before = consumers.length;
    const keys = view({
      bus: counted,
      topic: events,
      initial: '',
      reduce: (text, { key }) => text + key,
    });
    await keys.ready;
    expect(keys.getSnapshot()).toBe('aba');
    expect(consumers.length).toBe(before + 1);
    await other.send(events, { key: 'c', value: { id: 'c', text: 'c', order: 1 } });
    await expect.poll(() => keys.getSnapshot()).toBe('abac');
    await expect.poll(() => notes.size).toBe(3);
    await notes.cleanup();
    await other.send(events, { key: 'd', value: { id: 'd', text: 'd', order: 1 } });
    await expect.poll(() => keys.getSnapshot()).toBe('abacd');
    expect(consumers.length).toBe(before + 1);
    await keys.close();
  });

  it('loads only the rows that a query needs, and follows their changes', async () => {
    for (let order = 0; order < 300; order++)
      void bus.send('many', { key: `${order}`, value: { id: `${order}`, text: 'x', order } });
    await bus.producer.flush();
    const notes = collectionOf(bus, 'many', 'on-demand');
    const last = createLiveQueryCollection({
      startSync: true,
      query: (q) =>
        q
          .from({ note: notes })
          .where(({ note }) => eq(note.text, 'x'))
          .orderBy(({ note }) => note.order, 'desc')
          .limit(3),
    });
    await last.preload();
    const orders = (): readonly number[] => last.toArray.map(({ order }) => order);
    expect(orders()).toEqual([299, 298, 297]);
    expect(notes.size).toBeLessThan(20);
    await other.send('many', { key: 'new', value: { id: 'new', text: 'x', order: 1000 } });
    await expect.poll(orders).toEqual([1000, 299, 298]);
    await other.send('many', { key: 'new', value: null });
    await expect.poll(orders).toEqual([299, 298, 297]);
  });
});
