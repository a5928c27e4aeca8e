/**
 * Tests the errors that `odradek/kafkajs`, the replacement for KafkaJS, reports for unsupported options, invalid
 * arguments and failed connections.
 */
import { describe, expect, it } from 'vitest';
import { PortableBuffer } from './bytes.ts';
import type { KafkaJSHost } from './host.ts';
import { KafkaApi } from './kafka.ts';
import type { KafkaConfig } from './types.ts';

const host: KafkaJSHost<PortableBuffer> = {
  dial: () => Promise.reject(new Error('not here')),
  clock: {
    wallTimeMs: () => 0,
    monotonicMs: () => 0,
    setTimeout: () => 0,
    clearTimeout: () => {},
  },
  random: { uint32: () => 0, bytes: (length) => new Uint8Array(length) },
  compression: { compress: (_, bytes) => bytes, decompress: (_, bytes) => bytes },
  crc32c: () => 0,
  dialWithTls: () => host.dial,
  toBuffer: PortableBuffer.view,
  timestamp: () => '1970-01-01T00:00:00.000Z',
  log: () => {},
};
const kafkaWith = (config: Partial<KafkaConfig> = {}): KafkaApi<PortableBuffer> =>
  new KafkaApi(host, { brokers: ['a:1'], ...config });

describe('the KafkaJS module rejects', () => {
  it.each([
    ['aws', { sasl: { mechanism: 'aws', authenticationProvider: () => {} } }],
    ['authenticationProvider', { sasl: { mechanism: 'x', authenticationProvider: () => {} } }],
    ['username', { sasl: { mechanism: 'plain' } as never }],
    ['oauthBearerProvider', { sasl: { mechanism: 'oauthbearer' } as never }],
    ['socketFactory', { socketFactory: () => undefined }],
  ])('options with a missing or unsupported %s', (name, config: Partial<KafkaConfig>) => {
    expect(() => kafkaWith(config)).toThrow(name);
  });

  it('an empty list of brokers', async () => {
    const connecting = kafkaWith({ brokers: [] }).producer().connect();
    await expect(connecting).rejects.toThrow('brokers array is empty');
  });

  it('invalid options and calls of a producer', async () => {
    expect(() => kafkaWith().producer({ idempotent: true, retry: { retries: 0 } })).toThrow(
      'retries',
    );
    await expect(kafkaWith().producer().transaction()).rejects.toThrow('transactional id');
    const unequal = { acks: 1, topicMessages: [] };
    await expect(kafkaWith().producer({ idempotent: true }).sendBatch(unequal)).rejects.toThrow(
      'idempotent',
    );
  });

  it('invalid options and calls of a consumer', async () => {
    expect(() => kafkaWith().consumer({ groupId: '' })).toThrow('groupId');
    expect(() =>
      kafkaWith().consumer({ groupId: 'g', sessionTimeout: 1000, heartbeatInterval: 1000 }),
    ).toThrow('heartbeatInterval');
    const consumer = kafkaWith().consumer({ groupId: 'g' });
    const topicPartition = { topic: 't', partition: 0 };
    expect(() => consumer.seek({ ...topicPartition, offset: '1' })).toThrow('consumer#run');
    expect(() => consumer.seek({ ...topicPartition, offset: '-3' })).toThrow('negative');
    expect(() => consumer.seek({ ...topicPartition, offset: '1.5' })).toThrow('Invalid offset');
    expect(() => consumer.pause([{ topic: 't' }])).toThrow('consumer#run');
    expect(() => consumer.pause([{ topic: '' }])).toThrow('Invalid topic');
    expect(consumer.paused()).toEqual([]);
    await expect(consumer.commitOffsets([{ ...topicPartition, offset: '-1' }])).rejects.toThrow(
      'negative',
    );
    await expect(consumer.subscribe({ topics: [''] })).rejects.toThrow('Invalid topic');
  });

  it('functions that an admin does not implement, and invalid arguments', async () => {
    const admin = kafkaWith().admin();
    const calls = [
      admin.createAcls({}),
      admin.describeAcls({}),
      admin.deleteAcls({}),
      admin.alterPartitionReassignments({}),
      admin.listPartitionReassignments({}),
    ];
    const names = await Promise.all(
      calls.map((call) => call.catch((error: Error) => error.message)),
    );
    expect(names).toEqual(
      [
        'createAcls',
        'describeAcls',
        'deleteAcls',
        'alterPartitionReassignments',
        'listPartitionReassignments',
      ].map((name) => `${name} is not implemented by this client`),
    );
    await expect(admin.createTopics({ topics: [{ topic: 'a' }, { topic: 'a' }] })).rejects.toThrow(
      'multiple entries',
    );
    await expect(admin.setOffsets({ groupId: '', topic: 't', partitions: [] })).rejects.toThrow(
      'groupId',
    );
  });
});

describe('connecting', () => {
  it('fails if no broker can be reached or if the function `brokers` rejects', async () => {
    const producer = kafkaWith({ retry: { retries: 0 } }).producer();
    await expect(producer.connect()).rejects.toMatchObject({
      name: 'KafkaJSNumberOfRetriesExceeded',
      cause: { name: 'KafkaJSConnectionError', cause: { name: 'NoBrokerReachable' } },
    });
    const failing = kafkaWith({ brokers: () => Promise.reject(new Error('no directory')) });
    await expect(failing.admin().connect()).rejects.toThrow('no directory');
  });

  it('does not happen implicitly after a disconnect', async () => {
    const admin = kafkaWith().admin();
    await admin.disconnect();
    await expect(admin.listTopics()).rejects.toThrow('connect()');
  });
});
