/**
 * Measures replication and failover with three broker processes on one machine:
 *
 * - the throughput with acks=all, for one replica and for three replicas
 * - the time until records are acknowledged again after kill -9 of the leader
 * - the memory that a thousand partitions use, and the time until the partitions have new leaders after kill -9 of a
 *   broker
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { Admin, Producer } from '@odradek/client';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { INSPECTOR_FLAGS, memoryAfterGc } from '../support/memory-after-gc.ts';
import { until } from '../support/until.ts';
import type { Throughput } from './load.ts';
import {
  FLUSH_OFF,
  measureInTurns,
  WARMUP_MS,
  type Context,
  type Measurement,
} from './measurement.ts';
import { load } from './programs.ts';
import { quantile, round } from './statistics.ts';

export const startCluster = (
  context: Context,
  nodeFlags: readonly string[] = [],
): Promise<ClusterProcesses> =>
  ClusterProcesses.start({
    folder: mkdtempSync(join(context.folder, 'cluster-')),
    config: { 'min.insync.replicas': '2' },
    nodeFlags,
  });

/** Returns MiB/s. Broker 1 must lead the topic. */
export const produceWithAllAcks = async (
  context: Context,
  brokers: ClusterProcesses,
  topic: string,
): Promise<number> =>
  (
    await load<Throughput>(
      context,
      {
        kind: 'produce',
        target: brokers.broker(1).kafka,
        topic,
        partitions: 1,
        acks: -1,
        records: 16,
        recordBytes: 1000,
        depth: 128,
        warmupMs: WARMUP_MS,
        windowMs: context.windowMs,
      },
      'any',
    )
  ).mibPerSecond;

/** The throughput with acks=all, with one replica and with three. The brokers and the client share all cores. */
export const replication = async (context: Context): Promise<Measurement[]> => {
  await using brokers = await startCluster(context);
  const client = brokers.connect();
  const admin = new Admin(client);
  const results: Measurement[] = [];
  for (const [flush, configs] of [
    ['on', {}],
    ['off', FLUSH_OFF],
  ] as const) {
    const sides = [
      { side: '1 replica', name: `one-${flush}`, brokerIds: [1] },
      { side: '3 replicas', name: `three-${flush}`, brokerIds: [1, 2, 3] },
    ];
    for (const { name, brokerIds } of sides) {
      const minInSync = { 'min.insync.replicas': String(Math.min(2, brokerIds.length)) };
      await admin.createTopic({
        name,
        assignments: [brokerIds],
        configs: { ...configs, ...minInSync },
      });
      await brokers.whenInSync(admin, name);
    }
    results.push(
      ...(await measureInTurns(
        context,
        `acks=all, 1 KiB records, 16 KiB batches, flush ${flush}`,
        'MiB/s',
        sides.map(({ side, name }) => ({
          side,
          measure: () => produceWithAllAcks(context, brokers, name),
        })),
      )),
    );
  }
  client.close();
  return results;
};

const FAILOVERS = 21;
/** The client sends a record in each interval, without waiting for acknowledgements. */
const SEND_INTERVAL_MS = 5;

/** The time from kill -9 of the leader until a record that was sent later is acknowledged by all in-sync replicas. */
export const failover = async (context: Context): Promise<Measurement[]> => {
  await using brokers = await startCluster(context);
  const client = brokers.connect({ retry: { timeoutMs: 60_000 } });
  const admin = new Admin(client);
  const producer = new Producer(client, { lingerMs: 0, deliveryTimeoutMs: 60_000 });
  const send = (): Promise<unknown> =>
    producer.send('failover', { value: new Uint8Array(100), partition: 0 });
  await admin.createTopic({ name: 'failover', partitions: 1, replicationFactor: 3 });
  const samples: number[] = [];
  for (let i = 0; i < FAILOVERS; i++) {
    await brokers.whenInSync(admin, 'failover');
    await send();
    const leader = (await admin.describeTopic('failover')).partitions[0]!.leaderId;
    await brokers.kill(leader);
    const killedAt = performance.now();
    await untilAcknowledged(send);
    samples.push(round(performance.now() - killedAt));
    context.progress(`   failover ${i + 1}/${FAILOVERS}: ${samples.at(-1)} ms`);
    await brokers.start(leader);
  }
  await producer.close();
  client.close();
  const of = (label: string, q: number): Measurement => ({
    name: `kill -9 of a leader, ${FAILOVERS} times: acknowledged again, ${label}`,
    ...single('ms', quantile(samples, q), samples),
  });
  return [of('p50', 0.5), of('p99', 0.99)];
};

