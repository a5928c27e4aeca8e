/** Tests that collections and views neither change nor hide data without saying so. */
import { createCollection } from '@tanstack/db';
import { connect, topic, type Bus, type Topic } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { view } from '@odradek/state';
import { topicCollection, type TopicCollectionOptions } from '@odradek/state/tanstack-db';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { schemaOf } from '../support/schema-of.ts';

type Row = { id: string } & Record<string, unknown>;

let broker: InProcessBroker;
let bus: Bus;
const open = (host = createClientHost()): Promise<Bus> =>
  connect({ host, brokers: [broker.addresses.kafka!], producer: { mayCreateTopics: true } });
beforeAll(async () => {
  broker = await startInProcess({ config: { 'log.cleaner.backoff.ms': '50' } });
  bus = await open();
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await bus.close();
  await broker.dispose();
});

const asText = (name: string) => topic(name, { value: 'string', keep: 'latest' });
const put = (name: string, key: string, value: string | null) =>
  bus.send(asText(name), { key, value });

async function textAt(name: string, offset: number): Promise<string | null> {
  for await (const message of bus.consume(asText(name), { from: 'earliest' }))
    if (message.offset === offset) return message.value;
  throw new Error('the bus was closed');
}

async function rowsOf(
  of: Topic<string, Row> | string,
  more: Partial<TopicCollectionOptions<Row, string>> = {},
) {
  const rows = createCollection(
    topicCollection<Row>({ bus, topic: of, getKey: ({ id }) => id, ...more }),
  );
  onTestFinished(() => rows.cleanup());
  await rows.preload();
  return rows;
}
type Rows = Awaited<ReturnType<typeof rowsOf>>;
const edit = (rows: Rows, fields: object): Promise<unknown> =>
  rows.update('a', (draft) => void Object.assign(draft, fields)).isPersisted.promise;

describe('an edit of one field', () => {
  it('keeps fields with a dollar sign, and the digits of large numbers', async () => {
    const rest = '"$type":"note","$key":"theirs","order":9007199254740993,"x":1.0';
    await put('exact', 'a', `{"id":"a","done":false,${rest}}`);
    const rows = await rowsOf('exact');
    await Promise.all([edit(rows, { done: true }), edit(rows, { more: 1 })]);
    expect(await textAt('exact', 2)).toBe(`{"id":"a","done":true,${rest},"more":1}`);
    await rows.insert({ id: 'b', $type: 'note' }).isPersisted.promise;
    expect(await textAt('exact', 3)).toBe('{"id":"b","$type":"note"}');
  });

  it('keeps the fields that the schema does not know, and those that it converts', async () => {
    await put('prices', 'a', '{"id":"a","seen":false,"price":1200,"due":"monday"}');
    const value = schemaOf<Row>(({ id, seen, price }) => ({
      id,
      seen,
      price: Number(price) / 100,
    }));
    const refused: string[] = [];
    const rows = await rowsOf(topic('prices', { value }), {
      onRefused: ({ reason }) => refused.push(reason),
    });
    await edit(rows, { seen: true });
    expect(await textAt('prices', 1)).toBe('{"id":"a","seen":true,"price":1200,"due":"monday"}');
    expect(rows.get('a')).toMatchObject({ seen: true, price: 12 });

    await expect(edit(rows, { price: 13 })).rejects.toThrow('would come back changed');
    await expect(rows.insert({ id: 'b', price: 13 }).isPersisted.promise).rejects.toThrow(
      'come back changed',
    );
    expect(refused).toHaveLength(2);
    expect(rows.toArray).toMatchObject([{ price: 12 }]);
  });

  it('keeps the fields that `toRow` leaves out, and writes all that `toMessage` says', async () => {
    await put('mapped', 'a', '{"cents":1200,"by":"bob","due":"monday"}');
    const rows = await rowsOf('mapped', {
      toRow: ({ key, value }) => ({ id: key!, euros: Number(value['cents']) / 100 }),
      toMessage: ({ euros }) => ({ value: { cents: Number(euros) * 100, by: 'ada' } as never }),
    });
    await edit(rows, { euros: 13 });
    expect(await textAt('mapped', 1)).toBe('{"cents":1300,"by":"ada","due":"monday"}');
  });

  it('stays behind an earlier edit that the schema takes longer for', async () => {
    const value = schemaOf<Row>(async (row) => {
      if (row['text'] === 'slow') await new Promise((resolve) => setTimeout(resolve, 20));
      return { ...row, text: String(row['text']).trim() };
    });
    await put('ordered', 'a', '{"id":"a","text":""}');
    const rows = await rowsOf(topic('ordered', { value }));
    await Promise.all([edit(rows, { text: 'slow' }), edit(rows, { text: ' fast' })]);
    await expect
      .poll(() => rows.get('a'))
      .toMatchObject({ text: 'fast', $hasPendingWrites: false });
    expect(await textAt('ordered', 1)).toContain('slow');
  });
});

