/**
 * Measures a broker with 10,000 partitions: how long it takes to create the partitions, to describe them with
 * `odradek topic describe`, and to start the broker after a clean stop and after kill -9. After each start, every
 * partition must accept a write.
 */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Context, Measurement } from './measurement.ts';
import { residentMiB } from './processes.ts';
import { odradek } from './programs.ts';
import { rawPartitions } from './raw-partitions.ts';
import { median, quantile, round } from './statistics.ts';
import { createTopic, produceToEach, type Target } from './wire.ts';
import { COMMAND } from '../support/broker-process.ts';

/** A single topic cannot have 10,000 partitions. */
const TOPICS = ['many-a', 'many-b'];
const PARTITIONS_PER_TOPIC = 5_000;
const NAME = `${(TOPICS.length * PARTITIONS_PER_TOPIC).toLocaleString('en')} partitions`;

export const createPartitions = async (target: Target): Promise<void> => {
  for (const topic of TOPICS) await createTopic(target, topic, PARTITIONS_PER_TOPIC);
};

export const writeToEachPartition = async (target: Target): Promise<void> => {
  for (const topic of TOPICS) await produceToEach(target, topic, PARTITIONS_PER_TOPIC);
};

export const partitions = async (shared: Context): Promise<Measurement[]> => {
  const context: Context = { ...shared, serverCore: 'any' };
  const directory = join(context.folder, 'many');
  const samples = {
    create: [] as number[],
    describe: [] as number[],
    'first write to each': [] as number[],
    start: [] as number[],
    'start after kill -9': [] as number[],
    'a write to each': [] as number[],
  };
  const limits = { 'first write to each': [] as number[], 'start after kill -9': [] as number[] };
  const memory: number[] = [];
  const timed = async <T>(into: number[], work: () => Promise<T>): Promise<T> => {
    const startedAt = performance.now();
    const result = await work();
    into.push(round(performance.now() - startedAt, 1));
    return result;
  };
  const writeToEach = (target: Target): Promise<void> =>
    timed(samples['a write to each'], () => writeToEachPartition(target));
  for (let n = 0; n < context.rounds; n++) {
    const first = await odradek(context, directory);
    await timed(samples.create, () => createPartitions(first.target));
    await timed(samples.describe, () => describe(first.target));
    await timed(samples['first write to each'], () => writeToEachPartition(first.target));
    first.process.kill('SIGKILL');
    await new Promise((resolve) => first.process.once('exit', resolve));
    const second = await timed(samples['start after kill -9'], () => odradek(context, directory));
    await writeToEach(second.target);
    await second.stop();
    const third = await timed(samples.start, () => odradek(context, directory));
    await writeToEach(third.target);
    memory.push(round(residentMiB(third.process.pid!) ?? Number.NaN, 1));
    await third.stop();
    const rawDirectory = join(context.folder, 'many-raw');
    const raw = rawPartitions(rawDirectory, TOPICS.length * PARTITIONS_PER_TOPIC);
    await timed(limits['first write to each'], () => raw.create().then(raw.write));
    await timed(limits['start after kill -9'], raw.recover);
    for (const used of [directory, rawDirectory]) rmSync(used, { recursive: true });
    context.progress(`   ${NAME}, round ${n + 1}: ${JSON.stringify(samples)}`);
  }
  return [
    ...Object.entries(samples).map(([figure, values]) => summary(figure, 'ms', values)),
    ...Object.entries(limits).map(([figure, values]) => ({
      ...summary(figure, 'ms', values),
      side: 'raw file calls',
    })),
    summary('memory', 'MiB', memory),
  ];
};

/** Runs `odradek topic describe`, which prints a table of all partitions. */
const describe = async ({ host, port }: Target): Promise<void> => {
  for (const topic of TOPICS) {
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [COMMAND, 'topic', 'describe', topic, '--brokers', `${host}:${port}`],
      { maxBuffer: 64 * 1024 * 1024 },
    );
    if (stdout.split('\n').length < PARTITIONS_PER_TOPIC)
      throw new Error(`the description of ${topic} is too short`);
  }
};

const summary = (figure: string, unit: string, values: readonly number[]): Measurement => ({
  name: `${NAME}: ${figure}`,
  side: 'odradek',
  unit,
  median: round(median(values), 1),
  low: round(Math.min(...values), 1),
  high: round(quantile(values, 1), 1),
});
