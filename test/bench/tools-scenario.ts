/**
 * Measures the throughput of Odradek and Apache Kafka. The clients are Kafka's own tools for performance tests, with
 * their default settings. Only one broker runs at a time, and it shares all cores with the tool.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startKafka, runKafkaTool } from './apache-kafka.ts';
import type { Throughput } from './load.ts';
import { compare, FLUSH_OFF, WARMUP_MS, type Context, type Measurement } from './measurement.ts';
import { load, odradek, rawServer } from './programs.ts';
import { createTopic, type Target } from './wire.ts';

interface Shape {
  readonly name: string;
  readonly recordBytes: number;
  /** The tools run for a few seconds with this number of records. */
  readonly records: number;
}

export const SHAPES: readonly Shape[] = [
  { name: '1 KiB records', recordBytes: 1024, records: 1_000_000 },
  { name: '100 B records', recordBytes: 100, records: 5_000_000 },
];
/** The part of the records that the producer tool sends before it measures. */
export const WARMUP_PART = 0.2;
const PARTITIONS = 1;
const BATCH_BYTES = 16 * 1024;
const RECORD_OVERHEAD_BYTES = 10;

/** Topics of a broker, each of which is measured on its own. */
interface Candidate {
  readonly side: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly isConsumed: boolean;
}

const KAFKA: Candidate = { side: 'apache kafka', configs: {}, isConsumed: true };
const CACHED: Candidate = { side: 'odradek', configs: FLUSH_OFF, isConsumed: true };
const FLUSHED: Candidate = { side: 'odradek, flush on', configs: {}, isConsumed: false };

const PAYLOADS = 1_000;

/**
 * Writes records to choose from. Otherwise the tool makes each record of random letters, which takes more time than
 * sending it.
 */
const payloadFile = ({ folder }: Context, recordBytes: number): string => {
  const file = join(folder, `payload-${recordBytes}`);
  if (!existsSync(file)) {
    const lines = Array.from({ length: PAYLOADS }, () =>
      randomBytes(recordBytes).toString('base64').slice(0, recordBytes),
    );
    writeFileSync(file, lines.join('\n'));
  }
  return file;
};

/** Records per second of each shape, tool and side, with one sample per round. */
type Samples = Map<string, Map<string, number[]>>;

export const tools = async (shared: Context): Promise<Measurement[]> => {
  const context: Context = { ...shared, serverCore: 'any' };
  if (!context.peers.has('kafka')) return [];
  const samples: Samples = new Map();
  for (let n = 0; n < context.rounds; n++) {
    const kafka = await startKafka(context);
    await measureBroker(context, kafka.target, [KAFKA], samples).finally(() => kafka.stop());
    const broker = await odradek(context);
    await measureBroker(context, broker.target, [CACHED, FLUSHED], samples).finally(() =>
      broker.stop(),
    );
    await measureFlushLimit(context, samples);
  }
  return [...samples].flatMap(([name, sides]) =>
    compare(
      name,
      'records/s',
      [...sides].map(([side, each]) => ({ side, samples: each })),
    ),
  );
};

const noteIn =
  (samples: Samples, context: Context) =>
  (name: string, side: string, recordsPerSecond: number): void => {
    const sides = samples.get(name) ?? new Map<string, number[]>();
    samples.set(name, sides);
    sides.set(side, [...(sides.get(side) ?? []), recordsPerSecond]);
    context.progress(`   ${name}, ${side}: ${Math.round(recordsPerSecond)} records/s`);
  };

/**
 * Kafka's producer has at most five requests in flight, each with a batch of 16 KiB. This function sends the same
 * requests to a minimal server that appends and flushes them. The result is the limit of the disk for this producer.
 */
const measureFlushLimit = async (context: Context, samples: Samples): Promise<void> => {
  const raw = await rawServer(context, 'flush');
  for (const { name, recordBytes } of SHAPES) {
    const { recordsPerSecond } = await load<Throughput>(context, {
      kind: 'produce',
      target: raw.target,
      topic: 'raw',
      partitions: 1,
      acks: -1,
      records: Math.floor(BATCH_BYTES / (recordBytes + RECORD_OVERHEAD_BYTES)),
      recordBytes,
      depth: 5,
      warmupMs: WARMUP_MS,
      windowMs: context.windowMs,
    });
    noteIn(samples, context)(
      `kafka-producer-perf-test, ${name}`,
      'raw append+flush',
      recordsPerSecond,
    );
  }
  await raw.stop();
};

const measureBroker = async (
  context: Context,
  target: Target,
  candidates: readonly Candidate[],
  samples: Samples,
): Promise<void> => {
  const note = noteIn(samples, context);
  await createTopic(target, 'warm-up', PARTITIONS);
  for (const shape of SHAPES) await produce(context, target, 'warm-up', shape);
  for (const [at, { side, configs, isConsumed }] of candidates.entries())
    for (const shape of SHAPES) {
      const topic = `measured-${at}-${shape.recordBytes}`;
      await createTopic(target, topic, PARTITIONS, configs);
      note(
        `kafka-producer-perf-test, ${shape.name}`,
        side,
        await produce(context, target, topic, shape),
      );
      if (isConsumed)
        note(
          `kafka-consumer-perf-test, ${shape.name}`,
          side,
          await consume(context, target, topic, shape),
        );
    }
};

export const produce = async (
  context: Context,
  target: Target,
  topic: string,
  { recordBytes, records }: Shape,
): Promise<number> => {
  const output = await runKafkaTool(context, 'org.apache.kafka.tools.ProducerPerformance', [
    ...['--bootstrap-server', `${target.host}:${target.port}`],
    ...['--topic', topic],
    ...['--payload-file', payloadFile(context, recordBytes)],
    ...['--num-records', String(records)],
    ...['--warmup-records', String(records * WARMUP_PART)],
    ...['--throughput', '-1'],
  ]);
  // The last line is the result without the warm-up.
  const rates = [...output.matchAll(/ ([\d.]+) records\/sec/g)];
  return Number(rates.at(-1)![1]);
};

export const consume = async (
  context: Context,
  target: Target,
  topic: string,
  { records }: Shape,
): Promise<number> => {
  const output = await runKafkaTool(context, 'org.apache.kafka.tools.ConsumerPerformance', [
    ...['--bootstrap-server', `${target.host}:${target.port}`],
    ...['--topic', topic],
    ...['--num-records', String(records)],
    '--hide-header',
  ]);
  // The last column is the rate of the fetches, without the time until the consumer had joined its group.
  return Number(output.trim().split('\n').at(-1)!.split(',').at(-1));
};
