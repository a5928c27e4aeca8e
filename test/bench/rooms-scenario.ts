/** Measures a chat: many clients in small rooms. Each measurement starts a new server. */
import type { CursorResult, CursorTask } from './cursor-load.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { runProgram } from './programs.ts';
import type { RoomLoadResults, RoomLoadTask } from './room-load.ts';
import type { MembersResult, MembersTask } from './room-members.ts';
import {
  gatewaysOnKafka,
  odradekWithPresence,
  roomServersOf,
  type RoomServerAddress,
  type StartServer,
} from './room-servers.ts';

const MANY = { clients: 10_000, rooms: 2500, perSecond: 1000, warmupMs: 3000 };
const NAME = '10,000 clients in 2,500 rooms';

interface Plan<Result> {
  readonly name: string;
  readonly servers: ReadonlyMap<string, StartServer>;
  /** The key in the result, the title and the unit of each table. A server without that result has no row. */
  readonly tables: readonly (readonly [keyof Result & string, string, string])[];
  readonly recovers?: boolean;
  /** Whether all servers run at the same time. */
  readonly isParallel?: boolean;
  /** `earlier` is the same server's result in the round before. */
  readonly measure: (
    server: RoomServerAddress & { pid: number },
    earlier?: Result,
  ) => Promise<Result>;
}

async function compareServers<Result extends Partial<Record<keyof Result, number>>>(
  context: Context,
  { name, servers, tables, recovers = false, isParallel = false, measure }: Plan<Result>,
): Promise<Measurement[]> {
  const sides = [...servers].map(([side, start]) => ({
    side,
    start,
    results: [] as Result[],
  }));
  const run = (side: string, start: StartServer, results: Result[]): Promise<void> =>
    inOwnFolder(context, async (own) => {
      const server = await start(own, recovers);
      try {
        const result = await measure({ ...server.ready, pid: server.process.pid! }, results.at(-1));
        results.push(result);
        const figures = tables.map(([key]) => `${key} ${result[key]?.toFixed(2) ?? '-'}`);
        context.progress(`   ${side}: ${figures.join(', ')}`);
      } finally {
        await server.stop();
      }
    });
  for (let round = 0; round < context.rounds; round++) {
    const runs = sides.map(
      ({ side, start, results }) =>
        () =>
          run(side, start, results),
    );
    if (isParallel) await allEnded(runs.map((each) => each()));
    else for (const each of runs) await each();
  }
  return tables.flatMap(([key, title, unit]) =>
    compare(
      `${name}: ${title}`,
      unit,
      sides
        .map(({ side, results }) => ({
          side,
          samples: results.flatMap((it): number | [] => it[key] ?? []),
        }))
        .filter(({ samples }) => samples.length > 0),
    ),
  );
}

/** After a failure, too, so that no server is left running. */
async function allEnded(runs: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(runs);
  await Promise.all(runs);
}

function generate<Kind extends RoomLoadTask['kind']>(
  context: Context,
  kind: Kind,
  server: RoomServerAddress & { pid: number },
  more: Partial<RoomLoadTask> = {},
): Promise<RoomLoadResults[Kind]> {
  const task: RoomLoadTask = { ...MANY, ...server, kind, windowMs: context.windowMs, ...more };
  return runProgram(context, 'room-load', [JSON.stringify(task)], 1);
}

/** The window is long, so that full garbage collections fall into it. */
export async function rooms(context: Context): Promise<Measurement[]> {
  const method = { windowMs: context.roomWindowMs };
  const rows = await compareServers<RoomLoadResults['steady']>(context, {
    name: NAME,
    servers: roomServersOf(context, 'durable ws'),
    tables: [
      ['p50Ms', 'latency p50', 'ms'],
      ['p99Ms', 'latency p99', 'ms'],
      ['deliveryCpuMicros', 'CPU time for a delivery', 'µs'],
      ['joinCpuMs', 'CPU time for a new client', 'ms'],
      ['clientKiB', 'memory for a client', 'KiB'],
      ['loadedMiB', 'memory under load', 'MiB'],
      ['allocatedKB', 'allocated for a message', 'KB'],
      ['oldKB', 'reaches the old heap for a message', 'KB'],
      ['liveMB', 'live heap', 'MB'],
    ],
    // At this rate a JavaScript engine needs several seconds to compile the hot code.
    measure: (server) =>
      generate(context, 'steady', server, {
        warmupMs: context.windowMs,
        windowMs: method.windowMs,
      }),
  });
  return rows.map((row) => ({ ...row, ...method }));
}

export const roomsRate = (context: Context): Promise<Measurement[]> =>
  compareServers<RoomLoadResults['rate']>(context, {
    name: NAME,
    servers: roomServersOf(context, 'durable ws'),
    tables: [
      ['perSecond', 'highest rate', 'messages/s'],
      ['generatorPercent', 'CPU time of the generator at the highest rate', '%'],
    ],
    measure: (server, earlier) =>
      generate(context, 'rate', server, {
        warmupMs: 1500,
        windowMs: context.windowMs / 4,
        expectedPerSecond: earlier?.perSecond,
      }),
  });

export async function roomsIdle(context: Context): Promise<Measurement[]> {
  const rows = await compareServers<RoomLoadResults['idle']>(context, {
    name: NAME,
    servers: roomServersOf(context, 'raw ws'),
    tables: [['cpuPercent', 'CPU time without messages', '%']],
    isParallel: true,
    measure: (server) => generate(context, 'idle', server),
  });
  // The raw server has no heartbeat and may use no CPU time, so there is no ratio to it.
  return rows.map(({ ratio: _, ratioTo: __, ...row }) => row);
}

