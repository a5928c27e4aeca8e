/** Starts the load generators of the benchmark, and the servers that the benchmark measures. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { startKafka, type ApacheKafka } from './apache-kafka.ts';
import type { LoadTask, Throughput } from './load.ts';
import { WARMUP_MS, type Context } from './measurement.ts';
import { pinned, start, type Child, type Core } from './processes.ts';
import { createTopic, type Target } from './wire.ts';
import { COMMAND } from '../support/broker-process.ts';

export interface RunningServer extends Child<unknown> {
  readonly target: Target;
}

const pathOf = (context: Context, program: string): string => join(context.tools, `${program}.mjs`);

/** Runs a program of the benchmark until it ends, and returns the JSON that it prints. */
export const runProgram = <Result>(
  context: Context,
  program: string,
  args: readonly string[],
  core: Core,
): Promise<Result> =>
  new Promise((resolve, reject) => {
    const [command, allArgs] = pinned(core, process.execPath, [pathOf(context, program), ...args]);
    const child = spawn(command, allArgs, { stdio: ['ignore', 'pipe', 'inherit'] });
    let out = '';
    child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
    child.once('close', (code) =>
      code === 0
        ? resolve(JSON.parse(out) as Result)
        : reject(new Error(`${program} exited with code ${code}`)),
    );
  });

/** Runs the load generator on the core for clients. */
export const load = <Result>(context: Context, task: LoadTask, core: Core = 1): Promise<Result> =>
  runProgram(context, 'load', [JSON.stringify(task)], core);

/** `keystore` is a PEM file. If it is given, the server uses TLS. */
export const rawServer = async (
  context: Context,
  mode: string,
  keystore?: string,
): Promise<RunningServer> => {
  const child = await start<Target>(
    context.serverCore,
    process.execPath,
    [
      pathOf(context, 'raw-server'),
      mode,
      join(context.folder, 'raw-append'),
      ...(keystore === undefined ? [] : [keystore]),
    ],
    {
      readyFrom: (line) => {
        const { port } = JSON.parse(line) as { port: number };
        return { host: '127.0.0.1', port };
      },
    },
  );
  return { ...child, target: child.ready };
};

let brokers = 0;
export const odradek = async (
  context: Context,
  dataDirectory?: string,
  more: readonly string[] = [],
  nodeFlags: readonly string[] = [],
): Promise<RunningServer> => {
  const directory = dataDirectory ?? join(context.folder, `data-${brokers++}`);
  const args = [
    ...nodeFlags,
    context.command ?? COMMAND,
    'up',
    '--port',
    '0',
    '--http-port',
    '0',
    ...(more.includes('--memory') ? [] : ['--data-dir', directory]),
    ...more,
  ];
  const child = await start<Target>(context.serverCore, process.execPath, args, {
    readyFrom: kafkaAddress,
  });
  return { ...child, target: child.ready };
};

const kafkaAddress = (line: string): Target | undefined => {
  const match = /Kafka\s+(\S+):(\d+)/.exec(line);
  return match === null ? undefined : { host: match[1]!, port: Number(match[2]) };
};

/** Starts Apache Kafka if the option `--peer kafka` is given. */
export const kafkaToCompare = async (context: Context): Promise<ApacheKafka | undefined> =>
  context.peers.has('kafka') ? startKafka(context) : undefined;

const KAFKA_WARMUP_MS = 15_000;

/** Produces for a fixed time, in which the JVM compiles the code that it runs most. */
export const warmUp = async (context: Context, target: Target): Promise<void> => {
  await createTopic(target, 'warm-up', 1);
  await load<Throughput>(context, {
    kind: 'produce',
    target,
    topic: 'warm-up',
    partitions: 1,
    acks: -1,
    records: 16,
    recordBytes: 1000,
    depth: 128,
    warmupMs: WARMUP_MS,
    windowMs: KAFKA_WARMUP_MS,
  });
};