/** Sends in each interval until one of the calls has succeeded, and then waits for the others. */
const untilAcknowledged = async (send: () => Promise<unknown>): Promise<void> => {
  const calls: Promise<unknown>[] = [];
  let isOver = false;
  const acknowledged = new Promise<void>((resolve, reject) => {
    const sendAll = async (): Promise<void> => {
      while (!isOver) {
        calls.push(send().then(() => resolve(), reject));
        await new Promise((after) => setTimeout(after, SEND_INTERVAL_MS));
      }
    };
    void sendAll();
  });
  await acknowledged.finally(() => (isOver = true));
  await Promise.all(calls);
};

const PARTITIONS = 1_000;
/** There are only a few rounds, because each round starts a new cluster. */
const SCALE_ROUNDS_MAX = 2;

/**
 * The memory that each of many partitions needs, and the time in which the controller moves the leaders away from a
 * broker that was killed.
 */
export const scale = async (context: Context): Promise<Measurement[]> => {
  const heap: number[] = [];
  const resident: number[] = [];
  const moved: number[] = [];
  const rounds = Math.min(context.rounds, SCALE_ROUNDS_MAX);
  for (let i = 0; i < rounds; i++) {
    await using brokers = await startCluster(context, INSPECTOR_FLAGS);
    const client = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const admin = new Admin(client);
    const memory = () =>
      Promise.all(brokers.nodeIds.map((it) => memoryAfterGc(brokers.broker(it))));
    await admin.createTopic({ name: 'few', partitions: 10, replicationFactor: 3 });
    await brokers.whenInSync(admin, 'few');
    const before = await memory();
    await admin.createTopic({ name: 'many', partitions: PARTITIONS, replicationFactor: 3 });
    await brokers.whenInSync(admin, 'many');
    const after = await memory();
    const grown = after.map((it, at) => ({
      heap: it.heapUsed + it.external - before[at]!.heapUsed - before[at]!.external,
      resident: it.rss - before[at]!.rss,
    }));
    heap.push(round(Math.max(...grown.map((it) => it.heap)) / PARTITIONS / 1024));
    resident.push(round(Math.max(...grown.map((it) => it.resident)) / PARTITIONS / 1024));
    const controller = (await admin.describeQuorum())!.leaderId;
    const killed = brokers.nodeIds.find((it) => it !== controller)!;
    await brokers.kill(killed);
    const fencedEntry = () =>
      brokers.broker(controller).log.find((it) => it['nodeId'] === killed && 'tookMs' in it);
    await until(() => fencedEntry() !== undefined, 30_000);
    moved.push(Number(fencedEntry()!['tookMs']));
    context.progress(`   scale round ${i + 1}/${rounds}: ${heap[i]} KiB, ${moved[i]} ms`);
    client.close();
  }
  const name = (figure: string): string =>
    `${PARTITIONS.toLocaleString('en')} partitions of 3 replicas: ${figure}`;
  return [
    { name: name('heap for each'), ...single('KiB', quantile(heap, 0.5), heap) },
    { name: name('resident memory for each'), ...single('KiB', quantile(resident, 0.5), resident) },
    { name: name('new leaders after kill -9'), ...single('ms', quantile(moved, 0.5), moved) },
  ];
};

const single = (
  unit: string,
  median: number,
  samples: readonly number[],
): Omit<Measurement, 'name'> => ({
  side: 'odradek',
  unit,
  median: round(median),
  low: Math.min(...samples),
  high: Math.max(...samples),
});
