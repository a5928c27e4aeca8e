/**
 * Measures a broker with 10,000 partitions: how long it takes to create the partitions, to describe them with
 * `odradek topic describe`, and to start the broker after a clean stop and after kill -9. After each start, every
 * partition must accept a write. The broker runs with and without its journal.
 */
import { execFile, execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { residentMiB } from './processes.ts';
import { odradek } from './programs.ts';
import { rawPartitions } from './raw-partitions.ts';
import { round } from './statistics.ts';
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

const NO_JOURNAL = 'odradek without journal';
const SETTINGS = { [NO_JOURNAL]: ['--set', 'odradek.log.journal.enable=false'], odradek: [] };

type Figures = Record<string, number>;

export const partitions = async (shared: Context): Promise<Measurement[]> => {
  const context: Context = { ...shared, serverCore: 'any' };
  const rounds = new Map<string, Figures[]>();
  const add = (side: string, figures: Figures): void => {
    rounds.set(side, [...(rounds.get(side) ?? []), figures]);
    context.progress(`   ${NAME}, ${side}: ${JSON.stringify(figures)}`);
  };
  for (let n = 0; n < context.rounds; n++) {
    for (const [side, settings] of Object.entries(SETTINGS))
      add(side, await inOwnFolder(context, (it) => measureBroker(it, settings)));
    add('raw file calls', await inOwnFolder(context, measureRaw));
  }
  return Object.keys(rounds.get(NO_JOURNAL)![0]!).flatMap((figure) =>
    compare(
      `${NAME}: ${figure}`,
      figure === 'memory' ? 'MiB' : 'ms',
      [...rounds]
        .filter(([, all]) => figure in all[0]!)
        .map(([side, all]) => ({ side, samples: all.map((it) => it[figure]!) })),
    ),
  );
};

const stopwatch = () => {
  // Otherwise the disk would still write what the side before has left.
  execFileSync('sync');
  const figures: Figures = {};
  const timed = async <T>(figure: string, work: () => Promise<T>): Promise<T> => {
    const startedAt = performance.now();
    const result = await work();
    figures[figure] = round(performance.now() - startedAt, 1);
    return result;
  };
  return { figures, timed };
};

/** The kill and the stop directly follow the writes. So their figures include what the journal has put off. */
const measureBroker = async (context: Context, settings: readonly string[]): Promise<Figures> => {
  const { figures, timed } = stopwatch();
  const start = () => odradek(context, join(context.folder, 'many'), settings);
  const first = await start();
  await timed('create', () => createPartitions(first.target));
  await timed('describe', () => describe(first.target));
  await timed('first write to each', () => writeToEachPartition(first.target));
  await timed('second write to each', () => writeToEachPartition(first.target));
  await timed('third write to each', () => writeToEachPartition(first.target));
  first.process.kill('SIGKILL');
  await new Promise((resolve) => first.process.once('exit', resolve));
  const second = await timed('start after kill -9', start);
  await timed('a write to each after kill -9', () => writeToEachPartition(second.target));
  await second.stop();
  const third = await timed('start', start);
  await timed('a write to each after a start', () => writeToEachPartition(third.target));
  figures['memory'] = round(residentMiB(third.process.pid!) ?? Number.NaN, 1);
  await timed('stop', () => third.stop());
  return figures;
};

const measureRaw = async ({ folder }: Context): Promise<Figures> => {
  const { figures, timed } = stopwatch();
  const raw = rawPartitions(join(folder, 'many'), TOPICS.length * PARTITIONS_PER_TOPIC);
  await timed('first write to each', () => raw.create().then(raw.write));
  await timed('start after kill -9', raw.recover);
  return figures;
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
