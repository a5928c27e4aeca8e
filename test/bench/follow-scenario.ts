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
import type { Context, Measurement } from './measurement.ts';
import { startNats } from './nats-server.ts';
import { freePort, start, type Child } from './processes.ts';
import { kafkaToCompare, odradek, runProgram } from './programs.ts';
import { median, round } from './statistics.ts';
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

interface Side {
  readonly side: string;
  readonly protocol: FollowTask['protocol'];
  readonly endpoint: LinkTarget;
  readonly writeTo: Target;
  /** The process whose sent bytes are counted. */
  readonly pid?: number | undefined;
}

export const follow = async (context: Context): Promise<Measurement[]> => [
  ...(await followBrokers(context)),
  ...(context.peers.has('kafka') ? await followKafkaCluster(context) : []),
];

/** One server is alive at a time. */
const followBrokers = async (context: Context): Promise<Measurement[]> => {
  const results: Measurement[] = [];
  for (const followers of [1_000, 5_000]) {
    const httpPort = await freePort();
    const broker = await odradek(context, undefined, ['--http-port', String(httpPort)]);
    await createTopic(broker.target, TOPIC, 1);
    const endpoint = { host: '127.0.0.1', port: httpPort, path: KAFKA_PATH };
    const writeTo = broker.target;
    const side: Side = { side: 'odradek', protocol: 'kafka', endpoint, writeTo };
    results.push(...(await measure(context, followers, [side]).finally(() => broker.stop())));
    if (!context.peers.has('nats')) continue;
    const nats = await startNats(context);
    const peer: Side = {
      side: 'nats-server',
      protocol: 'nats',
      endpoint: { ...nats.webSocket, path: '/' },
      writeTo: nats.target,
    };
    results.push(...(await measure(context, followers, [peer]).finally(() => nats.stop())));
  }
  return results;
};

const followKafkaCluster = async (context: Context): Promise<Measurement[]> => {
  const kafka = (await kafkaToCompare(context))!;
  const gateway = await startGateway(context, kafka.target);
  try {
    await createTopic(kafka.target, TOPIC, 1);
    const behind = { protocol: 'kafka', writeTo: kafka.target, pid: kafka.process.pid } as const;
    return await measure(context, 1_000, [
      { side: 'gateway to kafka', endpoint: { ...gateway.ready, path: KAFKA_PATH }, ...behind },
      { side: 'kafka over TCP', endpoint: kafka.target, ...behind },
    ]);
  } finally {
    await gateway.stop();
    await kafka.stop();
  }
};

async function measure(
  context: Context,
  followers: number,
  sides: readonly Side[],
): Promise<Measurement[]> {
  const results = sides.map((): FollowResult[] => []);
  const copies = sides.map((): number[] => []);
  const records = Math.ceil((context.windowMs / 1000) * RATE_PER_SECOND);
  const writtenPerRound = (SHAPE.warmupRecords + records) * SHAPE.recordBytes;
  for (let n = 0; n < context.rounds; n++)
    for (const [at, { side, pid, ...target }] of sides.entries()) {
      const before = pid === undefined ? 0 : writtenBytes(pid);
      const task: FollowTask = { ...SHAPE, ...target, followers, records };
      const result = await runProgram<FollowResult>(
        context,
        'followers',
        [JSON.stringify(task)],
        1,
      );
      results[at]!.push(result);
      if (pid !== undefined) copies[at]!.push((writtenBytes(pid) - before) / writtenPerRound);
      context.progress(`   ${side}, ${followers} clients: ${JSON.stringify(result)}`);
    }
  const name = `${followers.toLocaleString('en')} clients follow a topic, ${RATE_PER_SECOND} records/s`;
  const row = (
    figure: string,
    unit: string,
    at: number,
    values: readonly number[],
  ): Measurement => ({
    name: `${name}: ${figure}`,
    side: sides[at]!.side,
    unit,
    median: round(median(values), 2),
    low: round(Math.min(...values), 2),
    high: round(Math.max(...values), 2),
  });
  return [
    ...sides.flatMap((_, at) => [
      row(
        'p50',
        'ms',
        at,
        results[at]!.map((it) => it.p50Ms),
      ),
      row(
        'p99',
        'ms',
        at,
        results[at]!.map((it) => it.p99Ms),
      ),
    ]),
    ...sides.flatMap((_, at) =>
      copies[at]!.length === 0
        ? []
        : [row('bytes that Kafka writes for each byte of a record', 'x', at, copies[at]!)],
    ),
  ];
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