export const roomsReconnect = (context: Context): Promise<Measurement[]> =>
  compareServers<RoomLoadResults['reconnect']>(context, {
    name: '10,000 clients reconnect',
    servers: roomServersOf(context, 'durable ws'),
    tables: [
      ['totalMs', 'time until all have caught up', 'ms'],
      ['clientCpuMs', 'CPU time for a client', 'ms'],
    ],
    recovers: true,
    measure: (server) => generate(context, 'reconnect', server),
  });

export const roomsClients = (context: Context): Promise<Measurement[]> =>
  compareServers<MembersResult>(context, {
    name: 'client: 2,000 in 500 rooms',
    servers: roomServersOf(context, 'raw ws'),
    tables: [
      ['deliveryCpuMicros', 'CPU time for a delivery', 'µs'],
      ['clientKiB', 'memory for a client', 'KiB'],
      ['p50Ms', 'latency p50', 'ms'],
      ['p99Ms', 'latency p99', 'ms'],
    ],
    measure(server) {
      const shape = { clients: 2000, rooms: 500, windowMs: context.windowMs / 2 };
      const task: MembersTask = { ...MANY, ...server, ...shape };
      return runProgram(context, 'room-members', [JSON.stringify(task)], 1);
    },
  });

export const roomsCursors = (context: Context): Promise<Measurement[]> =>
  compareServers<CursorResult>(context, {
    name: '1,000 members move a cursor once a second',
    servers: new Map([['odradek', odradekWithPresence]]),
    tables: [
      ['cpuPercent', 'CPU time', '% of a core'],
      ['sentMBPerSecond', 'bytes sent in a second', 'MB'],
      ['messageP99Ms', 'latency p99 of a stored message', 'ms'],
      ['cursorP99Ms', 'latency p99 of a cursor', 'ms'],
    ],
    measure(server) {
      const { windowMs } = context;
      const task: CursorTask = { ...server, members: 1000, warmupMs: windowMs / 3, windowMs };
      return runProgram(context, 'cursor-load', [JSON.stringify(task)], 1);
    },
  });

export async function roomsGateways(context: Context): Promise<Measurement[]> {
  if (!context.peers.has('kafka')) {
    context.progress('   skipped: it needs --peer kafka');
    return [];
  }
  return [
    ...(await sharedBytes(context)),
    ...(await sharedWrites(context)),
    ...(await unsharedWrites(context)),
  ];
}

/** More than eight gateways on one core keep up with, so their batches are as large as at full load. */
export async function roomsGatewaysBusy(context: Context): Promise<Measurement[]> {
  if (!context.peers.has('kafka')) return [];
  const load = { ...gatewayLoad(context), perSecond: 3000, warmupMs: context.windowMs };
  return compareServers<RoomLoadResults['writes']>(context, {
    name: 'gateways at 3,000 writes a second',
    servers: new Map([
      ['one gateway', gatewaysOnKafka(1)],
      ['eight without peers', gatewaysOnKafka(8)],
      ['eight with peers', gatewaysOnKafka(8, {})],
    ]),
    tables: WRITE_TABLES,
    measure: (server) => generate(context, 'writes', server, load),
  });
}

/** The load for eight gateways, or a part of it. Each compiles its hot code by itself, so the warm-up is long. */
const gatewayLoad = ({ windowMs }: Context, part = 1): Partial<RoomLoadTask> => ({
  clients: 2000 * part,
  rooms: 500 * part,
  perSecond: 400 * part,
  warmupMs: 2 * windowMs,
});

const WRITE_TABLES: Plan<RoomLoadResults['writes']>['tables'] = [
  ['writeCpuMicros', 'summed CPU time for a write', 'µs'],
  ['kafkaCpuMicros', "Kafka's CPU time for a write", 'µs'],
  ['p99Ms', 'latency p99', 'ms'],
];

const unsharedWrites = (context: Context): Promise<Measurement[]> =>
  compareServers<RoomLoadResults['writes']>(context, {
    name: 'gateways on Apache Kafka',
    servers: new Map([
      ['one gateway', gatewaysOnKafka(1)],
      ['four gateways', gatewaysOnKafka(4)],
    ]),
    tables: WRITE_TABLES,
    measure: (server) => generate(context, 'writes', server, gatewayLoad(context)),
  });

const sharedWrites = (context: Context): Promise<Measurement[]> =>
  compareServers<RoomLoadResults['writes']>(context, {
    name: 'gateways that share, with the same load on each',
    servers: new Map([
      ['four gateways', gatewaysOnKafka(4, {})],
      ['eight gateways', gatewaysOnKafka(8, {})],
    ]),
    tables: WRITE_TABLES,
    measure: (server) =>
      generate(context, 'writes', server, gatewayLoad(context, server.gateways!.length / 8)),
  });

const sharedBytes = (context: Context): Promise<Measurement[]> =>
  compareServers<RoomLoadResults['bytes']>(context, {
    name: 'gateways that share, without standbys',
    servers: new Map([
      ['one gateway', gatewaysOnKafka(1, { standbys: 0 })],
      ['eight gateways', gatewaysOnKafka(8, { standbys: 0 })],
    ]),
    tables: [
      ['fetchedBytes', 'records fetched for a write', 'B'],
      ['storedBytes', 'stored for a write', 'B'],
      ['receivedBytes', 'all bytes from Kafka for a write', 'B'],
    ],
    measure: (server) => generate(context, 'bytes', server, gatewayLoad(context)),
  });
