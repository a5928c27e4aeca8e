/**
 * Tests the messages that a consumer delivers, their order, and the events that the consumer reports. The tests run
 * with KafkaJS and with its replacement `odradek/kafkajs`.
 */
import { describe, expect, it } from 'vitest';
import { until } from '../../support/until.ts';
import type { LibraryTools } from './library-tools.ts';

export function deliveryTests({
  kafka,
  topicWith,
  consumerOf,
  started,
  committedOf,
  name,
}: LibraryTools): void {
  describe('a consumer', () => {
    it('reports the end of a batch of aborted records, and delivers none of them', async () => {
      const topic = await topicWith('aborted', 2);
      const producer = kafka().producer({
        transactionalId: topic,
        idempotent: true,
        maxInFlightRequests: 1,
      });
      await producer.connect();
      const transaction = await producer.transaction();
      await transaction.send({ topic, messages: [{ value: 'a' }, { value: 'b' }] });
      const values: string[] = [];
      const batches: unknown[] = [];
      const consumer = consumerOf(topic, { readUncommitted: false });
      consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
        const { batchSize, firstOffset, lastOffset, highWatermark, offsetLag, offsetLagLow } =
          payload;
        batches.push({
          batchSize,
          firstOffset,
          lastOffset,
          highWatermark,
          offsetLag,
          offsetLagLow,
        });
      });
      await started(consumer, [topic], {
        eachMessage: async ({ message }) => void values.push(String(message.value)),
      });
      await until(() => values.length === 2);
      await transaction.abort();
      await until(() => batches.length === 2);
      await consumer.disconnect();
      await producer.disconnect();
      expect(values).toEqual(['0', '1']);
      // Offsets 2 and 3 are the aborted records. Offset 4 is the marker that ends the transaction.
      expect(batches.at(-1)).toEqual({
        batchSize: 0,
        firstOffset: '2',
        lastOffset: '4',
        highWatermark: '5',
        offsetLag: '0',
        offsetLagLow: '2',
      });
    });

    it('handles several partitions at once, and each of them in order', async () => {
      const topic = await topicWith('concurrent', 40, 4);
      const consumer = consumerOf(topic);
      const seen = new Map<number, number[]>();
      let atOnce = 0;
      let most = 0;
      let count = 0;
      await started(consumer, [topic], {
        partitionsConsumedConcurrently: 3,
        eachMessage: async ({ partition, message }) => {
          atOnce += 1;
          most = Math.max(most, atOnce);
          await new Promise((resolve) => setTimeout(resolve, 2));
          atOnce -= 1;
          seen.set(partition, [...(seen.get(partition) ?? []), Number(message.offset)]);
          count += 1;
        },
      });
      await until(() => count === 40);
      await consumer.disconnect();
      expect(most).toBe(3);
      for (const offsets of seen.values())
        expect(offsets).toEqual(Array.from({ length: 10 }, (_, n) => n));
      expect(await committedOf(topic, topic)).toEqual(['10', '10', '10', '10']);
    });

    it('subscribes to topics by a regular expression', async () => {
      await topicWith('orders-eu', 2);
      await topicWith('orders-us', 2);
      await topicWith('bills', 2);
      const consumer = consumerOf(`${name}-expression`);
      const seen = new Set<string>();
      let count = 0;
      await started(consumer, [new RegExp(`^${name}-orders-`)], {
        eachMessage: async ({ topic }) => {
          seen.add(topic);
          count += 1;
        },
      });
      await until(() => count === 4);
      await consumer.disconnect();
      expect([...seen].sort()).toEqual([`${name}-orders-eu`, `${name}-orders-us`]);
    });
  });
}

export function eventTests({ topicWith, consumerOf, started }: LibraryTools): void {
  describe('a consumer', () => {
    it('emits an event for each of its steps', async () => {
      const topic = await topicWith('events', 2);
      const consumer = consumerOf(topic, { heartbeatInterval: 50 });
      const events = new Set<string>();
      for (const event of Object.values(consumer.events))
        consumer.on(event as typeof consumer.events.CONNECT, ({ type }) => void events.add(type));
      const batches: unknown[] = [];
      consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload: { duration, ...payload } }) => {
        batches.push({ ...payload, hasDuration: duration >= 0 });
      });
      await started(consumer, [topic], { eachBatch: async () => {} });
      await until(() => events.has('consumer.heartbeat') && events.has('consumer.commit_offsets'));
      await consumer.disconnect();
      expect([...events].sort()).toEqual([
        'consumer.commit_offsets',
        'consumer.connect',
        'consumer.disconnect',
        'consumer.end_batch_process',
        'consumer.fetch',
        'consumer.fetch_start',
        'consumer.group_join',
        'consumer.heartbeat',
        'consumer.network.request',
        'consumer.start_batch_process',
        'consumer.stop',
      ]);
      expect(batches).toEqual([
        {
          topic,
          partition: 0,
          highWatermark: '2',
          offsetLag: '0',
          offsetLagLow: '1',
          batchSize: 2,
          firstOffset: '0',
          lastOffset: '1',
          hasDuration: true,
        },
      ]);
    });
  });
}
