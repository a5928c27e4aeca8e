/**
 * The load generator of the benchmark. It sends requests to a broker and measures the throughput or the latency. The
 * program takes a task in JSON as its argument, and prints the result as a line of JSON. Each run has a warm-up and
 * then a measuring period. A request counts towards the throughput if its response arrives during the measuring period.
 */
import { batchesIn } from '@odradek/protocol';
import { quantile, round } from './statistics.ts';
import { decodeFetch, fetchFrame, openConnection, produceFrame, type Target } from './wire.ts';

export type LoadTask =
  | {
      readonly kind: 'produce';
      readonly target: Target;
      readonly topic: string;
      readonly partitions: number;
      readonly acks: number;
      /** Records in each request. */
      readonly records: number;
      readonly recordBytes: number;
      /** Requests in flight. */
      readonly depth: number;
      readonly warmupMs: number;
      readonly windowMs: number;
    }
  | {
      readonly kind: 'consume';
      readonly target: Target;
      readonly topic: string;
      readonly partitions: number;
      readonly windowMs: number;
      readonly warmupMs: number;
      /** Whether the target is the raw server, which answers with frames of a fixed size and no records. */
      readonly isRaw: boolean;
    }
  | {
      readonly kind: 'latency';
      readonly target: Target;
      readonly topic: string;
      readonly acks: number;
      readonly recordBytes: number;
      readonly ratePerSecond: number;
      readonly windowMs: number;
      readonly warmupMs: number;
    };

export interface Throughput {
  readonly mibPerSecond: number;
  readonly requestsPerSecond: number;
  readonly recordsPerSecond: number;
}

export interface Latency {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly sent: number;
}

/**
 * A broker limits the requests in flight of each connection. With two connections it can read the requests of one while
 * it flushes those of the other.
 */
const CONNECTIONS = 2;

const produce = async (task: Extract<LoadTask, { kind: 'produce' }>): Promise<Throughput> => {
  let responses = 0;
  let failures = 0;
  const frames = Array.from({ length: task.partitions }, (_, p) =>
    produceFrame(task.topic, p, task.acks, task.records, task.recordBytes),
  );
  let next = 0;
  let isOver = false;
  const run = async (): Promise<void> => {
    const pending: Buffer[] = [];
    let isFlushing = false;
    const socket = await openConnection(task.target, (frame) => {
      responses += 1;
      if (frame.length > 16 && !isAccepted(frame)) failures += 1;
      if (!isOver) send();
    });
    const send = (): void => {
      pending.push(frames[next++ % frames.length]!);
      if (isFlushing) return;
      isFlushing = true;
      queueMicrotask(() => {
        isFlushing = false;
        socket.cork();
        for (const frame of pending.splice(0)) socket.write(frame);
        socket.uncork();
      });
    };
    for (let i = 0; i < Math.ceil(task.depth / CONNECTIONS); i++) send();
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, run));
  await sleep(task.warmupMs);
  const startedAt = performance.now();
  const before = responses;
  await sleep(task.windowMs);
  const requests = responses - before;
  const seconds = (performance.now() - startedAt) / 1000;
  isOver = true;
  if (failures > 0) throw new Error(`the broker rejected ${failures} produce requests`);
  return throughput(
    requests,
    requests * task.records,
    requests * task.records * task.recordBytes,
    seconds,
  );
};

/**
 * Reads the error code of a Produce v9 response: correlation id, tags, topics, name, partitions, index, error code. The
 * raw servers send zeros, which are read as a success.
 */
const isAccepted = (frame: Buffer): boolean => {
  const nameLength = frame[6]! - 1;
  return frame.readInt16BE(7 + nameLength + 1 + 4) === 0;
};

const consume = async (task: Extract<LoadTask, { kind: 'consume' }>): Promise<Throughput> => {
  const limits = { maxBytes: 50 * 1024 * 1024, partitionBytes: 1024 * 1024 };
  const offsets = new Array<number>(task.partitions).fill(0);
  let bytes = 0;
  let requests = 0;
  let isOver = false;
  let fetchNext: () => void = () => {};
  const socket = await openConnection(
    task.target,
    (frame) => {
      requests += 1;
      bytes += frame.length;
      if (!task.isRaw) {
        for (const partition of decodeFetch(frame).responses[0]?.partitions ?? []) {
          if (partition.errorCode !== 0) throw new Error(`fetch error ${partition.errorCode}`);
          let end = offsets[partition.partitionIndex]!;
          for (const batch of batchesIn(partition.records ?? new Uint8Array(0)))
            end = batch.nextOffset;
          // After the last record, the next fetch starts at the beginning again.
          offsets[partition.partitionIndex] = end >= partition.highWatermark ? 0 : end;
        }
      }
      if (!isOver) fetchNext();
    },
    4 * 1024 * 1024,
  );
  fetchNext = () => socket.write(fetchFrame(task.topic, offsets, limits));
  fetchNext();
  await sleep(task.warmupMs);
  const startedAt = performance.now();
  const before = { bytes, requests };
  await sleep(task.windowMs);
  const seconds = (performance.now() - startedAt) / 1000;
  isOver = true;
  return throughput(requests - before.requests, 0, bytes - before.bytes, seconds);
};

/**
 * An open loop: a request is sent when it is due, even if earlier ones have no response yet. Its latency starts at that
 * time, so a stall of the broker counts for each request that was due during the stall.
 */
const latency = async (task: Extract<LoadTask, { kind: 'latency' }>): Promise<Latency> => {
  const frame = produceFrame(task.topic, 0, task.acks, 1, task.recordBytes);
  const dueAt: number[] = [];
  let answered = 0;
  const samples: number[] = [];
  const intervalMs = 1000 / task.ratePerSecond;
  const startedAt = performance.now();
  const measuredFrom = startedAt + task.warmupMs;
  const endsAt = measuredFrom + task.windowMs;
  const socket = await openConnection(task.target, () => {
    const due = dueAt[answered++]!;
    if (due >= measuredFrom) samples.push(performance.now() - due);
  });
  let sent = 0;
  await new Promise<void>((resolve) => {
    const tick = (): void => {
      const now = performance.now();
      while (startedAt + sent * intervalMs <= now) {
        dueAt.push(startedAt + sent * intervalMs);
        socket.write(frame);
        sent += 1;
      }
      if (now < endsAt) setImmediate(tick);
      else resolve();
    };
    tick();
  });
  while (answered < sent) await sleep(5);
  return {
    p50Ms: round(quantile(samples, 0.5), 3),
    p99Ms: round(quantile(samples, 0.99), 3),
    p999Ms: round(quantile(samples, 0.999), 3),
    sent: samples.length,
  };
};

const throughput = (
  requests: number,
  records: number,
  bytes: number,
  seconds: number,
): Throughput => ({
  mibPerSecond: round(bytes / seconds / 1024 / 1024, 1),
  requestsPerSecond: Math.round(requests / seconds),
  recordsPerSecond: Math.round(records / seconds),
});

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const task = JSON.parse(process.argv[2]!) as LoadTask;
const result =
  task.kind === 'produce'
    ? await produce(task)
    : task.kind === 'consume'
      ? await consume(task)
      : await latency(task);
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0));
