/**
 * Tests the producer, the admin client and the errors that they report. The tests run against both KafkaJS and
 * `odradek/kafkajs`, Odradek's replacement for it.
 */
import type * as theirs from 'kafkajs';
import { describe, expect, it } from 'vitest';
import { until } from '../../support/until.ts';
import type { LibraryTools } from './library-tools.ts';

export function producerTests({ kafka, topicWith }: LibraryTools): void {
  describe('a producer', () => {
    it("uses the application's own partitioner", async () => {
      const topic = await topicWith('partitioner', 0, 3);
      const calls: string[] = [];
      const producer = kafka().producer({
        createPartitioner:
          () =>
          ({ topic: to, message, partitionMetadata }) => {
            calls.push(`${to} ${String(message.key)} ${partitionMetadata.length}`);
            return 2;
          },
      });
      await producer.connect();
      const sent = await producer.send({ topic, messages: [{ key: 'k', value: 'v' }] });
      await producer.disconnect();
      expect(calls).toEqual([`${topic} k 3`]);
      expect(sent).toMatchObject([
        { topicName: topic, partition: 2, errorCode: 0, baseOffset: '0', logAppendTime: '-1' },
      ]);
    });

    it('sends to a partition that was just added', async () => {
      const topic = await topicWith('grown', 1);
      const producer = kafka().producer({ metadataMaxAge: 100 });
      const admin = kafka().admin();
      await Promise.all([producer.connect(), admin.connect()]);
      await producer.send({ topic, messages: [{ value: 'known' }] });
      await admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] });
      await until(async () => {
        await producer.send({ topic, messages: [{ value: 'new', partition: 1 }] });
        return (await admin.fetchTopicOffsets(topic)).some(
          (it) => it.partition === 1 && it.high !== '0',
        );
      });
      await Promise.all([producer.disconnect(), admin.disconnect()]);
    });

    it('sends messages without a key to all partitions in turn', async () => {
      const topic = await topicWith('in-turn', 0, 3);
      const producer = kafka().producer();
      await producer.connect();
      const partitions: number[] = [];
      for (let n = 0; n < 6; n += 1)
        for (const { partition } of await producer.send({ topic, messages: [{ value: 'v' }] }))
          partitions.push(partition);
      await producer.disconnect();
      expect(partitions.slice(0, 3).sort()).toEqual([0, 1, 2]);
      expect(partitions.slice(3)).toEqual(partitions.slice(0, 3));
    });
  });
}

