/** Measures how long a server needs to start, and how much memory it uses while it is idle. */
import { connect as connectTcp } from 'node:net';
import { metadataRequest, metadataResponse } from '@odradek/protocol';
import { COMMAND } from '../support/broker-process.ts';
import { until } from '../support/until.ts';
import { startKafka } from './apache-kafka.ts';
import { measureInTurns, type Context, type Measurement } from './measurement.ts';
import { residentMiB } from './processes.ts';
import { odradek, rawServer, type RunningServer } from './programs.ts';
import { median, round } from './statistics.ts';
import { ask, produceToEach, type Target } from './wire.ts';

const KAFKA_STARTS_MAX = 3;
const IDLE_MS = 10_000;
const IDLE_ROUNDS_MAX = 3;

/** Compares the package with that of `--beside`. */
const besideOther = (context: Context, otherCommand: string): Promise<Measurement[]> =>
  measureInTurns(
    context,
    'later start, beside another package',
    'ms',
    Object.entries({ 'other package': otherCommand, odradek: COMMAND }).map(([side, command]) => ({
      side,
      measure: () => brokerStart({ ...context, command }),
    })),
  );

/**
 * Measures the time from the start of the process to the first response of a bare server, or to the first record that a
 * broker acknowledges.
 */
export const coldStart = async (shared: Context): Promise<Measurement[]> => {
  const context: Context = { ...shared, serverCore: 'any' };
  const results = await measureInTurns(
    { ...context, rounds: context.rounds * 2 },
    'cold start to first record',
    'ms',
    [
      { side: 'bare node server', measure: () => bareStart(context) },
      { side: 'odradek', measure: () => brokerStart(context) },
    ],
  );
  if (context.otherCommand !== undefined)
    results.push(...(await besideOther(context, context.otherCommand)));
  if (!context.peers.has('kafka')) return results;
  const samples: number[] = [];
  for (let i = 0; i < Math.min(KAFKA_STARTS_MAX, context.rounds); i++) {
    const kafka = await startKafka(context);
    await firstRecord(kafka.target);
    samples.push(round(performance.now() - kafka.spawnedAt, 1));
    await kafka.stop();
  }
  return [
    ...results,
    {
      name: 'cold start to first record',
      side: 'apache kafka',
      unit: 'ms',
      median: median(samples),
      low: Math.min(...samples),
      high: Math.max(...samples),
      ratioTo: 'bare node server',
      ratio: round(median(samples) / results[0]!.median, 2),
    },
  ];
};

const bareStart = async (context: Context): Promise<number> => {
  const startedAt = performance.now();
  const server = await rawServer(context, 'bare');
  await new Promise<void>((resolve, reject) => {
    const socket = connectTcp({ ...server.target, noDelay: true }, () => socket.write('ping'));
    socket.once('data', () => {
      socket.destroy();
      resolve();
    });
    socket.once('error', reject);
  });
  const took = performance.now() - startedAt;
  await server.stop();
  return round(took, 1);
};

const brokerStart = async (context: Context): Promise<number> => {
  const startedAt = performance.now();
  const broker = await odradek(context);
  await firstRecord(broker.target);
  const took = performance.now() - startedAt;
  await broker.stop();
  return round(took, 1);
};

/** Waits until the broker has created the topic automatically, and produces one record to it. */
const firstRecord = async (target: Target): Promise<void> => {
  const metadata = { request: metadataRequest, response: metadataResponse };
  for (;;) {
    const { topics } = await ask(target, metadata, 9, {
      topics: [{ name: 'first' }],
      allowAutoTopicCreation: true,
    });
    if (topics[0]!.errorCode === 0) break;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  // Apache Kafka names a leader before that has opened its log.
  const isAccepted = (): Promise<boolean> =>
    produceToEach(target, 'first', 1).then(
      () => true,
      () => false,
    );
  await until(isAccepted);
};

export const idleMemory = async (context: Context): Promise<Measurement[]> => {
  const idle = async (server: RunningServer): Promise<number> => {
    await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
    const memory = residentMiB(server.process.pid!) ?? Number.NaN;
    await server.stop();
    return round(memory, 1);
  };
  const rounds = Math.min(IDLE_ROUNDS_MAX, context.rounds);
  return measureInTurns({ ...context, rounds }, 'idle memory', 'MiB', [
    { side: 'bare node server', measure: async () => idle(await rawServer(context, 'bare')) },
    { side: 'odradek', measure: async () => idle(await odradek(context)) },
    ...(context.peers.has('kafka')
      ? [{ side: 'apache kafka', measure: async () => idle(await startKafka(context)) }]
      : []),
  ]);
};
