/**
 * A benchmark program with many clients in small rooms, and one that publishes to all rooms at a fixed rate. It takes a
 * `MembersTask` as its argument and prints a `MembersResult`, both in JSON. It fails if a message is lost or repeated.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../support/until.ts';
import { cpuMs, residentMiB } from './processes.ts';
import { roomName } from './room-app.ts';
import { roomClientsFor, type Message, type RoomServerAddress } from './room-clients.ts';
import { quantile } from './statistics.ts';

export interface MembersTask extends RoomServerAddress {
  /** The process of the server. */
  readonly pid: number;
  /** A multiple of `rooms`. */
  readonly clients: number;
  readonly rooms: number;
  readonly messagesPerSecond: number;
  readonly warmupMs: number;
  readonly windowMs: number;
}

/** CPU time and memory are those of the server, except for `clientsCpuMicros`. */
export interface MembersResult {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly deliveryCpuMicros: number;
  readonly clientsCpuMicros: number;
  readonly joinCpuMs: number;
  readonly clientKiB: number;
  readonly idleCpuPercent: number;
  readonly loadedMiB: number;
}

const CONNECTING_MAX = 50;
const SETTLE_MS = 1000;
/** The JSON of a message then has about 200 bytes. */
const PADDING = 'x'.repeat(160);
/** A prime, so that all rooms take turns, and neighbours do not follow each other. */
const ROOM_STRIDE = 7919;

const task = JSON.parse(process.argv[2]!) as MembersTask;
const clients = roomClientsFor(task);
const memoryMiB = (): number => residentMiB(task.pid)!;
let delaysMs: number[] = [];

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = cpuMs(task.pid);
  await work();
  return cpuMs(task.pid) - before;
}

function join(client: number): Promise<void> {
  let lastMs = 0;
  return clients.member(roomName(client % task.rooms), `user-${client}`, ({ sentMs }: Message) => {
    if (sentMs <= lastMs) throw new Error('a message was repeated or out of order');
    lastMs = sentMs;
    delaysMs.push(performance.now() - sentMs);
  });
}

async function joinAll(): Promise<void> {
  for (let first = 0; first < task.clients; first += CONNECTING_MAX) {
    const length = Math.min(CONNECTING_MAX, task.clients - first);
    await Promise.all(Array.from({ length }, (_, at) => join(first + at)));
  }
  await sleep(SETTLE_MS);
}

/** Sends the messages that are due, also those that are late because this process was busy. */
async function publishFor(durationMs: number): Promise<void> {
  const total = Math.ceil((durationMs / 1000) * task.messagesPerSecond);
  const answers: Promise<unknown>[] = [];
  delaysMs = [];
  for (const startMs = performance.now(); answers.length < total; await sleep(1)) {
    const due = Math.min(total, ((performance.now() - startMs) / 1000) * task.messagesPerSecond);
    while (answers.length < due) {
      const room = roomName((answers.length * ROOM_STRIDE) % task.rooms);
      answers.push(publish(room, { sentMs: performance.now(), padding: PADDING }));
    }
  }
  await Promise.all(answers);
  await until(() => delaysMs.length === (total * task.clients) / task.rooms);
}

const publish = await clients.publisher();
const emptyMiB = memoryMiB();
const joinCpuMs = (await cpuMsOf(joinAll)) / task.clients;
const clientKiB = ((memoryMiB() - emptyMiB) * 1024) / task.clients;
const idleMs = task.windowMs / 2;
const idleCpuPercent = (100 * (await cpuMsOf(() => sleep(idleMs)))) / idleMs;
await publishFor(task.warmupMs);
const ownCpuMs = cpuMs(process.pid);
const loadCpuMs = await cpuMsOf(() => publishFor(task.windowMs));
const result: MembersResult = {
  p50Ms: quantile(delaysMs, 0.5),
  p99Ms: quantile(delaysMs, 0.99),
  deliveryCpuMicros: (1000 * loadCpuMs) / delaysMs.length,
  clientsCpuMicros: (1000 * (cpuMs(process.pid) - ownCpuMs)) / delaysMs.length,
  joinCpuMs,
  clientKiB,
  idleCpuPercent,
  loadedMiB: memoryMiB(),
};
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0));