describe('a function of the application that throws', () => {
  it('costs a collection only the row, and the error is reported', async () => {
    for (const [key, text] of Object.entries({ a: '{"id":"A"}', b: '{}', c: '{"id":"C"}' }))
      await put('throwing', key, text);
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    const onInvalid = vi.fn<(error: Error) => void>(() => {
      throw new Error('of onInvalid');
    });
    const rows = await rowsOf('throwing', { getKey: ({ id }) => id.toLowerCase(), onInvalid });
    expect([...rows.keys()]).toEqual(['a', 'c']);
    expect(onInvalid).toHaveBeenCalledExactlyOnceWith(expect.any(TypeError));
    expect(logged).toHaveBeenCalledExactlyOnceWith(
      expect.stringContaining('onInvalid'),
      new Error('of onInvalid'),
    );

    // A new reader would not see these rows after a compaction.
    await put('throwing', 'a', '{}');
    await put('throwing', 'c', 'no JSON');
    await expect.poll(() => rows.size).toBe(0);
  });

  it('stops neither a view nor its other listeners', async () => {
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    const numbers = topic<string, number>('numbers');
    const reduce = (total: number, { value }: { value: number }): number => {
      if (value < 0) throw new Error('negative');
      return total + value;
    };
    const sum = view({ bus, topic: numbers, initial: 0, reduce });
    onTestFinished(() => sum.close());
    const seen: number[] = [];
    sum.subscribe(() => {
      throw new Error('of a listener');
    });
    sum.subscribe(() => seen.push(sum.getSnapshot()));
    for (const value of [1, -1, 2]) await bus.send(numbers, { value });
    await expect.poll(() => seen.at(-1)).toBe(3);
    const messages = logged.mock.calls.map(([, error]) => (error as Error).message);
    expect(new Set(messages)).toEqual(new Set(['negative', 'of a listener']));
  });
});

it('a topic that the broker refuses is an error, and not loading for ever', async () => {
  await expect(rowsOf('no such name')).rejects.toThrow('INVALID_TOPIC_EXCEPTION');
  const count = view({ bus, topic: 'no such name', initial: 0, reduce: (it) => it + 1 });
  onTestFinished(() => count.close());
  await expect(count.ready).rejects.toThrow('INVALID_TOPIC_EXCEPTION');
});

it('a topic that the broker refuses to create is an error', async () => {
  const huge = topic<string, Row>('huge', { partitions: 2_000_000_000 });
  await expect(rowsOf(huge)).rejects.toThrow(/INVALID_PARTITIONS|POLICY_VIOLATION/);
});

it('a bus that closes before the topic is read is an error', async () => {
  const closing = await open();
  const count = view({ bus: closing, topic: 'late', initial: 0, reduce: (it) => it + 1 });
  onTestFinished(() => count.close());
  await closing.close();
  await expect(count.ready).rejects.toThrow('closed');
  await expect(rowsOf('late', { bus: closing })).rejects.toThrow('the bus is closed');
});

it('a collection that slept for longer than tombstones are kept loses the deleted rows', async () => {
  const configs = {
    'cleanup.policy': 'compact',
    'delete.retention.ms': '1',
    'segment.ms': '1',
    'min.cleanable.dirty.ratio': '0',
  };
  await bus.admin.createTopic({ name: 'slept', partitions: 1, configs });
  await put('slept', 'gone', '{"id":"gone"}');
  const host = createClientHost();
  let sleptMs = 0;
  const { clock } = host;
  await using sleeper = await open({
    ...host,
    clock: Object.assign(Object.create(clock) as typeof clock, {
      wallTimeMs: () => clock.wallTimeMs() + sleptMs,
    }),
  });
  const consumers = vi.spyOn(sleeper, 'newConsumer');
  const rows = await rowsOf('slept', { bus: sleeper });
  const consumer = consumers.mock.results.at(-1)!.value as ReturnType<Bus['newConsumer']>;
  const partition = { topic: 'slept', partition: 0 };
  consumer.pause([partition]);
  await put('slept', 'gone', null);
  await expect
    .poll(async () => {
      await put('slept', 'other', '{"id":"other"}');
      for await (const { key } of bus.consume(asText('slept'), { from: 'earliest' })) return key;
    })
    .toBe('other');
  expect([...rows.keys()]).toEqual(['gone']);
  sleptMs = 60_000;
  // The seek drops what the consumer had fetched before it was paused.
  consumer.seek(partition, 1);
  consumer.resume([partition]);
  await expect.poll(() => [...rows.keys()]).toEqual(['other']);
});
