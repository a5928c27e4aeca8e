/** Derives from a configuration which entrances a server opens, and on which listeners. */
import { peerListenerOf } from '../config/peer-listener.ts';
import { LISTENER_PROTOCOLS, configOfListener } from '../config/index.ts';
import type { ListenerConfig, ParsedBrokerConfig } from '../config/index.ts';
import { ENTRANCES, type EntranceName, type EntranceRule, type ServerKind } from './table.ts';

export interface Entrance<Name extends EntranceName = EntranceName> {
  readonly name: Name;
  /** The listener whose host, TLS and SASL settings apply. */
  readonly listener: ListenerConfig;
  /** The port of the listener, unless the entrance has a port of its own. */
  readonly port: number;
}

export interface ServerConfig extends ParsedBrokerConfig {
  /** Whether the server runs the rooms of an app. */
  readonly hasApp?: boolean;
}

export const ROOMS_ONLY = 'odradek.websocket.rooms.only';

/** The listener that the option `devConsole` of `startBroker` adds. */
export const DEV_CONSOLE = { name: 'DEV_CONSOLE', host: '127.0.0.1' } as const;

export const isDevConsole = ({ name, host }: ListenerConfig): boolean =>
  name === DEV_CONSOLE.name && host === DEV_CONSOLE.host;

export function entrancesOf(parsed: ServerConfig, server: ServerKind): readonly Entrance[] {
  const { config, listeners, hasApp = false } = parsed;
  const [tcp, webSockets] = [listeners.filter(isTcp), listeners.filter((it) => !isTcp(it))];
  const [amqpPort, zookeeperPort] = [config['amqp.port'], config['zookeeper.port']];
  const peer = findPeerListener(parsed);
  const peerOfServers = amqpPort !== null || hasApp ? peer : undefined;
  const forAll = webSockets.filter(
    ({ name }) => !configOfListener(config, parsed.listenerEntries, name)[ROOMS_ONLY],
  );
  // Pages stay away from the listener for brokers, if another one is meant for them.
  const hasOwn = webSockets.some((it) => it !== peer && !forAll.includes(it));
  const forPages = webSockets.filter((it) => (it !== peer || !hasOwn) && !isDevConsole(it));
  const at = (found: readonly (ListenerConfig | undefined)[], ownPort?: number | null) =>
    found.flatMap((listener) =>
      listener === undefined || ownPort === null
        ? []
        : [{ listener, port: ownPort ?? listener.port }],
    );
  const places: Record<EntranceName, readonly Omit<Entrance, 'name'>[]> = {
    kafka: at(tcp),
    kafkaOverWebSocket: at(forAll),
    rooms: at(hasApp ? forPages : []),
    streams: at(hasApp ? forPages : []),
    roomsOverHttp: at(hasApp ? forPages : []),
    backend: at(hasApp ? forPages : []),
    roomPeers: at(hasApp ? [roomPeersListenerOf(parsed)] : []),
    amqp:
      server === 'amqpGateway' ? at(tcp) : at([named(tcp, config['amqp.listener.name'])], amqpPort),
    amqpOverWebSocket: at(amqpPort === null ? [] : forAll),
    zookeeper: at([named(listeners, config['zookeeper.listener.name'])], zookeeperPort),
    peer: at([peer]),
    peerClient: at([peerOfServers]),
    peerTicket: at(peer?.protocol === 'WS' ? [peer] : []),
    metrics: at(forAll),
    schemas: at(config['odradek.schema.registry.url'] ? forAll : []),
    health: at(webSockets),
    console: at(forAll),
  };
  return (Object.keys(ENTRANCES) as EntranceName[])
    .filter((name) => ruleOf({ name }).servers.includes(server))
    .flatMap((name) => places[name].map((place) => ({ name, ...place })));
}

export const ruleOf = ({ name }: Pick<Entrance, 'name'>): EntranceRule => ENTRANCES[name];

/** The listener to which the app's other servers connect. It is not among `listeners`, so no client learns of it. */
export function roomPeersListenerOf({ config }: ParsedBrokerConfig): ListenerConfig | undefined {
  const [host, port] = [config['odradek.rooms.peers.host'], config['odradek.rooms.peers.port']];
  const protocol = config['odradek.rooms.peers.tls'] ? 'SSL' : 'PLAINTEXT';
  return port === null
    ? undefined
    : { name: 'ROOMS_PEERS', host, port, protocol, advertised: undefined };
}

/** The listener to which other brokers connect. Undefined for a standalone broker. */
export function findPeerListener(parsed: ParsedBrokerConfig): ListenerConfig | undefined {
  return peerListenerCandidates(parsed)[0];
}

/** Several, if the configuration does not say which WebSocket listener is the one for brokers. */
export function peerListenerCandidates({
  config,
  listeners,
  voters,
}: ParsedBrokerConfig): readonly ListenerConfig[] {
  const own = voters.find(({ id }) => id === config['node.id']);
  const isMember =
    !config['process.roles'].includes('broker') || voters.some((voter) => voter !== own);
  if (!isMember) return [];
  const webSockets = listeners.filter((it) => !isTcp(it));
  const isNamed = ({ port, advertised }: ListenerConfig): boolean =>
    own !== undefined && (port === own.port || advertised?.port === own.port);
  const found = webSockets.find(isNamed) ?? peerListenerOf(webSockets);
  return found === undefined ? webSockets : [found];
}

/** Whether a client gets in with neither a login nor a certificate. ACLs may still refuse its requests. */
export function admitsAnonymous(entrance: Entrance, parsed: ParsedBrokerConfig): boolean {
  const { name, protocol } = entrance.listener;
  const { isEncrypted, isSasl } = LISTENER_PROTOCOLS[protocol];
  const { identity } = ruleOf(entrance);
  if (['namedByBroker', 'app', 'key', 'secret'].includes(identity)) return false;
  if (identity === 'broker') return !isEncrypted;
  const own = configOfListener(parsed.config, parsed.listenerEntries, name);
  if (isEncrypted && own['ssl.client.auth'] === 'required') return false;
  return identity === 'unknown' || !isSasl;
}

const isTcp = ({ protocol }: ListenerConfig): boolean =>
  LISTENER_PROTOCOLS[protocol].transport === 'tcp';

const named = (
  listeners: readonly ListenerConfig[],
  wanted: string | null,
): ListenerConfig | undefined =>
  listeners.find(({ name }) => wanted === null || name === wanted.toUpperCase());
