/**
 * Runs some of the benchmarks again under a CPU profiler, to find the bottlenecks. Each result shows how the machine's
 * cores and the broker's main thread spend their time.
 */
import { once } from 'node:events';
import { join } from 'node:path';
import { Admin } from '@odradek/client';
import { until } from '../support/until.ts';
import { produceWithAllAcks, startCluster } from './cluster-scenario.ts';
import {
  beginProfile,
  endProfile,
  profilerFlags,
  watchCores,
  writtenBytes,
  type Shares,
} from './cpu-shares.ts';
import { FLUSH_OFF, type Context, type Measurement } from './measurement.ts';
import { createPartitions, writeToEachPartition } from './partitions-scenario.ts';
import { odradek } from './programs.ts';
import { round } from './statistics.ts';
import { consume, produce, SHAPES, WARMUP_PART } from './kafka-tools.ts';
import { createTopic } from './wire.ts';

const FLUSHES = [
  ['on', {}],
  ['off', FLUSH_OFF],
] as const;
const REPLICATION_WINDOW_MS = 8000;
/** The client has started when the broker has written this much. */
const STARTED_BYTES = 50_000_000;

const rowsOf = (workload: string, cores: Shares, thread: Shares): Measurement[] =>
  Object.entries({ cores, thread }).flatMap(([table, shares]) =>
    Object.entries(shares).map(([side, share]) => {
      const percent = round(share, 0);
      return {
        name: `profile of the ${table}: ${workload}`,
        side,
        unit: '%',
        median: percent,
        low: percent,
        high: percent,
      };
    }),
  );

/** The profile begins when the first broker has written `skippedBytes`, and ends with the work. */
async function profiled(
  context: Context,
  workload: string,
  pids: readonly number[],
  skippedBytes: number,
  work: () => Promise<unknown>,
): Promise<Measurement[]> {
  const pid = pids[0]!;
  const fromBytes = writtenBytes(pid) + skippedBytes;
  const working = work();
  await Promise.race([working, until(() => writtenBytes(pid) >= fromBytes)]);
  beginProfile(pid);
  const cores = watchCores(pids);
  await working;
  return rowsOf(workload, cores(), await endProfile(context, pid));
}

async function withTools(context: Context): Promise<Measurement[]> {
  const broker = await odradek(context, undefined, [], profilerFlags(context));
  const { target } = broker;
  const pids = [broker.process.pid!];
  const results: Measurement[] = [];
  for (const shape of SHAPES) {
    const warmUpBytes = shape.records * shape.recordBytes * WARMUP_PART;
    const run = async (workload: string, work: () => Promise<unknown>): Promise<void> =>
      void results.push(...(await profiled(context, workload, pids, warmUpBytes, work)));
    for (const [flush, configs] of FLUSHES) {
      const topic = `${flush}-${shape.recordBytes}`;
      await createTopic(target, topic, 1, configs);
      await run(`Kafka's producer, ${shape.name}, flush ${flush}`, () =>
        produce(context, target, topic, shape),
      );
    }
    await run(`Kafka's consumer, ${shape.name}`, () =>
      consume(context, target, `off-${shape.recordBytes}`, shape),
    );
  }
  await broker.stop();
  return results;
}

async function withReplicas(context: Context): Promise<Measurement[]> {
  await using brokers = await startCluster(context, profilerFlags(context));
  const client = brokers.connect();
  const admin = new Admin(client);
  const pids = brokers.nodeIds.map((id) => brokers.broker(id).pid);
  const results: Measurement[] = [];
  for (const [flush, configs] of FLUSHES)
    for (const brokerIds of [[1], [1, 2, 3]]) {
      const name = `${flush}-${brokerIds.length}`;
      const minInSync = { 'min.insync.replicas': String(Math.min(2, brokerIds.length)) };
      await admin.createTopic({
        name,
        assignments: [brokerIds],
        configs: { ...configs, ...minInSync },
      });
      await brokers.whenInSync(admin, name);
      const work = () =>
        produceWithAllAcks({ ...context, windowMs: REPLICATION_WINDOW_MS }, brokers, name);
      const workload = `acks=all, ${brokerIds.length === 1 ? '1 replica' : '3 replicas'}, flush ${flush}`;
      results.push(...(await profiled(context, workload, pids, STARTED_BYTES, work)));
    }
  client.close();
  return results;
}

async function withPartitions(context: Context): Promise<Measurement[]> {
  const directory = join(context.folder, 'profiled');
  const first = await odradek(context, directory, [], profilerFlags(context));
  const created = await profiled(
    context,
    '10,000 partitions: create',
    [first.process.pid!],
    0,
    () => createPartitions(first.target),
  );
  await writeToEachPartition(first.target);
  first.process.kill('SIGKILL');
  await once(first.process, 'exit');
  const cores = watchCores([]);
  const second = await odradek(context, directory, [], profilerFlags(context, true));
  const pid = second.process.pid!;
  const started = rowsOf(
    '10,000 partitions: start after kill -9',
    cores([pid]),
    await endProfile(context, pid),
  );
  await second.stop();
  return [...created, ...started];
}

export const profiles = async (shared: Context): Promise<Measurement[]> => {
  const context: Context = { ...shared, serverCore: 'any' };
  const tools = context.peers.has('kafka') ? await withTools(context) : [];
  return [...tools, ...(await withReplicas(context)), ...(await withPartitions(context))];
};
