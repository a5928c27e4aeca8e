/**
 * Runs the benchmarks, which compare several servers or clients. scripts/bench.mjs starts this program, and
 * explains its options.
 *
 * Each name after --only is a scenario. A scenario runs for several rounds, and in each round measures the competing
 * servers or clients one after the other. Most scenarios also measure a baseline program that does only the minimum of
 * work, to show the best result that this machine allows. The output shows each competitor's median over all rounds,
 * and ratios between the competitors.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { actors, millionActors } from './actors-scenario.ts';
import { amqp } from './amqp-scenario.ts';
import { besideZero, relationsBesideZero } from './beside-zero-scenario.ts';
import { clients } from './client-scenario.ts';
import { failover, replication, scale } from './cluster-scenario.ts';
import { consume } from './consume-scenario.ts';
import { deploys } from './deploy-scenario.ts';
import { encryption } from './encryption-scenario.ts';
import { files } from './files-scenario.ts';
import { follow } from './follow-scenario.ts';
import { idle } from './idle-scenario.ts';
import { latency } from './latency-scenario.ts';
import { inOwnFolder, PEERS, type Context, type Measurement, type Peer } from './measurement.ts';
import { millionRooms } from './million-rooms-scenario.ts';
import { millionRows } from './million-rows-scenario.ts';
import { openQueries } from './open-queries-scenario.ts';
import { openRelations } from './open-relations-scenario.ts';
import { mutations } from './mutations-scenario.ts';
import { partitions } from './partitions-scenario.ts';
import { postgres, postgresBulk, postgresWrites } from './postgres-scenario.ts';
import { produce } from './produce-scenario.ts';
import { profiles } from './profile-scenario.ts';
import { queue } from './queue-scenario.ts';
import { restarts } from './restart-scenario.ts';
import {
  rooms,
  roomsClients,
  roomsCursors,
  roomsGateways,
  roomsGatewaysBusy,
  roomsIdle,
  roomsRate,
  roomsReconnect,
} from './rooms-scenario.ts';
import { rowCost, rowReads } from './row-cost-scenario.ts';
import { coldStart, idleMemory } from './start-scenario.ts';
import { round } from './statistics.ts';
import { storedQueries } from './stored-queries-scenario.ts';
import { streams, streamsReads } from './streams-scenario.ts';
import { tools } from './tools-scenario.ts';
import { tracker } from './tracker-scenario.ts';
import { zookeeper } from './zookeeper-scenario.ts';

interface Options {
  readonly root: string;
  readonly commit: string;
  readonly otherCommand?: string;
  readonly rounds: string;
  readonly seconds: string;
  readonly 'room-seconds': string;
  readonly only?: string;
  readonly peer?: string;
  readonly out?: string;
  readonly keep: boolean;
}

const values = JSON.parse(process.argv[2]!) as Options;
const startedAt = new Date().toISOString();

const folder = mkdtempSync(join(tmpdir(), 'odradek-bench-'));
const context: Context = {
  root: values.root,
  tools: dirname(process.argv[1]!),
  folder,
  serverCore: 0,
  rounds: Number(values.rounds),
  windowMs: Number(values.seconds) * 1000,
  roomWindowMs: Number(values['room-seconds']) * 1000,
  peers: peersIn(values.peer),
  otherCommand: values.otherCommand,
  progress: (line) => process.stderr.write(`${line}\n`),
};

/** The keys are the values of the option --only. */
const SCENARIOS: Readonly<Record<string, (context: Context) => Promise<Measurement[]>>> = {
  produce,
  consume,
  tools,
  encryption,
  latency,
  start: coldStart,
  memory: idleMemory,
  partitions,
  client: clients,
  queue,
  amqp,
  zookeeper,
  follow,
  idle,
  rooms,
  'rooms-rate': roomsRate,
  'rooms-idle': roomsIdle,
  'rooms-reconnect': roomsReconnect,
  deploy: deploys,
  'rooms-cursors': roomsCursors,
  'rooms-gateways': roomsGateways,
  'rooms-gateways-busy': roomsGatewaysBusy,
  'rooms-clients': roomsClients,
  'million-rooms': millionRooms,
  'million-rows': millionRows,
  'row-cost': rowCost,
  'row-reads': rowReads,
  'open-queries': openQueries,
  'open-relations': openRelations,
  streams,
  'streams-reads': streamsReads,
  files,
  actors,
  'million-actors': millionActors,
  mutations,
  postgres,
  'postgres-writes': postgresWrites,
  'postgres-bulk': postgresBulk,
  'beside-zero': besideZero,
  'relations-beside-zero': relationsBesideZero,
  'stored-queries': storedQueries,
  tracker,
  restarts,
  replication,
  failover,
  scale,
  profiles,
};
const selected = values.only?.split(',');
const measurements: Measurement[] = [];
try {
  const unknown = selected?.find((name) => !(name in SCENARIOS));
  if (unknown !== undefined)
    throw new Error(
      `--only ${unknown} is unknown. Use one or more of: ${Object.keys(SCENARIOS).join(',')}`,
    );
  for (const [name, run] of Object.entries(SCENARIOS)) {
    if (selected !== undefined && !selected.includes(name)) continue;
    context.progress(`== ${name}`);
    for (const measurement of await inOwnFolder(context, run)) {
      measurements.push(measurement);
      context.progress(row(measurement));
    }
    // A later scenario may fail.
    if (values.keep) save();
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

save();
process.stdout.write(`\n${measurements.map(row).join('\n')}\n`);

function save(): void {
  if (values.out === undefined) return;
  const machine = {
    cores: cpus().length,
    model: cpus()[0]?.model,
    memoryGiB: round(totalmem() / 2 ** 30, 1),
    node: process.version,
  };
  const { rounds, windowMs } = context;
  const method = { machine, rounds, windowMs, commit: values.commit, run: startedAt };
  mkdirSync(dirname(values.out), { recursive: true });
  const lines = new Map<string, string[]>(values.keep ? linesByName(values.out) : []);
  for (const { name } of measurements) lines.set(name, []);
  for (const it of measurements)
    lines.get(it.name)!.push(JSON.stringify({ ...it, ...method, ...it }));
  writeFileSync(values.out, `${[...lines.values()].flat().join('\n')}\n`);
}

function peersIn(names: string | undefined): ReadonlySet<Peer> {
  const peers = (names?.split(',') ?? []) as Peer[];
  const unknown = peers.find((name) => !PEERS.includes(name));
  if (unknown !== undefined)
    throw new Error(`--peer ${unknown} is unknown. Use one or more of: ${PEERS.join(',')}`);
  return new Set(peers);
}

function linesByName(file: string): Map<string, string[]> {
  const lines = new Map<string, string[]>();
  for (const line of readFileSync(file, 'utf8').trim().split('\n')) {
    const { name } = JSON.parse(line) as Measurement;
    lines.set(name, [...(lines.get(name) ?? []), line]);
  }
  return lines;
}

function row({ name, side, unit, median, low, high, ratioTo, ratio }: Measurement): string {
  const figures = `${String(median).padStart(10)} ${unit.padEnd(7)} (${low} to ${high})`;
  return `${name.padEnd(34)} ${side.padEnd(18)} ${figures.padEnd(44)} ${ratioTo === undefined ? '' : `${ratio} of ${ratioTo}`}`;
}
