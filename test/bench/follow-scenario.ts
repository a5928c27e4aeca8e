/**
 * Measures how long a record takes to reach thousands of clients that wait for new records at the end of a topic. There
 * are two comparisons:
 *
 * - An Odradek broker against a NATS server, both over WebSocket.
 * - Apache Kafka alone against Apache Kafka behind Odradek's gateway, a proxy for Kafka clients. This comparison also
 *   measures how many times Kafka sends each record.
 */
import { readFileSync } from 'node:fs';
import type { FollowResult, FollowTask } from './followers.ts';
import type { LinkTarget } from './light-link.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { startNats } from './nats-server.ts';
import { freePort, start, type Child } from './processes.ts';
import { kafkaToCompare, odradek, runProgram } from './programs.ts';
import { createTopic, type Target } from './wire.ts';
import { COMMAND } from '../support/broker-process.ts';

const TOPIC = 'followed';
const RATE_PER_SECOND = 100;
const SHAPE = {
  topic: TOPIC,
  recordBytes: 1_000,
  ratePerSecond: RATE_PER_SECOND,
  warmupRecords: 2 * RATE_PER_SECOND,
};
/** The path of Kafka's protocol on the HTTP port. */
const KAFKA_PATH = '/kafka';
const FOLLOWERS = 1_000;
const BROKER = 'odradek';
const GATEWAY = 'gateway to kafka';
const KAFKA_ALONE = 'kafka, one client';
/** Kafka's JVM has compiled its code for small requests after about this many. */
const KAFKA_WARMUP = { ratePerSecond: 1_000, warmupRecords: 0, records: 10_000, followers: 3 };

interface Side {
  readonly side: string;
  readonly protocol: FollowTask['protocol'];
  readonly endpoint: LinkTarget;
  readonly writeTo: Target;
  /** Replaces the number of clients in the table's title. */
  readonly followers?: number;
  /** The process whose sent bytes are counted. */
  readonly pid?: number | undefined;
}

interface Samples {
  readonly side: string;
  readonly results: FollowResult[];
  readonly copies: number[];
}

/** There are many sides, so each gets half of the window. */
export const follow = async (whole: Context): Promise<Measurement[]> => {
  const context = { ...whole, windowMs: whole.windowMs / 2 };
  const usual = await followBrokers(context, FOLLOWERS);
  const many = await followBrokers(context, 5_000);
  if (context.peers.has('kafka')) usual.push(...(await followKafkaCluster(context)));
  return [...tablesOf(FOLLOWERS, usual), ...tablesOf(5_000, many), ...goalOf(usual)].map((it) => ({
    ...it,
    windowMs: context.windowMs,
  }));
};

/** One server is alive at a time. */
const followBrokers = async (context: Context, followers: number): Promise<Samples[]> => {
  const httpPort = await freePort();
  const broker = await odradek(context, undefined, ['--http-port', String(httpPort)]);
  await createTopic(broker.target, TOPIC, 1);
  const endpoint = { host: '127.0.0.1', port: httpPort, path: KAFKA_PATH };
  const side: Side = { side: BROKER, protocol: 'kafka', endpoint, writeTo: broker.target };
  const own = await measure(context, followers, [side]).finally(() => broker.stop());
  if (!context.peers.has('nats')) return own;
  const nats = await startNats(context);
  const peer: Side = {
    side: 'nats-server',
    protocol: 'nats',
    endpoint: { ...nats.webSocket, path: '/' },
    writeTo: nats.target,
  };
  return [...own, ...(await measure(context, followers, [peer]).finally(() => nats.stop()))];
};

