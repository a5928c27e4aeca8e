/** Measures how fast a client produces to one partition, with and without a flush before each acknowledgement. */
import { join } from 'node:path';
import type { Throughput } from './load.ts';
import {
  FLUSH_OFF,
  inOwnFolder,
  measureInTurns,
  WARMUP_MS,
  type Context,
  type Measurement,
  type Side,
} from './measurement.ts';
import { kafkaToCompare, load, odradek, rawServer, runProgram, warmUp } from './programs.ts';
import { createTopic, type Target } from './wire.ts';

interface Shape {
  readonly name: string;
  readonly records: number;
  readonly recordBytes: number;
}

const SHAPES: readonly Shape[] = [
  { name: '1 KiB records, 16 KiB batches', records: 16, recordBytes: 1000 },
  { name: '100 B records, 16 KiB batches', records: 145, recordBytes: 100 },
  { name: '100 B records, one a batch', records: 1, recordBytes: 100 },
];
const REQUESTS_IN_FLIGHT = 128;

export const produce = async (context: Context): Promise<Measurement[]> => {
  const results: Measurement[] = [];
  const kafka = await kafkaToCompare(context);
  if (kafka !== undefined) await warmUp(context, kafka.target);
  try {
    for (const [at, shape] of SHAPES.entries()) {
      const kafkaTopic = `produce-${at}`;
      if (kafka !== undefined) await createTopic(kafka.target, kafkaTopic, 1);
      const kafkaSide =
        kafka === undefined
          ? []
          : [sideOf(context, 'apache kafka', kafka.target, kafkaTopic, shape)];
      results.push(...(await inOwnFolder(context, (it) => produceShape(it, shape, kafkaSide))));
    }
  } finally {
    await kafka?.stop();
  }
  return results;
};

/** Starts a new broker, so that the disk has nothing left to write from the topics of earlier shapes. */
const produceShape = async (
  context: Context,
  shape: Shape,
  kafkaSide: readonly Side[],
): Promise<Measurement[]> => {
  const raw = await rawServer(context, 'append');
  const broker = await odradek(context);
  await createTopic(broker.target, 'flushed', 1);
  await createTopic(broker.target, 'cached', 1, FLUSH_OFF);
  const isFull = shape.records > 1;
  const results = [
    ...(await measureInTurns(context, `produce ${shape.name}, flush on`, 'MiB/s', [
      ...(isFull ? [{ side: 'raw grouped append', measure: () => rawAppend(context) }] : []),
      sideOf(context, 'odradek', broker.target, 'flushed', shape),
    ])),
    ...(await measureInTurns(context, `produce ${shape.name}, flush off`, 'MiB/s', [
      sideOf(context, 'raw loopback+append', raw.target, 'raw', shape),
      sideOf(context, 'odradek', broker.target, 'cached', shape),
      ...kafkaSide,
    ])),
  ];
  await broker.stop();
  await raw.stop();
  return results;
};

const sideOf = (
  context: Context,
  side: string,
  target: Target,
  topic: string,
  { records, recordBytes }: Shape,
): Side => ({
  side,
  measure: async () =>
    (
      await load<Throughput>(context, {
        kind: 'produce',
        target,
        topic,
        partitions: 1,
        acks: -1,
        records,
        recordBytes,
        depth: REQUESTS_IN_FLIGHT,
        warmupMs: WARMUP_MS,
        windowMs: context.windowMs,
      })
    ).mibPerSecond,
});

/** The throughput of the disk, with one flush for each group of batches. */
const rawAppend = async (context: Context): Promise<number> => {
  const batchesPerFlush = 64;
  const args = [join(context.folder, 'raw-grouped'), `${batchesPerFlush}`, `${context.windowMs}`];
  return (await runProgram<{ mibPerSecond: number }>(context, 'raw-append', args, 0)).mibPerSecond;
};
