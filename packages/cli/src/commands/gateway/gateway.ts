/**
 * `odradek gateway`: starts a gateway, a server that forwards the requests of clients to a Kafka cluster. By default
 * the gateway accepts only WebSocket connections, which web pages use. The gateway runs until a signal stops it.
 */
import { applyListenerFlags, readConfigEntries, startGateway } from '@odradek/node';
import type { ConfigEntry, RunningGateway } from '@odradek/node';
import { openCluster, readAccess } from '../../connection/connect.ts';
import { createLogger, loadApp, untilStopped } from '../../host/serving.ts';
import type { LogOptions } from '../../host/serving.ts';
import { OWN_VARIABLES } from '../../connection/settings.ts';
import type { ConnectOptions } from '../../connection/settings.ts';
import { UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface GatewayOptions extends ConnectOptions, LogOptions {
  readonly app?: string;
  readonly dataDir?: string;
  readonly host?: string;
  readonly httpPort?: number;
  readonly port?: number;
  readonly config?: readonly string[];
  readonly set?: readonly string[];
  readonly json?: boolean;
  readonly acls?: string;
  readonly forwardLogins?: boolean;
  readonly pause?: string;
}

const FORWARD_LOGINS = 'odradek.gateway.forward.logins';
const PAUSED = 'odradek.gateway.paused.topics';
/** By default a gateway listens for WebSockets only, because it is made for browser pages. */
const LISTENERS = { key: 'listeners', value: 'WS://127.0.0.1:9094', origin: 'default' };

export async function gateway(options: GatewayOptions, world: World): Promise<number> {
  if (options.dataDir !== undefined && options.app === undefined)
    throw new UsageError('--data-dir works only with --app: without one, a gateway stores nothing');
  const access = await readAccess(world, options);
  const running = await startGateway({
    entries: await readEntries(options, world),
    app: await loadApp(options),
    dataDir: options.dataDir,
    logger: createLogger(options, world),
    connect: (sasl = access.sasl) => openCluster({ ...access, sasl }, 'odradek-gateway'),
    acls: options.acls === undefined ? undefined : await readText(options.acls, world),
  });
  const stopped = untilStopped(running, world).finally(world.tuneHeapGrowth());
  stopped.catch(() => {});
  if (options.json) await world.stdout.write(`${JSON.stringify(describe(running))}\n`);
  else if (!options.quiet) await world.stdout.write(banner(running, world));
  return stopped;
}

async function readText(path: string, world: World): Promise<string> {
  const text = await world.readFile(path);
  if (text === undefined) throw new UsageError(`--acls: the file ${path} does not exist`);
  return text;
}

async function readEntries(
  { config, set, host, port, httpPort, forwardLogins, pause }: GatewayOptions,
  { environment }: World,
): Promise<readonly ConfigEntry[]> {
  const entries = await readConfigEntries({
    files: config ?? [],
    environment,
    environmentExceptions: OWN_VARIABLES,
    flags: [
      ...(forwardLogins
        ? [{ key: FORWARD_LOGINS, value: 'true', origin: '--forward-logins' }]
        : []),
      ...(pause === undefined ? [] : [{ key: PAUSED, value: pause, origin: '--pause' }]),
    ],
    set: set ?? [],
  });
  return applyListenerFlags([LISTENERS, ...entries], { host, port, httpPort });
}

const describe = ({ addresses: { websocket, rooms, kafka } }: RunningGateway): object => ({
  websocket,
  rooms,
  kafka: kafka && `${kafka.host}:${kafka.port}`,
  pid: process.pid,
});

function banner(
  { addresses: { websocket, rooms, kafka }, withoutLogin = [] }: RunningGateway,
  world: World,
): string {
  const lines = [
    rooms && `  Rooms      ${rooms}`,
    websocket && `  WebSocket  ${websocket}`,
    kafka && `  Kafka      ${kafka.host}:${kafka.port}`,
    ...withoutLogin.map((line) => `  No login   ${line}`),
  ].filter((line) => line !== undefined);
  return `\nodradek ${world.version}: the gateway listens\n\n${lines.join('\n')}\n\n`;
}
