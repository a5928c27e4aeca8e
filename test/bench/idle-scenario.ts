/**
 * Measures what clients cost a broker while they wait for records. Four clients share a topic. Each kind of client is
 * measured at two sizes, which shows whether the cost grows faster than the number of clients.
 */
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  buildBatch,
  crc32cJs,
  createTopicsRequest,
  createTopicsResponse,
  produceRequest,
  produceResponse,
} from '@odradek/protocol';
import { until } from '../support/until.ts';
import type { IdleTask } from './idle-clients.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { cpuMs, freePort, start, type Child } from './processes.ts';
import { odradek, type RunningServer } from './programs.ts';
import { ask, type Target } from './wire.ts';

interface Workload {
  readonly kind: IdleTask['kind'];
  readonly name: string;
  readonly sizes: readonly number[];
  /**
   * The window as a multiple of the default one, which is 10 s. It must contain everything that the clients repeat. A
   * longer window is measured only once.
   */
  readonly windows: number;
  /** The time until the clients have become quiet. */
  readonly settleMs: number;
  /** Whether the cost of one request is shown. */
  readonly polls: boolean;
}

const WORKLOADS: readonly Workload[] = [
  {
    kind: 'consume',
    name: 'idle clients in consume',
    sizes: [2_500, 10_000],
    windows: 30,
    settleMs: 22_000,
    polls: false,
  },
  {
    kind: 'mirror',
    name: 'idle mirrors',
    sizes: [200, 800],
    windows: 6,
    settleMs: 11_000,
    polls: false,
  },
  {
    kind: 'kafkajs',
    name: 'idle KafkaJS consumers',
    sizes: [250, 1_000],
    windows: 1,
    settleMs: 6_000,
    polls: true,
  },
  {
    kind: 'fetch',
    name: 'idle clients that only send Fetch',
    sizes: [1_000, 4_000],
    windows: 1,
    settleMs: 6_000,
    polls: true,
  },
];

const CLIENTS_PER_TOPIC = 4;
const SETTINGS = ['max.connections=20000', 'group.initial.rebalance.delay.ms=0'];
const START_TIMEOUT_MS = 600_000;
const DELIVERY_TIMEOUT_MS = 60_000;

/** A broker and its clients. */
interface Site {
  readonly task: IdleTask;
  readonly broker: RunningServer;
  readonly clients: Child<true>;
}

interface Usage {
  readonly percent: number;
  readonly microsPerRequest: number;
}

export async function idle(context: Context): Promise<Measurement[]> {
  const results: Measurement[] = [];
  for (const workload of WORKLOADS) results.push(...(await measure(context, workload)));
  return results;
}

/** The brokers of both sizes run at the same time, because they leave their core free for most of it. */
async function measure(context: Context, workload: Workload): Promise<Measurement[]> {
  const { kind, name, sizes, windows, settleMs, polls } = workload;
  const running: Child<unknown>[] = [];
  const rounds: Usage[][] = [];
  try {
    const sites: Site[] = [];
    for (const size of sizes) sites.push(await openSite(context, kind, size, running));
    await sleep(settleMs);
    for (let round = 0; round < (windows > 1 ? 1 : context.rounds); round++) {
      rounds.push(await Promise.all(sites.map((it) => usageOf(it, windows * context.windowMs))));
      context.progress(`   ${name}: ${JSON.stringify(rounds.at(-1))}`);
    }
    for (const site of sites) await checkDelivery(site);
  } finally {
    for (const child of running.toReversed()) await child.stop();
  }
  const table = (figure: string, unit: string, key: keyof Usage): Measurement[] =>
    compare(
      `${name}: ${figure}`,
      unit,
      sizes.map((size, at) => ({
        side: `${size.toLocaleString('en')} clients`,
        samples: rounds.map((it) => it[at]![key]),
      })),
    ).map((it) => ({ ...it, rounds: rounds.length, windowMs: windows * context.windowMs }));
  return [
    ...table("the broker's CPU time", '% of a core', 'percent'),
    ...(polls ? table('CPU time for a request', 'µs', 'microsPerRequest') : []),
  ];
}

