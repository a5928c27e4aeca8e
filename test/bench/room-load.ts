/**
 * A benchmark program that loads a server of rooms with light clients. It takes a `RoomLoadTask` as its argument and
 * prints that kind's `RoomLoadResults`, both in JSON. It fails if a message is lost, repeated or out of order.
 */
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { until } from '../support/until.ts';
import { bytesFromPort, fetchedBytes, storedBytesAtStop } from './gateway-probe.ts';
import { watchHeapAt } from './heap-probe.ts';
import { LightMember } from './light-member.ts';
import { cpuMs, residentMiB, untilResting } from './processes.ts';
import { roomName } from './room-app.ts';
import type { RoomServerAddress } from './room-servers.ts';
import { inGroups, Traffic, type Burst, type Message, type Shape } from './room-traffic.ts';
import { quantile } from './statistics.ts';

/** CPU time and memory are those of the server, except for `generatorPercent`. */
export interface RoomLoadResults {
  readonly steady: Figures<
    'p50Ms' | 'p99Ms' | 'deliveryCpuMicros' | 'joinCpuMs' | 'clientKiB' | 'loadedMiB'
  > &
    Partial<Figures<'allocatedKB' | 'oldKB' | 'liveMB'>>;
  readonly writes: Figures<'writeCpuMicros' | 'kafkaCpuMicros' | 'p99Ms'>;
  readonly bytes: Figures<'fetchedBytes' | 'storedBytes' | 'receivedBytes'>;
  readonly rate: Figures<'perSecond' | 'generatorPercent'>;
  readonly idle: Figures<'cpuPercent'>;
  readonly reconnect: Figures<'totalMs' | 'clientCpuMs'>;
}

type Figures<Name extends string> = Readonly<Record<Name, number>>;

export interface RoomLoadTask extends RoomServerAddress, Shape {
  readonly kind: keyof RoomLoadResults;
  /** The process of the server. */
  readonly pid: number;
  readonly perSecond: number;
  readonly warmupMs: number;
  readonly windowMs: number;
  /** The result of an earlier search for the highest rate, which shortens this one. */
  readonly expectedPerSecond?: number | undefined;
}

const P99_MS_MAX = 100;
const FIRST_PER_SECOND = 4000;
/** The search ends when a rate that fails is at most this many times one that holds. */
const RATE_PRECISION = 1.08;
/** Of Odradek, Socket.IO and Centrifugo alike. */
const HEARTBEAT_MS = 25_000;
/** Lets the servers that run at the same time get their clients, and collect the garbage of that. */
const IDLE_SETTLE_MS = 15_000;
const OUTSIDERS = 100;
const MISSED_IN_ROOM = 2;
const CONNECTS_IN_TURN = 100;
const RECONNECT_TIMEOUT_MS = 60_000;

const task = JSON.parse(process.argv[2]!) as RoomLoadTask;
const traffic = new Traffic(task);

const servers = task.gateways ?? [task];

/** As a load balancer that knows nothing of rooms, but the same in every run. */
const serverOf = (client: number): { readonly url: string } =>
  servers[createHash('sha256').update(String(client)).digest().readUInt16BE() % servers.length]!;

async function joinAs(client: number, room: number): Promise<LightMember> {
  const member = new LightMember({ ...task, url: serverOf(client).url }, traffic, client, room);
  await member.connect();
  return member;
}

function publish(client: number, message: Message): void {
  const { protocol, room } = members[client]!;
  protocol.publish(room, message);
}

const burstOf = (perSecond: number, durationMs: number): Burst => ({
  perSecond,
  count: Math.ceil((perSecond * durationMs) / 1000),
  publish,
});

async function steady(): Promise<RoomLoadResults['steady']> {
  const joinCpuMs = (cpuMs(task.pid) - empty.cpuMs) / task.clients;
  const clientKiB = ((residentMiB(task.pid)! - empty.mib) * 1024) / task.clients;
  await traffic.delaysOf(burstOf(task.perSecond, task.warmupMs));
  const reportHeap = task.hasHeapProbe ? await watchHeapAt(task.url) : undefined;
  const beforeMs = cpuMs(task.pid);
  const burst = burstOf(task.perSecond, task.windowMs);
  const delaysMs = await traffic.delaysOf(burst);
  const result = {
    deliveryCpuMicros: (1000 * (cpuMs(task.pid) - beforeMs)) / delaysMs.length,
    loadedMiB: residentMiB(task.pid)!,
    p50Ms: quantile(delaysMs, 0.5),
    p99Ms: quantile(delaysMs, 0.99),
    joinCpuMs,
    clientKiB,
  };
  if (reportHeap === undefined) return result;
  const { allocatedBytes, oldBytes, liveBytes } = await reportHeap();
  return {
    ...result,
    allocatedKB: allocatedBytes / burst.count / 1000,
    oldKB: oldBytes / burst.count / 1000,
    liveMB: liveBytes / 1e6,
  };
}

async function writes(): Promise<RoomLoadResults['writes']> {
  const summedCpuMs = (): number => servers.reduce((sum, { pid }) => sum + cpuMs(pid), 0);
  await traffic.delaysOf(burstOf(task.perSecond, task.warmupMs));
  const [beforeMs, ofKafkaMs] = [summedCpuMs(), cpuMs(task.kafka!.pid)];
  const burst = burstOf(task.perSecond, task.windowMs);
  const delaysMs = await traffic.delaysOf(burst);
  return {
    writeCpuMicros: (1000 * (summedCpuMs() - beforeMs)) / burst.count,
    kafkaCpuMicros: (1000 * (cpuMs(task.kafka!.pid) - ofKafkaMs)) / burst.count,
    p99Ms: quantile(delaysMs, 0.99),
  };
}

