/**
 * Produces and consumes the test records of records.test.ts with the Kafka client @platformatic/kafka.
 */
import { Consumer, MessagesStreamModes, Producer } from '@platformatic/kafka';
import type { Sample } from '../record-cases.ts';
import type { RecordClient } from './client.ts';

export const platformatic = (bootstrap: string): RecordClient => ({
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  cannotWrite: [],
  async write(topic, codec, samples) {
    const producer = new Producer({
      clientId: 'interop',
      bootstrapBrokers: [bootstrap],
      autocreateTopics: true,
    });
    const messages = samples.map(({ key, value, headers, timestampMs }) => ({
      topic,
      ...(key !== null && { key }),
      ...(value !== null && { value }),
      // This client represents headers as a Map from name to value. The names are buffers, which a Map compares by
      // identity, so a record can still have several headers with the same name.
      headers: new Map(headers.map(([name, header]) => [Buffer.from(name), header as Buffer])),
      ...(timestampMs !== undefined && { timestamp: BigInt(timestampMs) }),
    }));
    await producer.send({ messages, compression: codec as 'gzip' });
    await producer.close();
  },
  async read(topic, count) {
    const consumer = new Consumer({
      clientId: 'interop',
      bootstrapBrokers: [bootstrap],
      groupId: `platformatic-${topic}`,
      maxWaitTime: 50,
    });
    const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST });
    const samples: (Sample & { timestampMs: number })[] = [];
    for await (const { key, value, headers, timestamp } of stream) {
      samples.push({
        key: key ?? null,
        value: value ?? null,
        headers: [...headers].map(([name, header]) => [name.toString(), header ?? null] as const),
        timestampMs: Number(timestamp),
      });
      if (samples.length === count) break;
    }
    await consumer.close(true);
    return samples;
  },
});
