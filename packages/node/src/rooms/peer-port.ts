/** The port on which a room server meets the app's other servers, and the way to theirs. */
import { setImmediate } from 'node:timers';
import {
  configOfListener,
  formatListener,
  parseListener,
  type BrokerConfig,
  type ParsedBrokerConfig,
} from '@odradek/broker';
import { roomPeersListenerOf } from '@odradek/broker/entrances';
import { TransportError, type Clock, type Connection, type Logger } from '@odradek/ports';
import { PEER_SECRET_LENGTH_MIN, type PeerOptions } from '@odradek/rooms/server';
import { createTcpDial } from '@odradek/transport/tcp';
import type { ServerTls } from '@odradek/transport/tls';
import { isLoopback } from '@odradek/transport/websocket';
import { isWildcard, readCertificates } from '../broker-listeners.ts';
import { listenPort } from '../entrances/listen-port.ts';
import { BrokerConfigError } from '../running-broker.ts';
import { RELEASE, readProject, unnamedBuild, type Project } from './app-build.ts';

const ADVERTISED = 'odradek.rooms.peers.advertised.address';
const SECRET = 'odradek.rooms.peers.secret';
const CONNECTIONS_MAX = 2048;

/** The process keeps the code that it has loaded, whatever happens to the files later. */
let project: Promise<Project> | undefined;

export interface PeerPort {
  readonly options: PeerOptions;
  close(): Promise<void>;
}

/**
 * Undefined if the configuration has no such port.
 *
 * @throws BrokerConfigError when its settings are incomplete
 */
export async function openPeerPort(
  parsed: ParsedBrokerConfig,
  clock: Clock,
  logger: Logger,
  onConnection: (connection: Connection) => void,
): Promise<PeerPort | undefined> {
  const { config, listenerEntries } = parsed;
  const listener = roomPeersListenerOf(parsed);
  if (listener === undefined) return undefined;
  const secret = config[SECRET] ?? '';
  if (secret.length < PEER_SECRET_LENGTH_MIN)
    throw new BrokerConfigError(
      `odradek.rooms.peers.port needs ${SECRET}, with at least ${PEER_SECRET_LENGTH_MIN} characters: give all servers the same result of \`openssl rand -hex 32\``,
    );
  const advertised = advertisedIn(config, listener.host);
  const build = config[RELEASE]
    ? { build: config[RELEASE] }
    : await unnamedBuild(ownProject(), logger);
  const certificates = await readCertificates(
    { ...parsed, listeners: [listener] },
    listener,
    clock,
    logger,
  );
  const tls = certificates?.of(listener.name);
  if (tls === undefined && !isLoopback(listener.host))
    logger.warn(
      `NO ENCRYPTION: records, cookies and tokens pass ${formatListener(listener)} as they are: keep it in a private network, or set odradek.rooms.peers.tls=true`,
    );
  const open = await listenPort(
    { name: 'roomPeers', listener, port: listener.port },
    {
      certificates,
      logger,
      onConnection,
      maxConnections: CONNECTIONS_MAX,
      portOption: 'odradek.rooms.peers.port',
    },
  );
  certificates?.watch({ ofListener: (name) => configOfListener(config, listenerEntries, name) });
  const port = advertised.port || open.address.port;
  return {
    options: {
      address: formatListener({ name: listener.protocol, host: advertised.host, port }),
      // Servers with and without TLS cannot reach each other. With different secrets they do not try.
      secret: `${listener.protocol} ${secret}`,
      ...build,
      standbys: config['odradek.rooms.peers.standbys'],
      dial: dialWith(tls),
      afterTurn: (work) => void setImmediate(work),
    },
    close() {
      certificates?.close();
      return open.close();
    },
  };
}

function ownProject(): Promise<Project> {
  return (project ??= readProject(process.argv.slice(1), process.cwd(), process.env));
}

/** Port 0 stands for the one that is listened on. */
function advertisedIn(config: BrokerConfig, host: string): { host: string; port: number } {
  const text = config[ADVERTISED];
  const found =
    text === null
      ? { host, port: 0 }
      : (parseListener(`TCP://${text}`) ?? parseListener(`TCP://${text}:0`));
  if (found === undefined || isWildcard(found.host))
    throw new BrokerConfigError(
      `other servers cannot connect to "${text ?? host}": set ${ADVERTISED} to HOST or HOST:PORT`,
    );
  return found;
}

function dialWith(tls: ServerTls | undefined): PeerOptions['dial'] {
  const plain = createTcpDial();
  return (address) => {
    // The certificate may have been renewed since the last time.
    const dial = tls === undefined ? plain : createTcpDial({ tls: true, tlsOptions: tls.material });
    const { host, port } = parseListener(address)!;
    return dial({ host, port }).catch((error: unknown) => {
      if (((error as Error).cause as NodeJS.ErrnoException | undefined)?.code !== 'ECONNREFUSED')
        throw error;
      throw new TransportError(
        `Nothing listens on ${address}. Unless that server has just ended, check its odradek.rooms.peers.host and ${ADVERTISED}.`,
      );
    });
  };
}
