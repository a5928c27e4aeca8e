/**
 * A benchmark program that measures how long new records take to reach many consumers. The consumers all read from the
 * end of one topic, while a producer writes to it at a fixed rate. The program takes a `FollowTask` as its argument and
 * prints a `FollowResult`, both in JSON.
 */
import type { Endpoint } from '@odradek/ports';
import { listOffsetsRequest, listOffsetsResponse } from '@odradek/protocol';
import { followKafka, followNats, type OnRecord } from './light-follower.ts';
import { openLightLink, type LightLink, type LinkTarget } from './light-link.ts';
import { Histogram, round } from './statistics.ts';
import { ask, produceFrame } from './wire.ts';

export interface FollowTask {
  readonly protocol: 'kafka' | 'nats';
  readonly endpoint: LinkTarget;
  /** Where the writer connects, over TCP. */
  readonly writeTo: Endpoint;
  /** The topic, or the subject of NATS. */
  readonly topic: string;
  readonly followers: number;
  readonly recordBytes: number;
  readonly ratePerSecond: number;
  /** Records that are sent before the measured ones. */
  readonly warmupRecords: number;
  readonly records: number;
}

export interface FollowResult {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

const LATEST = -1;
const CONNECTING_MAX = 50;
const END_TIMEOUT_MS = 60_000;

const task = JSON.parse(process.argv[2]!) as FollowTask;
const total = task.warmupRecords + task.records;
const sentAtMs: number[] = [];
const latencies = new Histogram();
let missing = task.followers * total;
let allReceived: () => void = () => {};
const isOver = new Promise<void>((resolve) => (allReceived = resolve));

const onRecord: OnRecord = (position) => {
  if (position >= task.warmupRecords) latencies.add(performance.now() - sentAtMs[position]!);
  if (--missing === 0) allReceived();
};

/** Connects the clients in small groups, because a server has room for only some new connections at a time. */
async function connectAll(follow: () => Promise<LightLink>): Promise<void> {
  for (let n = 0; n < task.followers; n += CONNECTING_MAX) {
    const count = Math.min(CONNECTING_MAX, task.followers - n);
    await Promise.all(Array.from({ length: count }, follow));
  }
}

/** Returns a function that sends the next record. */
async function openWriter(): Promise<(position: number) => void> {
  const link = await openLightLink(task.writeTo, () => {});
  if (task.protocol === 'kafka') {
    const frame = produceFrame(task.topic, 0, 1, 1, task.recordBytes);
    return () => link.send(frame);
  }
  const head = Buffer.from(`PUB ${task.topic} ${task.recordBytes}\r\n`);
  link.send(Buffer.from('CONNECT {"verbose":false}\r\n'));
  return (position) => {
    const message = Buffer.alloc(head.length + task.recordBytes + 2);
    message.set(head);
    message.writeUInt32BE(position, head.length);
    message.write('\r\n', head.length + task.recordBytes);
    link.send(message);
  };
}

async function endOffset(): Promise<number> {
  const api = { request: listOffsetsRequest, response: listOffsetsResponse };
  const { topics } = await ask(task.writeTo, api, 7, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: task.topic, partitions: [{ partitionIndex: 0, timestamp: LATEST }] }],
  });
  return topics[0]!.partitions[0]!.offset;
}

/** Sends the records that are due, also those that are late because this process was busy. */
async function writeAll(write: (position: number) => void): Promise<void> {
  const intervalMs = 1000 / task.ratePerSecond;
  const startedMs = performance.now();
  while (sentAtMs.length < total) {
    const nowMs = performance.now();
    const due = Math.min(total, Math.floor((nowMs - startedMs) / intervalMs) + 1);
    while (sentAtMs.length < due) write(sentAtMs.push(nowMs) - 1);
    await new Promise((resolve) => setTimeout(resolve, intervalMs / 2));
  }
}

const write = await openWriter();
const start = task.protocol === 'kafka' ? await endOffset() : 0;
await connectAll(() =>
  task.protocol === 'kafka'
    ? followKafka(task.endpoint, task.topic, start, onRecord)
    : followNats(task.endpoint, task.topic, onRecord),
);
await writeAll(write);
setTimeout(() => {
  throw new Error(`${missing} records did not arrive within ${END_TIMEOUT_MS} ms`);
}, END_TIMEOUT_MS).unref();
await isOver;
const result: FollowResult = {
  p50Ms: round(latencies.quantile(0.5), 1),
  p99Ms: round(latencies.quantile(0.99), 1),
  maxMs: round(latencies.quantile(1), 1),
};
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0));
