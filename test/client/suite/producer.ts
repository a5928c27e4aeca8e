/**
 * Tests the producer. The tests check the contents, order and timestamps of records, the choice of a partition, and the
 * limits on record size and buffer memory.
 */
import { describe, expect, it } from 'vitest';
import { Consumer, Producer } from '@odradek/client';
import type { ConsumerRecord, ProducerOptions, ProducerRecord } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { SuiteContext } from './context.ts';
import { numbered, read, timeoutSignal, text } from './context.ts';

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
/** The partitions, out of ten, that Kafka's Java client chooses for these keys. */
const JAVA_PARTITIONS = { '21': 0, foobar: 6, abc: 7, 'a-little-bit-long-string': 2 } as const;

const sendAll = async (
  context: SuiteContext,
  topic: string,
  records: readonly ProducerRecord[],
  options: ProducerOptions = {},
): Promise<void> => {
  await using producer = new Producer(context.cluster, options);
  await producer.send(topic, records);
};

const receive = async (context: SuiteContext, topic: string, count: number, partitions = 1) => {
  await using consumer = new Consumer(context.cluster, { from: 'earliest' });
  await consumer.assign(
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
  );
  const records: ConsumerRecord[] = [];
  while (records.length < count) records.push(...(await consumer.poll(timeoutSignal()))!.records);
  return records;
};

export function producerTests(context: SuiteContext): void {
  describe('a producer', () => {
    contentTests(context);
    partitionTests(context);
    deliveryTests(context);
  });
}

function partitionTests(context: SuiteContext): void {
  it('sends to a partition that was just added', async () => {
    const topic = await context.newTopic();
    await using producer = new Producer(context.cluster);
    await producer.send(topic, text('known'));
    await context.admin.createPartitions(topic, 2);
    const sent = await producer.send(topic, { ...text('new'), partition: 1 });
    expect(sent).toMatchObject({ partition: 1, offset: 0 });
  });

  it("chooses the same partition for a key as Kafka's Java client, and spreads records without a key", async () => {
    const topic = await context.newTopic(10);
    await using producer = new Producer(context.cluster);
    for (const [key, partition] of Object.entries(JAVA_PARTITIONS)) {
      const sent = await producer.send(topic, { key: utf8Encode(key), value: null });
      expect(`${key}: ${sent.partition}`).toBe(`${key}: ${partition}`);
    }
    const seen = new Set<number>();
    for (let turn = 0; turn < 200 && seen.size < 10; turn += 1)
      seen.add((await producer.send(topic, text('x'))).partition);
    expect(seen.size).toBe(10);
  });
}

function contentTests(context: SuiteContext): void {
  it('compresses a record before it applies the size limit', async () => {
    const topic = await context.newTopic();
    await using producer = new Producer(context.cluster, { compression: 'gzip' });
    const value = new Uint8Array(3_000_000);
    expect(await producer.send(topic, { value })).toMatchObject({ offset: 0 });
  });

  it.each(CODECS)(
    'sends records that are read back unchanged, with compression %s',
    async (codec) => {
      const topic = await context.newTopic();
      const long = utf8Encode('all work and no play '.repeat(300));
      const records: ProducerRecord[] = [
        { key: utf8Encode('k'), value: utf8Encode('v'), timestampMs: 1_700_000_000_000 },
        { key: null, value: long, timestampMs: 1_700_000_000_001 },
        { key: long, value: utf8Encode('ü€😀'), timestampMs: 1_700_000_000_002 },
      ];
      await sendAll(context, topic, records, codec === 'none' ? {} : { compression: codec });
      const received = await receive(context, topic, 3);
      expect(received.map(({ key, value, timestampMs }) => ({ key, value, timestampMs }))).toEqual(
        records,
      );
    },
  );

  it('distinguishes empty from null in keys, values and headers', async () => {
    const topic = await context.newTopic();
    const none = new Uint8Array(0);
    const records: ProducerRecord[] = [
      { key: null, value: null },
      { key: none, value: none },
      { key: utf8Encode('deleted'), value: null },
      {
        value: utf8Encode('v'),
        headers: [
          { key: 'h', value: utf8Encode('1') },
          { key: 'h', value: utf8Encode('2') },
          { key: 'null', value: null },
          { key: '', value: none },
          { key: 'ключ', value: utf8Encode('значение') },
        ],
      },
    ];
    await sendAll(context, topic, records);
    const received = await receive(context, topic, records.length);
    expect(
      received.map(({ key, value, headers }) => ({
        key,
        value,
        headers: headers.map((header) => ({ key: header.key, value: header.value })),
      })),
    ).toEqual(
      records.map(({ key = null, value, headers = [] }) => ({
        key,
        value,
        headers: [...headers],
      })),
    );
  });
}

function deliveryTests(context: SuiteContext): void {
  it.each(['all', 1, 0] as const)('keeps the order of many batches with acks=%s', async (acks) => {
    const topic = await context.newTopic(2);
    await using producer = new Producer(context.cluster, { acks, batchBytes: 1000 });
    const sent = numbered(1000).map((value, index) =>
      producer.send(topic, { ...text(value), partition: index % 2 }),
    );
    const metadata = await Promise.all(sent);
    if (acks !== 0)
      expect(metadata.map(({ offset }) => offset)).toEqual(metadata.map((_, index) => index >> 1));
    const received = await receive(context, topic, 1000, 2);
    for (const partition of [0, 1])
      expect(
        received
          .filter((each) => each.partition === partition)
          .map(({ value }) => utf8Decode(value!)),
      ).toEqual(numbered(1000).filter((_, index) => index % 2 === partition));
  });

  it('waits for free buffer memory when records exceed it', async () => {
    const topic = await context.newTopic();
    await using producer = new Producer(context.cluster, {
      bufferMemoryBytes: 4096,
      batchBytes: 1024,
    });
    const sent = numbered(500).map((value) => producer.send(topic, text(value.padEnd(100))));
    expect(producer.bufferedBytes).toBeLessThanOrEqual(4096);
    expect((await Promise.all(sent)).map(({ offset }) => offset)).toEqual(
      numbered(500).map(Number),
    );
  });

  it("returns the broker's timestamp if the topic uses LogAppendTime", async () => {
    const topic = await context.newTopic(1, { 'message.timestamp.type': 'LogAppendTime' });
    const before = Date.now() - 5000;
    await using producer = new Producer(context.cluster);
    const { timestampMs } = await producer.send(topic, { ...text('a'), timestampMs: 1000 });
    expect(timestampMs).toBeGreaterThan(before);
    await using consumer = new Consumer(context.cluster, { from: 'earliest' });
    await consumer.assign([{ topic, partition: 0 }]);
    expect((await consumer.poll(timeoutSignal()))!.records[0]!.timestampMs).toBe(timestampMs);
  });

  it('sends lingering records on flush and before it closes', async () => {
    const topic = await context.newTopic();
    const producer = new Producer(context.cluster, { lingerMs: 60_000 });
    const first = producer.send(topic, text('a'));
    await producer.flush();
    expect((await first).offset).toBe(0);
    const second = producer.send(topic, text('b'));
    await producer.close();
    expect((await second).offset).toBe(1);
    await using consumer = new Consumer(context.cluster, { from: 'earliest' });
    await consumer.assign([{ topic, partition: 0 }]);
    expect(await read(consumer, 2)).toEqual(['a', 'b']);
  });
}
