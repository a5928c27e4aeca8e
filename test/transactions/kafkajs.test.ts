/**
 * Tests transactions with KafkaJS, and with `odradek/kafkajs`, which is Odradek's replacement for KafkaJS. KafkaJS does
 * not support the newer transaction protocol (KIP-890). So a KafkaJS producer sends AddPartitionsToTxn before it writes
 * to a partition, and the producer epoch does not change after a transaction.
 */
import * as theirs from 'kafkajs';
import * as ours from 'odradek/kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';

let broker: InProcessBroker;
beforeAll(async () => {
  broker = await startInProcess();
});
afterAll(() => broker.dispose());

describe.each([
  ['KafkaJS', theirs],
  ['the KafkaJS API of this client', ours as unknown as typeof theirs],
])('a transaction with %s', (name, { Kafka, logLevel }) => {
  const prefix = name.replaceAll(' ', '-');
  const topicOf = (topic: string): string => `${prefix}-${topic}`;
  let kafka: theirs.Kafka;
  beforeAll(() => {
    kafka = new Kafka({
      clientId: 'shop',
      brokers: [broker.bootstrap],
      logLevel: logLevel.NOTHING,
      retry: { initialRetryTime: 20, retries: 10 },
    });
  });

  const createTopics = async (...names: string[]): Promise<void> => {
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({ topics: names.map((topic) => ({ topic, numPartitions: 2 })) });
    await admin.disconnect();
  };

  const connectProducer = async (transactionalId: string): Promise<theirs.Producer> => {
    const producer = kafka.producer({
      transactionalId: topicOf(transactionalId),
      idempotent: true,
      maxInFlightRequests: 1,
    });
    await producer.connect();
    return producer;
  };

  /** Reads the topic from its start until `last` has occurred this many times. Returns the sorted values. */
  const readUntil = async (
    topic: string,
    last: string,
    times = 1,
    readUncommitted = false,
    groupId = `${topic}-${readUncommitted}`,
  ): Promise<string[]> => {
    const consumer = kafka.consumer({ groupId, readUncommitted, maxWaitTimeInMs: 50 });
    const values: string[] = [];
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => void values.push(`${message.value}`),
    });
    await until(() => values.filter((it) => it === last).length === times);
    await consumer.disconnect();
    return values.sort();
  };

  it('delivers all of its records or none', async () => {
    await createTopics(topicOf('orders'), topicOf('payments'));
    const producer = await connectProducer('shop');
    for (const [n, ends] of ['commit', 'abort', 'commit', 'abort', 'commit'].entries()) {
      const transaction = await producer.transaction();
      for (const topic of [topicOf('orders'), topicOf('payments')])
        await transaction.send({
          topic,
          messages: [0, 1].map((partition) => ({ partition, value: `${n} ${ends}` })),
        });
      await transaction[ends as 'commit' | 'abort']();
    }
    await producer.disconnect();
    const committed = ['0 commit', '0 commit', '2 commit', '2 commit', '4 commit', '4 commit'];
    for (const topic of [topicOf('orders'), topicOf('payments')]) {
      expect(await readUntil(topic, '4 commit', 2)).toEqual(committed);
      const all = await readUntil(topic, '4 commit', 2, true);
      expect(all).toHaveLength(10);
    }
  });

  it('hides all later records of the partition until it ends', async () => {
    await createTopics(topicOf('queue'));
    const producer = await connectProducer('slow');
    const transaction = await producer.transaction();
    await transaction.send({
      topic: topicOf('queue'),
      messages: [{ partition: 0, value: 'first' }],
    });
    const other = kafka.producer();
    await other.connect();
    await other.send({ topic: topicOf('queue'), messages: [{ partition: 0, value: 'second' }] });
    await other.disconnect();
    const seen = readUntil(topicOf('queue'), 'second');
    const early = await Promise.race([seen, new Promise((resolve) => setTimeout(resolve, 500))]);
    expect(early).toBeUndefined();
    await transaction.abort();
    expect(await seen).toEqual(['second']);
    await producer.disconnect();
  });

  it("commits a group's offsets together with the records that it produces", async () => {
    await createTopics(topicOf('input'), topicOf('output'));
    const producer = await connectProducer('processor');
    const offsetOf = async (): Promise<string> => {
      const admin = kafka.admin();
      await admin.connect();
      const [topic] = await admin.fetchOffsets({
        groupId: topicOf('processors'),
        topics: [topicOf('input')],
      });
      await admin.disconnect();
      return topic!.partitions.find((it) => it.partition === 0)!.offset;
    };
    for (const [offset, ends] of [
      ['7', 'abort'],
      ['9', 'commit'],
    ] as const) {
      const transaction = await producer.transaction();
      await transaction.send({
        topic: topicOf('output'),
        messages: [{ value: `up to ${offset}` }],
      });
      await transaction.sendOffsets({
        consumerGroupId: topicOf('processors'),
        topics: [{ topic: topicOf('input'), partitions: [{ partition: 0, offset }] }],
      });
      expect(await offsetOf()).toBe('-1');
      await transaction[ends]();
    }
    await until(async () => (await offsetOf()) === '9');
    await producer.disconnect();
    expect(await readUntil(topicOf('output'), 'up to 9')).toEqual(['up to 9']);
  });

  it('is fenced when another producer uses its transactional id', async () => {
    await createTopics(topicOf('guarded'));
    const first = await connectProducer('guard');
    const transaction = await first.transaction();
    await transaction.send({ topic: topicOf('guarded'), messages: [{ value: 'of the first' }] });
    const second = await connectProducer('guard');
    const taken = await second.transaction();
    await taken.send({ topic: topicOf('guarded'), messages: [{ value: 'of the second' }] });
    await expect(transaction.commit()).rejects.toThrow(/epoch|newer producer/i);
    await taken.commit();
    expect(await readUntil(topicOf('guarded'), 'of the second')).toEqual(['of the second']);
    await Promise.all([first.disconnect(), second.disconnect()]);
  });
});
