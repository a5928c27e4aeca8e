/**
 * `odradek bench consume`: reads records as fast as the broker sends them. If the benchmark runs several consumers, the
 * partitions are divided among the consumers.
 */
import { Admin, Consumer } from '@odradek/client';
import type { Cluster, TopicPartition } from '@odradek/client';
import { fill } from './produce.ts';
import { report, runBench } from './bench.ts';
import type { Bench, BenchOptions, ClientResult } from './bench.ts';
import { Latencies } from './latencies.ts';
import { printMessage } from '../../output/messages.ts';
import { ProgressBar } from './progress-bar.ts';
import type { World } from '../../host/world.ts';

/** How long a poll waits before the client checks whether all records have been read. */
const POLL_INTERVAL_MS = 200;

export const benchConsume = (
  world: World,
  topic: string | undefined,
  options: BenchOptions,
): Promise<number> =>
  runBench(world, topic, options, async (bench) => {
    if (bench.isOwnTopic) await fill(bench, 1, 'filling');
    const cluster = bench.open();
    const { partitions } = await cluster.topic(bench.topic);
    const clients = Math.min(options.clients, partitions.length);
    if (clients < options.clients)
      await printMessage(
        world,
        `${bench.topic} has ${partitions.length} partitions, so only ${clients} clients read`,
      );
    const end = await recordCount(cluster, bench.topic);
    const total = Math.min(options.records ?? end, end);
    const bar = new ProgressBar(world, 'consume', total);
    // All clients count down the same number, because partitions hold different numbers of records.
    const wanted = { records: total };
    try {
      const results = await Promise.all(
        Array.from({ length: clients }, (_, index) =>
          read(
            bench,
            partitions
              .map(({ partitionIndex: partition }) => ({ topic: bench.topic, partition }))
              .filter((_each, at) => at % clients === index),
            wanted,
            bar,
          ),
        ),
      );
      bar.end();
      if (!bench.signal.aborted) await report(bench, 'consume', results);
    } finally {
      bar.end();
    }
  });

/**
 * The number of offsets between the start and the end of all partitions. Compaction and transactions can leave fewer
 * records.
 */
async function recordCount(cluster: Cluster, topic: string): Promise<number> {
  const admin = new Admin(cluster);
  const [starts, ends] = await Promise.all([
    admin.listOffsets(topic, 'earliest'),
    admin.listOffsets(topic, 'latest'),
  ]);
  const sum = (offsets: typeof ends): number =>
    offsets.reduce((total, { offset }) => total + Math.max(0, offset), 0);
  return sum(ends) - sum(starts);
}

async function read(
  { world, open, signal }: Bench,
  partitions: readonly TopicPartition[],
  wanted: { records: number },
  bar: ProgressBar,
): Promise<ClientResult> {
  const consumer = new Consumer(open(), { from: 'earliest' });
  const latencies = new Latencies();
  const startedMs = world.monotonicMs();
  let [records, bytes, lastMs] = [0, 0, startedMs];
  try {
    await consumer.assign(partitions);
    while (wanted.records > 0 && !signal.aborted) {
      const waitMs = world.monotonicMs();
      const batch = await consumer.poll(signal, { waitMs: POLL_INTERVAL_MS });
      if (batch === undefined) {
        if (partitions.every((each) => consumer.lag(each) === 0)) break;
        continue;
      }
      lastMs = world.monotonicMs();
      latencies.add(lastMs - waitMs);
      const counted = batch.records.slice(0, wanted.records);
      wanted.records -= counted.length;
      for (const record of counted) {
        bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
      }
      for (const record of batch.records) consumer.finished(record);
      records += counted.length;
      bar.add(counted.length);
    }
  } finally {
    await consumer.close({ abandon: true });
  }
  // Measured until the last record, without a later poll that found nothing.
  return { records, bytes, seconds: (lastMs - startedMs) / 1000, latencies };
}