async function openSite(
  context: Context,
  kind: IdleTask['kind'],
  size: number,
  running: Child<unknown>[],
): Promise<Site> {
  const webSocket = { host: '127.0.0.1', port: await freePort() };
  const flags = ['--http-port', String(webSocket.port), ...SETTINGS.flatMap((it) => ['--set', it])];
  const broker = await odradek(context, undefined, flags);
  running.push(broker);
  const topics = Math.ceil(size / CLIENTS_PER_TOPIC);
  const task = {
    kind,
    tcp: broker.target,
    webSocket,
    pid: broker.process.pid!,
    clients: size,
    topics,
  };
  await createTopics(task);
  await writeToEach(task);
  const args = [join(context.tools, 'idle-clients.mjs'), JSON.stringify(task)];
  const clients = await start<true>(1, process.execPath, args, {
    readyFrom: (line) => line === 'waiting' || undefined,
    timeoutMs: START_TIMEOUT_MS,
  });
  running.push(clients);
  await until(async () => (await metric(webSocket, 'kafka_requests_waiting')) >= size);
  return { task, broker, clients };
}

async function usageOf({ task: { pid, webSocket } }: Site, windowMs: number): Promise<Usage> {
  const requestsBefore = await metric(webSocket, 'kafka_requests_total');
  const beforeMs = cpuMs(pid);
  await sleep(windowMs);
  const usedMs = cpuMs(pid) - beforeMs;
  const requests = (await metric(webSocket, 'kafka_requests_total')) - requestsBefore;
  return { percent: (100 * usedMs) / windowMs, microsPerRequest: (1000 * usedMs) / requests };
}

/** Clients that have lost their connection would cost nothing. */
async function checkDelivery({ task, clients }: Site): Promise<void> {
  if (clients.process.exitCode !== null) throw new Error('the idle clients have ended too early');
  const exited = once(clients.process, 'exit', {
    signal: AbortSignal.timeout(DELIVERY_TIMEOUT_MS),
  });
  const [[code]] = await Promise.all([exited, writeToEach(task)]);
  if (code !== 0) throw new Error(`the idle clients exited with code ${code}`);
}

/** The sum over all labels. */
async function metric({ host, port }: Target, name: string): Promise<number> {
  const text = await (await fetch(`http://${host}:${port}/metrics`)).text();
  const samples = text.matchAll(new RegExp(`^\\w*${name}(?:\\{.*\\})? (\\d+)$`, 'gm'));
  return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
}

const namesOf = ({ topics }: IdleTask): string[] =>
  Array.from({ length: topics }, (_, at) => `room-${at}`);

async function createTopics(task: IdleTask): Promise<void> {
  const api = { request: createTopicsRequest, response: createTopicsResponse };
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const { topics } = await ask(task.tcp, api, 5, {
    topics: namesOf(task).map((name) => ({ name, ...shape })),
    timeoutMs: START_TIMEOUT_MS,
    validateOnly: false,
  });
  if (topics.some((it) => it.errorCode !== 0)) throw new Error('a topic could not be created');
}

async function writeToEach(task: IdleTask): Promise<void> {
  const record = { timestampMs: Date.now(), value: Buffer.from('{}') };
  const records = buildBatch({ records: [record], crc32c: crc32cJs });
  const api = { request: produceRequest, response: produceResponse };
  const { responses } = await ask(task.tcp, api, 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: DELIVERY_TIMEOUT_MS,
    topicData: namesOf(task).map((name) => ({ name, partitionData: [{ index: 0, records }] })),
  });
  if (responses.some((it) => it.partitionResponses[0]!.errorCode !== 0))
    throw new Error('a topic did not accept a record');
}
