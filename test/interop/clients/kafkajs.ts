/** The adapter through which the interoperability tests use KafkaJS 2.2.4 to write and read records. */
import library, { CompressionTypes, Kafka, logLevel, type IHeaders } from 'kafkajs';
// @ts-expect-error the package has no types
import { compress, uncompress } from 'snappyjs';
import { until } from '../../support/until.ts';
import type { Sample } from '../record-cases.ts';
import type { RecordClient } from './client.ts';

const TYPES = {
  none: CompressionTypes.None,
  gzip: CompressionTypes.GZIP,
  snappy: CompressionTypes.Snappy,
} as const;

/**
 * KafkaJS needs a plugin for snappy. This plugin follows the KafkaJS documentation. `snappyjs` reads only raw snappy
 * blocks, and Odradek and librdkafka write such blocks.
 */
// Node does not find this export by its name, because KafkaJS is a CommonJS module.
library.CompressionCodecs[CompressionTypes.Snappy] = () => ({
  compress: async ({ buffer }: { buffer: Buffer }) => Buffer.from(compress(buffer)),
  decompress: async (buffer: Buffer) => uncompress(buffer) as Buffer,
});

export const kafkajs = (bootstrap: string): RecordClient => {
  const kafka = (): Kafka =>
    new Kafka({
      brokers: [bootstrap],
      logLevel: logLevel.NOTHING,
      retry: { initialRetryTime: 50 },
    });
  return {
    codecs: ['none', 'gzip', 'snappy'],
    // KafkaJS fails for a header value that is null, because it reads its length first.
    cannotWrite: ['a header without a value'],
    async write(topic, codec, samples) {
      const producer = kafka().producer();
      await producer.connect();
      await producer.send({
        topic,
        compression: TYPES[codec as keyof typeof TYPES],
        messages: samples.map(({ key, value, headers, timestampMs }) => ({
          key,
          value,
          headers: asObject(headers),
          ...(timestampMs !== undefined && { timestamp: String(timestampMs) }),
        })),
      });
      await producer.disconnect();
    },
    async read(topic, count) {
      const consumer = kafka().consumer({ groupId: `kafkajs-${topic}`, maxWaitTimeInMs: 50 });
      const samples: (Sample & { timestampMs: number })[] = [];
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        eachMessage: async ({ message: { key, value, headers = {}, timestamp } }) => {
          samples.push({
            key,
            value,
            headers: Object.entries(headers).flatMap(([name, header]) =>
              [header].flat().map((it) => [name, (it ?? null) as Buffer | null] as const),
            ),
            timestampMs: Number(timestamp),
          });
        },
      });
      await until(() => samples.length >= count);
      await consumer.disconnect();
      return samples;
    },
  };
};

/** KafkaJS represents a record's headers as an object. A header that occurs several times has a list of values. */
function asObject(headers: Sample['headers']): IHeaders {
  const object: Record<string, (Buffer | null)[]> = {};
  for (const [name, header] of headers) (object[name] ??= []).push(header);
  return Object.fromEntries(
    Object.entries(object).map(([name, list]) => [name, list.length === 1 ? list[0]! : list]),
  ) as IHeaders;
}
