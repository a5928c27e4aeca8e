/**
 * Code shared by the benchmark commands. It creates a temporary topic unless the user names one, divides the records
 * among the benchmark's clients, and prints the results.
 */
import { Admin } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { opener } from '../../connection/connect.ts';
import { interruptible } from '../../host/interruption.ts';
import { Latencies } from './latencies.ts';
import { plural, printMessage } from '../../output/messages.ts';
import type { SendOptions } from '../../arguments/producer-options.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { waitForTopic } from '../topic/wait-for-topic.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface BenchOptions extends ClientOptions, SendOptions {
  readonly records?: number;
  readonly size: number;
  readonly clients: number;
  readonly partitions: number;
  readonly batch: number;
  readonly keep?: boolean;
}

export interface Bench {
  readonly world: World;
  readonly options: BenchOptions;
  readonly topic: string;
  /** Whether the topic was created for this run. */
  readonly isOwnTopic: boolean;
  readonly signal: AbortSignal;
  /** Opens another client with its own connections. It is closed at the end of the run. */
  readonly open: () => Cluster;
}

export interface ClientResult {
  readonly records: number;
  readonly bytes: number;
  readonly seconds: number;
  readonly latencies: Latencies;
}

const SUFFIX_BYTES = 4;

export async function runBench(
  world: World,
  topic: string | undefined,
  options: BenchOptions,
  work: (bench: Bench) => Promise<void>,
): Promise<number> {
  const openCluster = await opener(world, options);
  const clusters: Cluster[] = [];
  const open = (): Cluster => {
    const cluster = openCluster(`odradek-bench-${clusters.length + 1}`);
    clusters.push(cluster);
    return cluster;
  };
  const cluster = open();
  const admin = new Admin(cluster);
  const name = topic ?? `odradek-bench-${suffix(cluster)}`;
  try {
    await cluster.metadata({ topics: [] });
    if (topic === undefined)
      await admin.createTopic({
        name,
        partitions: Math.max(options.partitions, options.clients ?? 1),
      });
    try {
      const isOwnTopic = topic === undefined;
      if (isOwnTopic) await waitForTopic(cluster, name);
      return await interruptible(world, async (signal) => {
        await work({ world, options, topic: name, isOwnTopic, signal, open });
        return EXIT_OK;
      });
    } finally {
      if (topic === undefined && !options.keep) await admin.deleteTopic(name);
      else if (topic === undefined) await printMessage(world, `kept topic ${name}`);
    }
  } finally {
    for (const each of clusters) each.close();
  }
}

const suffix = ({ host: { random } }: Cluster): string =>
  Buffer.from(random.bytes(SUFFIX_BYTES)).toString('hex');

/** The number of records for client `index` if `clients` clients share `total` records. */
export const shareOf = (total: number, clients: number, index: number): number =>
  Math.floor(total / clients) + (index < total % clients ? 1 : 0);

/**
 * Returns a function that creates values of `size` bytes. The values are slices of random text, so that two consecutive
 * values differ and do not compress unrealistically well.
 */
export function valuesOf({ host: { random } }: Cluster, size: number): () => Uint8Array {
  const WINDOW = 64 * 1024;
  const pool = Buffer.from(Buffer.from(random.bytes(WINDOW)).toString('base64'));
  const long = Buffer.concat(
    Array.from({ length: Math.ceil((size + WINDOW) / pool.length) }, () => pool),
  );
  let at = 0;
  return () => {
    at = (at + 7919) % WINDOW;
    return long.subarray(at, at + size);
  };
}

export async function report(
  { world, options, topic }: Bench,
  kind: 'produce' | 'consume',
  results: readonly ClientResult[],
): Promise<void> {
  const records = results.reduce((sum, each) => sum + each.records, 0);
  const bytes = results.reduce((sum, each) => sum + each.bytes, 0);
  const whole: ClientResult = {
    records,
    bytes,
    // The clients start together. So the run takes as long as the slowest client.
    seconds: Math.max(...results.map(({ seconds }) => seconds)),
    latencies: Latencies.merged(results.map(({ latencies }) => latencies)),
  };
  if (options.json) {
    const perClient = results.length > 1 ? results.map(figures) : undefined;
    await writeJson(world, [
      { bench: kind, topic, clients: results.length, ...figures(whole), perClient },
    ]);
    return;
  }
  await printMessage(
    world,
    `${plural(records, 'record')} ${kind === 'produce' ? 'to' : 'from'} ${topic} in ${whole.seconds.toFixed(2)} s, ${plural(results.length, 'client')}; latency in ms ${kind === 'produce' ? `until ${options.batch} records are acknowledged` : 'of one poll'}`,
  );
  const rows = results.length > 1 ? results.map((each, index) => row(String(index + 1), each)) : [];
  await writeTable(
    world,
    ['CLIENT', 'RECORDS', 'RECORDS/S', 'MB/S', 'P50', 'P99', 'P99.9', 'MAX'],
    [...rows, row('all', whole)],
  );
}

const figures = ({ records, bytes, seconds, latencies }: ClientResult): object => ({
  records,
  bytes,
  seconds,
  recordsPerSecond: Math.round(rate(records, seconds)),
  bytesPerSecond: Math.round(rate(bytes, seconds)),
  latencyMs: latencies.percentiles() ?? null,
});

function row(
  name: string,
  { records, bytes, seconds, latencies }: ClientResult,
): readonly string[] {
  const times = latencies.percentiles();
  return [
    name,
    String(records),
    rate(records, seconds).toFixed(0),
    (rate(bytes, seconds) / 1e6).toFixed(1),
    ...[times?.p50, times?.p99, times?.p999, times?.max].map((ms) => ms?.toFixed(2) ?? '-'),
  ];
}

const rate = (count: number, seconds: number): number => (seconds > 0 ? count / seconds : 0);
