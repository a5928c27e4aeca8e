/**
 * Chooses the listener for connections between the brokers of a cluster, and decides whether these connections use TLS.
 */
import {
  LISTENER_PROTOCOLS,
  formatListener,
  peerListenerOf,
  type ListenerConfig,
  type ParsedBrokerConfig,
} from '@odradek/broker';
import type { Clock, Dial } from '@odradek/ports';
import type { TlsMaterial } from '@odradek/transport/tls';
import { PEER_PATH } from './listen-http.ts';
import { BrokerConfigError } from './running-broker.ts';

/** The listener to which other brokers connect. Undefined for a standalone broker. */
export function findPeerListener({
  config,
  listeners,
  voters,
}: ParsedBrokerConfig): ListenerConfig | undefined {
  const own = voters.find(({ id }) => id === config['node.id']);
  const isMember =
    !config['process.roles'].includes('broker') || voters.some((voter) => voter !== own);
  if (!isMember) return undefined;
  const webSockets = listeners.filter(
    ({ protocol }) => LISTENER_PROTOCOLS[protocol].transport === 'websocket',
  );
  const isNamed = ({ port, advertised }: ListenerConfig): boolean =>
    own !== undefined && (port === own.port || advertised?.port === own.port);
  return webSockets.find(isNamed) ?? peerListenerOf(webSockets) ?? webSockets[0];
}

export const isEncrypted = (listener: ListenerConfig | undefined): listener is ListenerConfig =>
  listener !== undefined && LISTENER_PROTOCOLS[listener.protocol].isEncrypted;

/**
 * Whether a listener accepts connections of other brokers. `peer` is the listener that brokers use. If `peer` is
 * encrypted, only `peer` accepts brokers. Otherwise brokers have no certificate and do not log in, so only listeners
 * without TLS and SASL accept them.
 */
export function servesPeers(listener: ListenerConfig, peer: ListenerConfig | undefined): boolean {
  if (isEncrypted(peer)) return listener.name === peer.name;
  const { isEncrypted: usesTls, isSasl } = LISTENER_PROTOCOLS[listener.protocol];
  return !usesTls && !isSasl;
}

/** Whether brokers in pages, which have no certificate, may connect to an encrypted listener with a token. */
export function acceptsTokensOfPages(
  { protocol }: Pick<ListenerConfig, 'protocol'>,
  mechanisms: readonly string[],
): boolean {
  const { isEncrypted: usesTls, isSasl } = LISTENER_PROTOCOLS[protocol];
  return usesTls && isSasl && mechanisms.includes('OAUTHBEARER');
}

/** @throws BrokerConfigError if other brokers could not connect to the listener that the configuration gives them */
export function assertPeersCanConnect(peer: ListenerConfig | undefined): void {
  if (peer === undefined || isEncrypted(peer) || servesPeers(peer, peer)) return;
  throw new BrokerConfigError(
    `brokers cannot connect to each other over ${formatListener(peer)}: it requires a login. Use SASL_WSS, or add a WSS listener for brokers and name its port in controller.quorum.voters`,
  );
}

/**
 * `material` contains this broker's certificate, and the authorities that sign the certificates of other brokers. `ws`
 * is loaded at the first connection.
 */
export function createPeerDial(
  clock: Clock,
  material: (() => TlsMaterial) | undefined,
  path = PEER_PATH,
): Dial {
  let loaded: Promise<Dial> | undefined;
  const load = async (): Promise<Dial> => {
    const { createWebSocketDial, loadNodeWebSocket } = await import('@odradek/transport/websocket');
    const WebSocket = await loadNodeWebSocket({ isUnmasked: true, tls: material });
    const secure = material !== undefined;
    return createWebSocketDial({ WebSocket, clock, path, secure });
  };
  return async (endpoint, signal) => (await (loaded ??= load()))(endpoint, signal);
}
