/**
 * Compares the performance of two or more systems, for example Odradek and Apache Kafka. The systems, called sides, are
 * measured in turn for several rounds. The result for each side is the median of its measurements. The first side is
 * the baseline: for every other side, the result also gives the median ratio to that baseline.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Core } from './processes.ts';
import { median, round } from './statistics.ts';

/** The servers that `--peer` can name. */
export const PEERS = [
  'kafka',
  'nats',
  'rabbitmq',
  'zookeeper',
  'socket.io',
  'centrifugo',
  'durable-streams',
  'zero',
] as const;
export type Peer = (typeof PEERS)[number];

export interface Context {
  readonly root: string;
  /** The folder of the bundled programs of the benchmark. */
  readonly tools: string;
  readonly folder: string;
  /**
   * The core on which servers run. A client that generates load runs on another core. If no client generates load,
   * servers may use all cores.
   */
  readonly serverCore: Core;
  readonly rounds: number;
  readonly windowMs: number;
  /** The window of the scenario `rooms`. */
  readonly roomWindowMs: number;
  /** Other servers to compare with. */
  readonly peers: ReadonlySet<Peer>;
  /** The command that starts Odradek's brokers, if it is not that of this checkout's package. */
  readonly command?: string;
  /** The command of the package that `--beside` names. */
  readonly otherCommand?: string | undefined;
  readonly progress: (line: string) => void;
}

export interface Measurement {
  readonly name: string;
  readonly side: string;
  readonly unit: string;
  readonly median: number;
  readonly low: number;
  readonly high: number;
  /** `ratio` is the result of this side divided by the result of the side `ratioTo`. */
  readonly ratioTo?: string;
  readonly ratio?: number;
  /** Set if they differ from those of the run. */
  readonly rounds?: number;
  readonly windowMs?: number;
}

export interface Side {
  readonly side: string;
  readonly measure: () => Promise<number>;
}

/** Each load generator runs this long before the measured window starts. */
export const WARMUP_MS = 2_000;
/** Topic configuration: the broker acknowledges without a flush, which is Apache Kafka's default. */
export const FLUSH_OFF = { 'flush.messages': '9223372036854775807' };

/** Gives `work` a folder that is removed afterwards, because a window of ten seconds writes gigabytes. */
export const inOwnFolder = async <Result>(
  context: Context,
  work: (context: Context) => Promise<Result>,
): Promise<Result> => {
  const folder = mkdtempSync(join(context.folder, 'part-'));
  try {
    return await work({ ...context, folder });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

/** Measures all sides once in each round. A ratio compares a side with the first side in the same round. */
export const measureInTurns = async (
  context: Context,
  name: string,
  unit: string,
  sides: readonly Side[],
): Promise<Measurement[]> => {
  const samples = sides.map((): number[] => []);
  for (let i = 0; i < context.rounds; i++) {
    for (const [at, side] of sides.entries()) samples[at]!.push(await side.measure());
    context.progress(
      `   ${name} round ${i + 1}/${context.rounds}: ${sides.map((it, at) => `${it.side} ${samples[at]!.at(-1)}`).join(', ')}`,
    );
  }
  return compare(
    name,
    unit,
    sides.map(({ side }, at) => ({ side, samples: samples[at]! })),
  );
};

/** Computes the medians of all sides, and their ratios to the first side. Each side has one sample per round. */
export const compare = (
  name: string,
  unit: string,
  sides: readonly { readonly side: string; readonly samples: readonly number[] }[],
): Measurement[] =>
  sides.map(({ side, samples }, at) => {
    const figures = {
      name,
      side,
      unit,
      median: round(median(samples), 3),
      low: round(Math.min(...samples), 3),
      high: round(Math.max(...samples), 3),
    };
    if (at === 0) return figures;
    const [first] = sides;
    return {
      ...figures,
      ratioTo: first!.side,
      ratio: round(median(samples.map((it, i) => it / first!.samples[i]!)), 3),
    };
  });
