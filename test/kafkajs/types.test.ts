/**
 * Tests that `odradek/kafkajs`, the replacement for KafkaJS, exports everything that KafkaJS exports, and that the
 * types of both are compatible. The variable assignments in this file compile only if the types are compatible.
 */
import type * as theirs from 'kafkajs';
import * as kafkajs from 'kafkajs';
import * as ours from 'odradek/kafkajs';
import { describe, expect, it } from 'vitest';

const kafka = new ours.Kafka({ brokers: ['localhost:9092'], logLevel: ours.logLevel.ERROR });

describe('the module odradek/kafkajs', () => {
  it('has all exports of KafkaJS, with the same constants', () => {
    const exported = ours as unknown as Readonly<Record<string, unknown>>;
    // Node adds these names to a CommonJS module.
    const added = ['default', 'module.exports'];
    const required = Object.entries(kafkajs).filter(([name]) => !added.includes(name));
    expect(required.map(([name]) => name).filter((name) => exported[name] === undefined)).toEqual(
      [],
    );
    for (const [name, value] of required)
      if (typeof value === 'object' && Object.values(value).every((each) => !Number.isNaN(+each)))
        expect([name, exported[name]]).toEqual([name, value]);
  });

  it('has error classes whose `name` is the name of their export', () => {
    const classes = Object.entries(ours).filter(([name]) => /^KafkaJS[A-Z]/.test(name));
    const names = classes.map(([name, each]) => {
      const Class = each as new (...values: unknown[]) => Error;
      const fields = { topic: 't', partition: 0, partitions: [], retryCount: 0, retryTime: 0 };
      return [name, new Class(name.includes('Records') ? fields : new Error('x'), fields).name];
    });
    expect(names).toEqual(classes.map(([name]) => [name, name]));
  });

  it('accepts compression plugins, and needs none', () => {
    const { CompressionCodecs, CompressionTypes } = ours;
    CompressionCodecs[CompressionTypes.Snappy] = () => ({});
    // The module has all codecs, so it ignores plugins.
    expect(CompressionCodecs[CompressionTypes.Snappy]).toBeUndefined();
  });
});

describe('the types of odradek/kafkajs', () => {
  it('can be assigned to those of KafkaJS', () => {
    const producer: theirs.Producer = kafka.producer();
    const consumer: theirs.Consumer = kafka.consumer({ groupId: 'readers' });
    const logger: theirs.Logger = kafka.logger();
    const admin: Omit<theirs.Admin, 'createAcls' | 'describeAcls' | 'deleteAcls'> = kafka.admin();
    expect([producer, consumer, logger, admin].every((each) => each !== undefined)).toBe(true);
  });

  it('accept values with the types of KafkaJS', () => {
    const config: theirs.KafkaConfig = { brokers: ['localhost:9092'], clientId: 'typed' };
    const message: theirs.Message = {
      key: Buffer.from('k'),
      value: 'v',
      headers: { a: ['1', Buffer.from('2')] },
    };
    const eachMessage: theirs.EachMessageHandler = async ({ message: { key, value, headers } }) =>
      void [key?.toString('utf8'), value?.readInt8(0), headers?.a];
    const eachBatch: theirs.EachBatchHandler = async ({ batch, resolveOffset }) =>
      resolveOffset(batch.lastOffset());
    const assigned: ours.KafkaConfig = config;
    const sent: ours.Message = message;
    const each: ours.ConsumerRunConfig = { eachMessage, eachBatch };
    const partitioner: ours.ICustomPartitioner = ours.Partitioners.LegacyPartitioner;
    const theirPartitioner: theirs.ICustomPartitioner = ours.Partitioners.DefaultPartitioner;
    const assigner: ours.PartitionAssigner = ({ cluster }) => ({
      name: 'mine',
      version: 1,
      assign: async ({ members }) => [
        { memberId: members[0]!.memberId, memberAssignment: members[0]!.memberMetadata },
      ],
      protocol: () => ({
        name: 'mine',
        metadata: Buffer.from(String(cluster.findTopicPartitionMetadata('t').length)),
      }),
    });
    const consumer: ours.ConsumerConfig = {
      groupId: 'typed',
      partitionAssigners: [ours.PartitionAssigners.roundRobin, assigner],
    };
    expect([assigned, sent, each, partitioner, theirPartitioner, consumer]).toHaveLength(6);
  });
});