/** For a write, summed over the gateways. */
async function bytes(): Promise<RoomLoadResults['bytes']> {
  const [warmup, burst] = [
    burstOf(task.perSecond, task.warmupMs),
    burstOf(task.perSecond, task.windowMs),
  ];
  await traffic.delaysOf(warmup);
  const [fetched, received] = [await fetchedBytes(servers), bytesFromPort(task.kafka!.port)];
  await traffic.delaysOf(burst);
  const read = {
    receivedBytes: (bytesFromPort(task.kafka!.port) - received) / burst.count,
    fetchedBytes: ((await fetchedBytes(servers)) - fetched) / burst.count,
  };
  for (const member of members.splice(0)) member.disconnect();
  return {
    ...read,
    storedBytes: (await storedBytesAtStop(servers)) / (warmup.count + burst.count),
  };
}

/** Undefined if the p99 is too high at this rate. */
async function tryRate(perSecond: number): Promise<RoomLoadResults['rate'] | undefined> {
  const burst = burstOf(perSecond, task.windowMs);
  let lateLeft = (0.01 * burst.count * task.clients) / task.rooms;
  traffic.onDelay = (delayMs) => void (delayMs >= P99_MS_MAX && lateLeft--);
  const [startMs, ownMs] = [performance.now(), cpuMs(process.pid)];
  await traffic.send({ ...burst, isHopeless: () => lateLeft < 0 });
  const generatorPercent = (100 * (cpuMs(process.pid) - ownMs)) / (performance.now() - startMs);
  await traffic.untilDelivered();
  return lateLeft < 0 ? undefined : { perSecond: Math.round(perSecond), generatorPercent };
}

async function rate(): Promise<RoomLoadResults['rate']> {
  const { expectedPerSecond } = task;
  await traffic.delaysOf(burstOf(FIRST_PER_SECOND, task.warmupMs));
  let best: RoomLoadResults['rate'] = { perSecond: 0, generatorPercent: 0 };
  let failed = Infinity;
  let next = expectedPerSecond ?? FIRST_PER_SECOND;
  let factor = expectedPerSecond === undefined ? 2 : RATE_PRECISION;
  while (failed > RATE_PRECISION * (best.perSecond + 1)) {
    if (next < 100) throw new Error(`the p99 is above ${P99_MS_MAX} ms at every rate`);
    // A single pause of the machine must not end the search.
    const result = (await tryRate(next)) ?? (await tryRate(next));
    if (result === undefined) failed = next;
    else best = result;
    if (failed === Infinity) next *= factor;
    else next = best.perSecond === 0 ? next / factor : Math.sqrt(best.perSecond * failed);
    factor = Math.min(2, factor ** 2);
  }
  return best;
}

async function idle(): Promise<RoomLoadResults['idle']> {
  await sleep(IDLE_SETTLE_MS);
  const beforeMs = cpuMs(task.pid);
  await sleep(HEARTBEAT_MS);
  return { cpuPercent: (100 * (cpuMs(task.pid) - beforeMs)) / HEARTBEAT_MS };
}

async function reconnect(): Promise<RoomLoadResults['reconnect']> {
  const { clients, rooms } = task;
  const oneToEachRoom: Burst = { perSecond: FIRST_PER_SECOND, count: rooms, publish };
  // Socket.IO recovers only a client that has had a message.
  await traffic.delaysOf(oneToEachRoom);
  for (const member of members) member.disconnect();
  // By then the server has noticed that its clients are gone.
  await untilResting(task.pid);
  const outsiders = await inGroups(OUTSIDERS, (at) => joinAs(clients + at, rooms + at));
  await traffic.send({
    ...oneToEachRoom,
    count: MISSED_IN_ROOM * rooms,
    publish: (client, message) =>
      outsiders[client % OUTSIDERS]!.protocol.publish(roomName(client % rooms), message),
  });
  await traffic.untilAnswered();
  for (const outsider of outsiders) outsider.disconnect();
  await untilResting(task.pid);

  const [startMs, beforeMs] = [performance.now(), cpuMs(task.pid)];
  let [endMs, joined] = [startMs, 0];
  traffic.onDelay = () => (endMs = performance.now());
  for (const [at, member] of members.entries()) {
    void member.connect().then(() => ([endMs, joined] = [performance.now(), joined + 1]));
    if (at % CONNECTS_IN_TURN === 0) await nextTurn();
  }
  await until(() => joined === clients && traffic.missing === 0, RECONNECT_TIMEOUT_MS).catch(
    (cause: unknown) => {
      throw new Error(
        `${joined} clients have joined, and ${traffic.missing} deliveries are missing`,
        { cause },
      );
    },
  );
  const result = { totalMs: endMs - startMs, clientCpuMs: (cpuMs(task.pid) - beforeMs) / clients };
  await traffic.delaysOf(oneToEachRoom);
  return result;
}

const empty = { cpuMs: cpuMs(task.pid), mib: residentMiB(task.pid)! };
const members = await inGroups(task.clients, (client) => joinAs(client, client % task.rooms));
const result = await { steady, writes, bytes, rate, idle, reconnect }[task.kind]();
for (const member of members) member.disconnect();
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0));
