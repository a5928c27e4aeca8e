/**
 * Compares the throughput of four clients: Odradek's own, KafkaJS, @platformatic/kafka, and kcat (librdkafka). They all
 * use the same broker, which keeps its logs in memory so that the disk is not the bottleneck.
 */
import { spawn, spawnSync } from 'node:child_process';
import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, Producer } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import type { ClientTask } from './client-load.ts';
import { pinned } from './processes.ts';
import { measureInTurns, WARMUP_MS, type Context, type Measurement } from './measurement.ts';
import { odradek, runProgram } from './programs.ts';
import { round } from './statistics.ts';
import { createTopic, type Target } from './wire.ts';

const SENDS_IN_FLIGHT = 8;
/** The size of the records in one call of `send`. */
const BYTES_PER_SEND = 100 * 1024;
const FILLED = 'filled';
const IN_MEMORY = [
  '--memory',
  // Each consumer is the only member of its group, so the group need not wait for more members.
  '--set',
  'group.initial.rebalance.delay.ms=0',
  '--set',
  'log.retention.check.interval.ms=500',
  '--set',
  'log.segment.delete.delay.ms=0',
];
/** Deletes produced records soon, since nothing reads them and they need memory. */
const SHORT_RETENTION = {
  'segment.bytes': String(64 * 2 ** 20),
  'retention.bytes': String(2 ** 28),
};
const LIBRARIES = ['odradek', 'kafkajs', 'platformatic'] as const;

const SHAPES = [
  { name: '1 KiB records', recordBytes: 1024, totalBytes: 192 * 2 ** 20 },
  { name: '100 B records', recordBytes: 100, totalBytes: 48 * 2 ** 20 },
] as const;
type Shape = (typeof SHAPES)[number];

export const clients = async (context: Context): Promise<Measurement[]> => {
  const hasKcat = spawnSync('kcat', ['-V']).status === 0;
  if (!hasKcat)
    context.progress(
      '   kcat is not installed and is skipped. To compare it: apt-get install kcat',
    );
  const results: Measurement[] = [];
  for (const shape of SHAPES) {
    const broker = await odradek(context, undefined, IN_MEMORY);
    try {
      const { target } = broker;
      await createTopic(target, FILLED, 1);
      for (const topic of [...LIBRARIES, 'kcat'])
        await createTopic(target, topic, 1, SHORT_RETENTION);
      const lines = linesFile(context, shape);
      await fill(target, shape);
      const measure = (kind: ClientTask['kind'], library: (typeof LIBRARIES)[number]) => () =>
        run(context, { kind, library, shape, target });
      const kcat = (measureIt: () => Promise<number>) =>
        hasKcat ? [{ side: 'kcat (librdkafka)', measure: measureIt }] : [];
      results.push(
        ...(await measureInTurns(context, `client: produce ${shape.name}`, 'MiB/s', [
          ...LIBRARIES.map((side) => ({ side, measure: measure('produce', side) })),
          ...kcat(() => kcatProduces(target, lines, shape)),
        ])),
        ...(await measureInTurns(context, `client: consume ${shape.name}`, 'MiB/s', [
          ...LIBRARIES.map((side) => ({ side, measure: measure('consume', side) })),
          ...kcat(() => kcatConsumes(target, shape)),
        ])),
      );
    } finally {
      await broker.stop();
    }
  }
  return results;
};

const countOf = ({ totalBytes, recordBytes }: Shape): number =>
  Math.floor(totalBytes / recordBytes);

const run = async (
  context: Context,
  {
    kind,
    library,
    shape,
    target,
  }: Pick<ClientTask, 'kind' | 'library' | 'target'> & { readonly shape: Shape },
): Promise<number> => {
  const { recordBytes } = shape;
  const task: ClientTask = {
    kind,
    library,
    target,
    topic: kind === 'produce' ? library : FILLED,
    recordBytes,
    warmupMs: WARMUP_MS,
    windowMs: context.windowMs,
    recordsPerSend: Math.floor(BYTES_PER_SEND / recordBytes),
    sendsInFlight: SENDS_IN_FLIGHT,
    records: countOf(shape),
  };
  return (
    await runProgram<{ mibPerSecond: number }>(context, 'client-load', [JSON.stringify(task)], 1)
  ).mibPerSecond;
};

/** Writes the input of kcat: a file with a line for each record of the topic. */
const linesFile = ({ folder }: Context, { name, recordBytes, totalBytes }: Shape): string => {
  const path = join(folder, `lines ${name}`);
  const block = Buffer.from(`${'x'.repeat(recordBytes)}\n`.repeat(1024));
  const file = openSync(path, 'w');
  let left = Math.floor(totalBytes / recordBytes);
  for (; left >= 1024; left -= 1024) writeSync(file, block);
  writeSync(file, block.subarray(0, left * (recordBytes + 1)));
  closeSync(file);
  return path;
};

/** Fills the topic that consumers read, with Odradek's producer and calls of the usual size. */
const fill = async (target: Target, shape: Shape): Promise<void> => {
  const cluster = new Cluster(createClientHost(), { bootstrap: [target] });
  const producer = new Producer(cluster);
  const value = Buffer.alloc(shape.recordBytes, 'x');
  const perSend = Math.floor(BYTES_PER_SEND / shape.recordBytes);
  let left = countOf(shape);
  const work = async (): Promise<void> => {
    while (left > 0) {
      const count = Math.min(left, perSend);
      left -= count;
      await producer.send(
        FILLED,
        Array.from({ length: count }, () => ({ value })),
      );
    }
  };
  await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, work));
  await producer.close();
  await cluster.close();
};

const kcatProduces = (target: Target, lines: string, shape: Shape): Promise<number> =>
  timedKcat(target, ['-P', '-t', 'kcat', '-X', 'acks=all', '-l', lines], shape);

const kcatConsumes = (target: Target, shape: Shape): Promise<number> =>
  timedKcat(target, ['-C', '-t', FILLED, '-o', 'beginning', '-e', '-q', '-f', '.'], shape);

/**
 * Returns MiB per second. kcat is a separate program, so the measured time includes the startup and exit of its
 * process, which take about 5% of that time.
 */
const timedKcat = (target: Target, args: readonly string[], shape: Shape): Promise<number> =>
  new Promise((resolve, reject) => {
    const broker = `${target.host}:${target.port}`;
    const [program, all] = pinned(1, 'kcat', ['-b', broker, ...args]);
    const startedAt = performance.now();
    const child = spawn(program, all, { stdio: ['ignore', 'ignore', 'inherit'] });
    child.once('error', reject);
    child.once('close', (code) => {
      if (code !== 0) return reject(new Error(`kcat exited with code ${code}`));
      const seconds = (performance.now() - startedAt) / 1000;
      resolve(round((countOf(shape) * shape.recordBytes) / 2 ** 20 / seconds, 1));
    });
  });
