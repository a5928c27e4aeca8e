/** Starts the servers that the benchmarks of rooms compare. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../support/until.ts';
import { startKafka } from './apache-kafka.ts';
import { metricOfEach } from './gateway-probe.ts';
import type { Context } from './measurement.ts';
import { installWithGo, installWithNpm } from './peer-install.ts';
import { freePort, spawnPinned, untilOpen, type Child } from './processes.ts';
import { ASYNCHRONOUS_RULES, RULES_WITH_PRESENCE, startAppServer, withSchema } from './room-app.ts';

export type Product = 'raw' | 'odradek' | 'socketIo' | 'centrifugo';

export interface RoomServerAddress {
  readonly product: Product;
  readonly url: string;
  /** A path from which a peer's client library is found. */
  readonly packages?: string;
  /** Whether the server has `answerAboutHeap`. */
  readonly hasHeapProbe?: boolean;
  /** All servers, if the clients are spread over several. */
  readonly gateways?: readonly { readonly url: string; readonly pid: number }[];
  readonly kafka?: { readonly port: number; readonly pid: number };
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
  const command = [...peerServer(context, port, recovers), 'raw'];
  return listening(context, port, command, { product: 'raw' });
};

const durable: StartServer = async (context, recovers) => {
  const port = await freePort();
  const command = [...peerServer(context, port, recovers), 'durable', join(context.folder, 'ring')];
  return listening(context, port, command, { product: 'raw', hasHeapProbe: true });
};

const odradek: StartServer = async (context) => {
  const server = await startAppServer(context);
  return { ...server, ready: { product: 'odradek', url: server.ready, hasHeapProbe: true } };
};

const odradekWithChecks: StartServer = async (context) => {
  const app = { rules: ASYNCHRONOUS_RULES, topicOptions: withSchema(context.root) };
  const server = await startAppServer(context, app);
  return { ...server, ready: { product: 'odradek', url: server.ready, hasHeapProbe: true } };
};

export const odradekWithPresence: StartServer = async (context) => {
  const server = await startAppServer(context, { rules: RULES_WITH_PRESENCE });
  return { ...server, ready: { product: 'odradek', url: server.ready } };
};

const SHARES = 8;

async function untilEven(gateways: readonly { readonly url: string }[]): Promise<void> {
  const owned = (): Promise<number[]> =>
    metricOfEach(gateways, 'odradek_rooms_shares{role="owner"}');
  await until(async () => (await owned()).every((count) => count === SHARES / gateways.length));
}

/** With `sharing` they are peers. The gateways share the servers' core. A new Apache Kafka shares the other with the clients. */
export const gatewaysOnKafka =
  (count: number, sharing?: { readonly standbys?: number }): StartServer =>
  async (context) => {
    const kafka = await startKafka(
      { ...context, serverCore: 1 },
      undefined,
      sharing && { 'num.partitions': String(SHARES) },
    );
    const config = {
      ...(sharing && {
        'odradek.rooms.peers.port': 0,
        'odradek.rooms.peers.secret': randomBytes(32).toString('hex'),
      }),
      ...(sharing?.standbys !== undefined && { 'odradek.rooms.peers.standbys': sharing.standbys }),
    };
    const brokers = `${kafka.target.host}:${kafka.target.port}`;
    const servers: Child<string>[] = [];
    const stop = async (): Promise<void> => {
      await Promise.all([...servers, kafka].map((it) => it.stop()));
    };
    try {
      while (servers.length < count)
        servers.push(await startAppServer(context, { brokers, config }));
      if (sharing) await untilEven(servers.map(({ ready }) => ({ url: ready })));
    } catch (error) {
      await stop();
      throw error;
    }
    const gateways = servers.map((it) => ({ url: it.ready, pid: it.process.pid! }));
    const { process, ready: url } = servers[0]!;
    return {
      process,
      stop,
      ready: {
        product: 'odradek',
        url,
        gateways,
        kafka: { port: kafka.target.port, pid: kafka.process.pid! },
      },
    };
  };

const socketIo: StartServer = async (context, recovers) => {
  const packages = installWithNpm(context, 'socket.io@4.8.4', 'socket.io-client@4.8.4');
  const port = await freePort();
  const command = [...peerServer(context, port, recovers), 'socket.io', packages];
  return listening(context, port, command, { product: 'socketIo', packages, hasHeapProbe: true });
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

const LIMITS = { 'raw ws': raw, 'durable ws': durable };

/** By the names of their rows. The limit is the first. */
export function roomServersOf(
  { peers }: Context,
  limit: keyof typeof LIMITS,
): ReadonlyMap<string, StartServer> {
  const servers = new Map<string, StartServer>([
    [limit, LIMITS[limit]],
    ['odradek', odradek],
  ]);
  if (limit === 'durable ws') servers.set('odradek, schema and async rule', odradekWithChecks);
  if (peers.has('socket.io')) servers.set('socket.io', socketIo);
  if (peers.has('centrifugo')) servers.set('centrifugo', centrifugo);
  return servers;
}
