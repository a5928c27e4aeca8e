/**
 * Measures the throughput of Odradek and Apache Kafka with Kafka's own tools. Both brokers keep running through all
 * rounds, so that both are warm. Only one of them has work at a time, and it shares all cores with the tool.
 */
import { execFileSync } from 'node:child_process';
import { startKafka } from './apache-kafka.ts';
import {
  consume,
  produce,
  SHAPES,
  WARMUP_PART,
  type Shape,
  type ToolResult,
} from './kafka-tools.ts';
import type { Throughput } from './load.ts';
import {
  FLUSH_OFF,
  inOwnFolder,
  measureInTurns,
  WARMUP_MS,
  type Context,
  type Measurement,
  type Side,
} from './measurement.ts';
import { load, odradek, rawServer } from './programs.ts';
import { createTopic, type Target } from './wire.ts';

const BATCH_BYTES = 16 * 1024;
const RECORD_OVERHEAD_BYTES = 10;
/** A run gets this many times the records that the last rate needs, because the next run may be faster. */
const MARGIN = 1.2;
const RUNS_MAX = 5;

/** A topic of one partition. */
interface Candidate {
  readonly side: string;
  readonly target: Target;
  readonly topic: string;
  /** The number of records in the topic. */
  stored: number;
}

export const tools = async (shared: Context): Promise<Measurement[]> => {
  if (!shared.peers.has('kafka')) return [];
  const results: Measurement[] = [];
  for (const shape of SHAPES)
    results.push(
      ...(await inOwnFolder({ ...shared, serverCore: 'any' }, (it) => measureShape(it, shape))),
    );
  return results;
};

const measureShape = async (context: Context, shape: Shape): Promise<Measurement[]> => {
  const servers = await Promise.all([
    startKafka(context),
    odradek(context),
    rawServer(context, 'flush'),
  ]);
  const [kafka, ours, raw] = servers;
  try {
    const theirs = await candidate('apache kafka', kafka.target, 'cached');
    const flushed = await candidate('odradek, flush on', ours.target, 'flushed');
    const cached = await candidate('odradek, flush off', ours.target, 'cached', FLUSH_OFF);
    const write = (to: Candidate, records: number): Promise<ToolResult> => {
      to.stored += records;
      return produce(context, to.target, to.topic, { ...shape, records });
    };
    const read = async (from: Candidate, records: number): Promise<ToolResult> => {
      if (from.stored < records) await write(from, Math.max(shape.records, records - from.stored));
      writeOutCache();
      return consume(context, from.target, from.topic, { ...shape, records });
    };
    const sides = (run: typeof write, ...candidates: readonly Candidate[]): Side[] =>
      candidates.map((it) => timed(context, it.side, shape, (records) => run(it, records)));
    return [
      ...(await measureInTurns(context, `kafka-producer-perf-test, ${shape.name}`, 'records/s', [
        ...sides(write, theirs, flushed, cached),
        flushLimit(context, raw.target, shape),
      ])),
      ...(await measureInTurns(
        context,
        `kafka-consumer-perf-test, ${shape.name}`,
        'records/s',
        sides(read, theirs, { ...cached, side: 'odradek' }),
      )),
    ];
  } finally {
    await Promise.all(servers.map((it) => it.stop()));
  }
};

const candidate = async (
  side: string,
  target: Target,
  topic: string,
  configs: Readonly<Record<string, string>> = {},
): Promise<Candidate> => {
  await createTopic(target, topic, 1, configs);
  return { side, target, topic, stored: 0 };
};

/** Otherwise the disk would write the unflushed records of one candidate while the next one is measured. */
const writeOutCache = (): void => void execFileSync('sync');

/**
 * The tools take a number of records, not a time. So a run is repeated with more records until it lasts for the whole
 * window. The first run never counts: it warms the broker up, and shows how many records are needed.
 */
const timed = (
  { windowMs }: Context,
  side: string,
  shape: Shape,
  run: (records: number) => Promise<ToolResult>,
): Side => {
  let records: number | undefined;
  const enoughAt = ({ recordsPerSecond }: ToolResult): number =>
    Math.ceil((recordsPerSecond * (windowMs / 1000) * MARGIN) / (1 - WARMUP_PART));
  return {
    side,
    async measure() {
      records ??= enoughAt(await run(shape.records));
      for (let runs = 0; runs < RUNS_MAX; runs++) {
        writeOutCache();
        const result = await run(records);
        records = enoughAt(result);
        if (result.measuredMs >= windowMs) return Math.round(result.recordsPerSecond);
      }
      throw new Error(`${side}: none of ${RUNS_MAX} runs lasted ${windowMs} ms`);
    },
  };
};

/**
 * Kafka's producer has at most five requests in flight, each with a batch of 16 KiB. This side sends the same requests
 * to a minimal server that appends and flushes them. The result is the limit of the disk for this producer.
 */
const flushLimit = (context: Context, target: Target, { recordBytes }: Shape): Side => ({
  side: 'raw append+flush',
  async measure() {
    writeOutCache();
    const { recordsPerSecond } = await load<Throughput>(context, {
      kind: 'produce',
      target,
      topic: 'raw',
      partitions: 1,
      acks: -1,
      records: Math.floor(BATCH_BYTES / (recordBytes + RECORD_OVERHEAD_BYTES)),
      recordBytes,
      depth: 5,
      warmupMs: WARMUP_MS,
      windowMs: context.windowMs,
    });
    return recordsPerSecond;
  },
});