export function adminTests({ kafka, topicWith, committedOf, library }: LibraryTools): void {
  describe('an admin client', () => {
    it('manages offsets, configuration and records', async () => {
      const topic = await topicWith('admin', 6, 2);
      const groupId = `${topic}-group`;
      const admin = kafka().admin();
      await admin.connect();
      expect(await admin.fetchTopicOffsets(topic)).toEqual([
        { partition: 0, offset: '3', high: '3', low: '0' },
        { partition: 1, offset: '3', high: '3', low: '0' },
      ]);
      const byTime = await admin.fetchTopicOffsetsByTimestamp(topic, 1_000_003);
      expect(byTime.sort((a, b) => a.partition - b.partition)).toEqual([
        { partition: 0, offset: '2' },
        { partition: 1, offset: '1' },
      ]);
      await admin.setOffsets({
        groupId,
        topic,
        partitions: [
          { partition: 0, offset: '1' },
          { partition: 1, offset: '2' },
        ],
      });
      expect(await committedOf(groupId, topic)).toEqual(['1', '2']);
      await admin.alterConfigs({
        validateOnly: false,
        resources: [
          {
            type: library.ConfigResourceTypes.TOPIC,
            name: topic,
            configEntries: [{ name: 'retention.ms', value: '123456' }],
          },
        ],
      });
      const { resources } = await admin.describeConfigs({
        includeSynonyms: false,
        resources: [
          {
            type: library.ConfigResourceTypes.TOPIC,
            name: topic,
            configNames: ['retention.ms', 'cleanup.policy'],
          },
        ],
      });
      expect(
        resources[0]!.configEntries
          .map(({ configName, configValue, isDefault }) => ({ configName, configValue, isDefault }))
          .sort((a, b) => (a.configName < b.configName ? -1 : 1)),
      ).toEqual([
        { configName: 'cleanup.policy', configValue: 'delete', isDefault: true },
        { configName: 'retention.ms', configValue: '123456', isDefault: false },
      ]);
      await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '2' }] });
      expect((await admin.fetchTopicOffsets(topic)).map(({ low }) => low)).toEqual(['2', '0']);
      await admin.createPartitions({ topicPartitions: [{ topic, count: 4 }] });
      const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
      expect(topics[0]!.partitions).toHaveLength(4);
      expect(Object.keys(topics[0]!.partitions[0]!).sort()).toEqual([
        'isr',
        'leader',
        'offlineReplicas',
        'partitionErrorCode',
        'partitionId',
        'replicas',
      ]);
      expect((await admin.listGroups()).groups).toContainEqual({
        groupId,
        protocolType: expect.any(String),
      });
      expect(await admin.deleteGroups([groupId])).toMatchObject([{ groupId, errorCode: 0 }]);
      expect((await admin.describeGroups([groupId])).groups[0]).toMatchObject({
        groupId,
        state: 'Dead',
        members: [],
      });
      await admin.disconnect();
    });
  });
}

export function errorTests({ library, kafka, topicWith, consumerOf, started }: LibraryTools): void {
  describe('the library', () => {
    it('reports errors with the same classes', async () => {
      const nameOf = (work: Promise<unknown>): Promise<string> =>
        work.then(String, (error: Error) => error.name);
      const topic = await topicWith('errors', 1);
      const admin = kafka().admin();
      await admin.connect();
      const producer = kafka().producer();
      expect(await nameOf(producer.send({ topic, messages: [] }))).toBe('KafkaJSError');
      await producer.connect();
      expect(await nameOf(producer.send({ topic: '', messages: [] }))).toBe(
        'KafkaJSNonRetriableError',
      );
      const created = await admin
        .createTopics({ topics: [{ topic: 'not/allowed' }] })
        .catch((error: theirs.KafkaJSAggregateError) => error);
      expect(created).toMatchObject({
        name: 'KafkaJSAggregateError',
        errors: [{ name: 'KafkaJSCreateTopicError', type: 'INVALID_TOPIC_EXCEPTION', code: 17 }],
      });
      const consumer = consumerOf(topic);
      await started(consumer, [topic], { eachMessage: async () => {} });
      const deleted = await admin
        .deleteGroups([topic])
        .catch((error: theirs.KafkaJSDeleteGroupsError) => error);
      expect(deleted).toMatchObject({
        name: 'KafkaJSDeleteGroupsError',
        groups: [{ groupId: topic, errorCode: 68, error: { type: 'NON_EMPTY_GROUP' } }],
      });
      const offsets = { groupId: topic, topic, partitions: [{ partition: 0, offset: '0' }] };
      expect(await nameOf(admin.setOffsets(offsets))).toBe('KafkaJSNonRetriableError');
      await Promise.all([consumer.disconnect(), producer.disconnect(), admin.disconnect()]);
      const unreachable = new library.Kafka({
        brokers: ['127.0.0.1:1'],
        logLevel: library.logLevel.NOTHING,
        retry: { initialRetryTime: 5, retries: 2 },
      });
      const refused = await unreachable
        .producer()
        .connect()
        .catch((error: theirs.KafkaJSNumberOfRetriesExceeded) => error);
      expect(refused).toMatchObject({
        name: 'KafkaJSNumberOfRetriesExceeded',
        retryCount: 2,
        cause: { name: 'KafkaJSConnectionError' },
      });
    });
  });
}
