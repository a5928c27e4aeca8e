/** Measures a chat: many clients in small rooms. Each measurement starts a new server, and one is alive at a time. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { installWithGo, installWithNpm } from './peer-install.ts';
import { freePort, spawnPinned, untilOpen, type Child } from './processes.ts';
import { runProgram } from './programs.ts';
import { startRoomBroker } from './room-app.ts';
import type { RoomServerAddress } from './room-clients.ts';
import type { MembersResult, MembersTask } from './room-members.ts';

const SHAPE = { clients: 2000, rooms: 500, messagesPerSecond: 1000, warmupMs: 4000 };
const NAME = '2,000 clients in 500 rooms';
const HOST = '127.0.0.1';

const FIGURES: readonly (readonly [keyof MembersResult, string, string])[] = [
  ['p50Ms', 'latency p50', 'ms'],
  ['p99Ms', 'latency p99', 'ms'],
  ['deliveryCpuMicros', 'CPU time for a delivery', 'µs'],
  ['clientsCpuMicros', 'CPU time of the clients for a delivery', 'µs'],
  ['loadedMiB', 'memory under load', 'MiB'],
  ['joinCpuMs', 'CPU time for a new client', 'ms'],
  ['clientKiB', 'memory for a client', 'KiB'],
  ['idleCpuPercent', 'CPU time without messages', '%'],
];

type StartServer = (context: Context) => Promise<Child<RoomServerAddress>>;

async function listening(
  { serverCore }: Context,
  port: number,
  [program, ...args]: readonly string[],
  address: Omit<RoomServerAddress, 'url'>,
): Promise<Child<RoomServerAddress>> {
  const child = spawnPinned(serverCore, program!, args);
  await untilOpen({ host: HOST, port }).catch(async (error: unknown) => {
    await child.stop();
    throw error;
  });
  return { ...child, ready: { ...address, url: `ws://${HOST}:${port}` } };
}

const peerServer = ({ tools }: Context, port: number): string[] => [
  process.execPath,
  join(tools, 'room-peer-server.mjs'),
  String(port),
];

const raw: StartServer = async (context) => {
  const port = await freePort();
  return listening(context, port, peerServer(context, port), { product: 'raw' });
};

const odradek: StartServer = async (context) => {
  const broker = await startRoomBroker(context, join(context.folder, 'data'));
  return { ...broker, ready: { product: 'odradek', url: broker.ready.rooms } };
};

const socketIo: StartServer = async (context) => {
  const packages = installWithNpm(context, 'socket.io@4.8.4', 'socket.io-client@4.8.4');
  const port = await freePort();
  const command = [...peerServer(context, port), packages];
  return listening(context, port, command, { product: 'socketIo', packages });
};

const centrifugo: StartServer = async (context) => {
  const module = 'github.com/centrifugal/centrifugo/v6';
  const program = installWithGo(context, 'centrifugo', module, 'v6.9.1');
  const packages = installWithNpm(context, 'centrifuge@5.7.4');
  const port = await freePort();
  const file = join(context.folder, 'centrifugo.json');
  const history = { history_size: 100, history_ttl: '300s', force_recovery: true };
  const config = {
    http_server: { address: HOST, port },
    usage_stats: { disabled: true },
    log: { level: 'error' },
    client: { insecure: true },
    channel: { without_namespace: history },
  };
  writeFileSync(file, JSON.stringify(config));
  return listening(context, port, [program, '-c', file], { product: 'centrifugo', packages });
};

async function measure(context: Context, startServer: StartServer): Promise<MembersResult> {
  const server = await startServer(context);
  try {
    const { windowMs } = context;
    const task: MembersTask = { ...SHAPE, ...server.ready, pid: server.process.pid!, windowMs };
    return await runProgram(context, 'room-members', [JSON.stringify(task)], 1);
  } finally {
    await server.stop();
  }
}

export async function rooms(context: Context): Promise<Measurement[]> {
  const servers = new Map([
    ['raw ws', raw],
    ['odradek', odradek],
  ]);
  if (context.peers.has('socket.io')) servers.set('socket.io', socketIo);
  if (context.peers.has('centrifugo')) servers.set('centrifugo', centrifugo);
  const sides = [...servers].map(([side, start]) => ({
    side,
    start,
    results: [] as MembersResult[],
  }));
  for (let round = 0; round < context.rounds; round++)
    for (const { side, start, results } of sides) {
      results.push(await inOwnFolder(context, (own) => measure(own, start)));
      const figures = FIGURES.map(([key]) => `${key} ${results.at(-1)![key].toFixed(2)}`);
      context.progress(`   ${side}: ${figures.join(', ')}`);
    }
  return FIGURES.flatMap(([key, figure, unit]) => {
    const samples = sides.map(({ side, results }) => ({
      side,
      samples: results.map((it) => it[key]),
    }));
    const rows = compare(`${NAME}: ${figure}`, unit, samples);
    // The raw server uses no CPU time without messages, so there is no ratio to it.
    return key === 'idleCpuPercent' ? rows.map(({ ratio: _, ratioTo: __, ...row }) => row) : rows;
  });
}
