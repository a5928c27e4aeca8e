/** Starts the servers that the benchmarks of rooms compare. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context } from './measurement.ts';
import { installWithGo, installWithNpm } from './peer-install.ts';
import { freePort, spawnPinned, untilOpen, type Child } from './processes.ts';
import { startRoomBroker } from './room-app.ts';

export type Product = 'raw' | 'odradek' | 'socketIo' | 'centrifugo';

export interface RoomServerAddress {
  readonly product: Product;
  readonly url: string;
  /** A path from which a peer's client library is found. */
  readonly packages?: string;
}

const HOST = '127.0.0.1';

/** With `recovers`, a server that does not always keep messages for clients that reconnect does so. */
export type StartServer = (
  context: Context,
  recovers: boolean,
) => Promise<Child<RoomServerAddress>>;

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

const peerServer = ({ tools }: Context, port: number, recovers: boolean): string[] => [
  process.execPath,
  join(tools, 'room-peer-server.mjs'),
  String(port),
  recovers ? 'recovery' : 'plain',
];

const raw: StartServer = async (context, recovers) => {
  const port = await freePort();
  return listening(context, port, peerServer(context, port, recovers), { product: 'raw' });
};

const odradek: StartServer = async (context) => {
  const broker = await startRoomBroker(context, join(context.folder, 'data'));
  return { ...broker, ready: { product: 'odradek', url: broker.ready.rooms } };
};

const socketIo: StartServer = async (context, recovers) => {
  const packages = installWithNpm(context, 'socket.io@4.8.4', 'socket.io-client@4.8.4');
  const port = await freePort();
  const command = [...peerServer(context, port, recovers), packages];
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

/** By the names of their rows. */
export function roomServersOf({ peers }: Context): ReadonlyMap<string, StartServer> {
  const servers = new Map([
    ['raw ws', raw],
    ['odradek', odradek],
  ]);
  if (peers.has('socket.io')) servers.set('socket.io', socketIo);
  if (peers.has('centrifugo')) servers.set('centrifugo', centrifugo);
  return servers;
}