const followKafkaCluster = async (context: Context): Promise<Samples[]> => {
  const kafka = (await kafkaToCompare(context))!;
  const gateway = await startGateway(context, kafka.target);
  try {
    await createTopic(kafka.target, TOPIC, 1);
    const direct = { protocol: 'kafka', endpoint: kafka.target, writeTo: kafka.target } as const;
    const { pid } = kafka.process;
    await runFollowers(context, { ...SHAPE, ...direct, ...KAFKA_WARMUP });
    const compared = await measure(context, FOLLOWERS, [
      { ...direct, side: KAFKA_ALONE, followers: 1 },
      { ...direct, side: GATEWAY, endpoint: { ...gateway.ready, path: KAFKA_PATH }, pid },
    ]);
    // Among so many fetches, Kafka accepts only a few writes a second. So this side is short, and comes last.
    const brief = { ...context, rounds: 1, windowMs: 1_000 };
    const crowd = await measure(brief, FOLLOWERS, [{ ...direct, side: 'kafka over TCP', pid }]);
    return [...compared, ...crowd];
  } finally {
    await gateway.stop();
    await kafka.stop();
  }
};

const runFollowers = (context: Context, task: FollowTask): Promise<FollowResult> =>
  runProgram(context, 'followers', [JSON.stringify(task)], 1);

async function measure(
  context: Context,
  followers: number,
  sides: readonly Side[],
): Promise<Samples[]> {
  const samples = sides.map(({ side }): Samples => ({ side, results: [], copies: [] }));
  const records = Math.ceil((context.windowMs / 1000) * RATE_PER_SECOND);
  const writtenPerRound = (SHAPE.warmupRecords + records) * SHAPE.recordBytes;
  for (let n = 0; n < context.rounds; n++)
    for (const [at, { side, pid, ...target }] of sides.entries()) {
      const { results, copies } = samples[at]!;
      const before = pid === undefined ? 0 : writtenBytes(pid);
      const task: FollowTask = { ...SHAPE, followers, records, ...target };
      results.push(await runFollowers(context, task));
      if (pid !== undefined) copies.push((writtenBytes(pid) - before) / writtenPerRound);
      context.progress(`   ${side}, ${task.followers} clients: ${JSON.stringify(results.at(-1))}`);
    }
  return samples;
}

function tablesOf(followers: number, sides: readonly Samples[]): Measurement[] {
  const name = `${followers.toLocaleString('en')} clients follow a topic, ${RATE_PER_SECOND} records/s`;
  const table = (figure: string, unit: string, of: (side: Samples) => number[]): Measurement[] =>
    compare(
      `${name}: ${figure}`,
      unit,
      sides.map((it) => ({ side: it.side, samples: of(it) })).filter((it) => it.samples.length > 0),
    );
  return [
    ...table('p50', 'ms', ({ results }) => results.map((it) => it.p50Ms)),
    ...table('p99', 'ms', ({ results }) => results.map((it) => it.p99Ms)),
    ...table('bytes that Kafka writes for each byte of a record', 'x', ({ copies }) => copies),
  ];
}

function goalOf(sides: readonly Samples[]): Measurement[] {
  const [broker, kafka, gateway] = [BROKER, KAFKA_ALONE, GATEWAY].map((side) =>
    sides.find((it) => it.side === side)?.results.map((it) => it.p99Ms),
  );
  if (broker === undefined || kafka === undefined || gateway === undefined) return [];
  return compare(`${FOLLOWERS.toLocaleString('en')} clients follow through a gateway: p99`, 'ms', [
    { side: 'twice odradek, plus kafka', samples: broker.map((it, at) => 2 * it + kafka[at]!) },
    { side: GATEWAY, samples: gateway },
  ]);
}

/** All bytes that a process has written, to sockets and to files. Linux only. */
const writtenBytes = (pid: number): number =>
  Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);

const startGateway = ({ serverCore }: Context, kafka: Target): Promise<Child<Target>> =>
  start<Target>(
    serverCore,
    process.execPath,
    [COMMAND, 'gateway', '--brokers', `${kafka.host}:${kafka.port}`, '--http-port', '0'],
    { readyFrom: webSocketIn },
  );

const webSocketIn = (line: string): Target | undefined => {
  const match = /WebSocket\s+wss?:\/\/([^:/]+):(\d+)/.exec(line);
  return match === null ? undefined : { host: match[1]!, port: Number(match[2]) };
};
