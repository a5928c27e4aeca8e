/** `odradek bench produce`: sends records as fast as the broker acknowledges them. */
import { Producer } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { report, runBench, shareOf, valuesOf } from './bench.ts';
import type { Bench, BenchOptions, ClientResult } from './bench.ts';
import { Latencies } from './latencies.ts';
import { producerSettings } from '../../arguments/producer-options.ts';
import { ProgressBar } from './progress-bar.ts';
import type { World } from '../../host/world.ts';

export const RECORDS_DEFAULT = 100_000;
const BATCH_BYTES = 512 * 1024;
/** Unacknowledged calls of `send` for each client. */
const IN_FLIGHT_MAX = 10;

export const benchProduce = (
  world: World,
  topic: string | undefined,
  options: BenchOptions,
): Promise<number> =>
  runBench(world, topic, options, async (bench) => {
    const results = await fill(bench, options.clients, 'produce');
    if (!bench.signal.aborted) await report(bench, 'produce', results);
  });

/** Sends the number of records that the options specify, distributed over the clients. */
export async function fill(
  bench: Bench,
  clients: number,
  what: string,
): Promise<readonly ClientResult[]> {
  const total = bench.options.records ?? RECORDS_DEFAULT;
  const bar = new ProgressBar(bench.world, what, total);
  const opened = await Promise.all(
    Array.from({ length: clients }, async () => {
      const cluster = bench.open();
      // Connects and loads the metadata now, so that the measurement contains only the sending.
      await cluster.topic(bench.topic);
      return cluster;
    }),
  );
  try {
    return await Promise.all(
      opened.map((cluster, index) => send(bench, cluster, shareOf(total, clients, index), bar)),
    );
  } finally {
    bar.end();
  }
}

async function send(
  { world, topic, options, signal }: Bench,
  cluster: Cluster,
  total: number,
  bar: ProgressBar,
): Promise<ClientResult> {
  const { size, batch } = options;
  const producer = new Producer(cluster, {
    ...producerSettings(options),
    batchBytes: BATCH_BYTES,
    requestBytesMax: Math.max(1024 * 1024, size + 1024),
  });
  const nextValue = valuesOf(cluster, size);
  const latencies = new Latencies();
  const inFlight: Promise<void>[] = [];
  const startedMs = world.monotonicMs();
  let sent = 0;
  while (sent < total && !signal.aborted) {
    const count = Math.min(batch, total - sent);
    const records = Array.from({ length: count }, () => ({ value: nextValue() }));
    const sentMs = world.monotonicMs();
    const delivered = producer.send(topic, records).then(() => {
      latencies.add(world.monotonicMs() - sentMs);
      bar.add(count);
    });
    // `delivered` is awaited later. Without this handler, an early failure would be an unhandled rejection.
    delivered.catch(() => {});
    inFlight.push(delivered);
    sent += count;
    if (inFlight.length >= IN_FLIGHT_MAX) await inFlight.shift();
  }
  await Promise.all(inFlight);
  await producer.close();
  const seconds = (world.monotonicMs() - startedMs) / 1000;
  return { records: sent, bytes: sent * size, seconds, latencies };
}
