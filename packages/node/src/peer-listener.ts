/**
 * Chooses the listener for connections between the brokers of a cluster, and decides whether these connections use TLS.
 */
import {
  LISTENER_PROTOCOLS,
  formatListener,
  type ListenerConfig,
  type ParsedBrokerConfig,
} from '@odradek/broker';
import { ENTRANCES, peerListenerCandidates } from '@odradek/broker/entrances';
import type { Clock, Dial } from '@odradek/ports';
import type { TlsMaterial } from '@odradek/transport/tls';
import { BrokerConfigError } from './running-broker.ts';

export const isEncrypted = (listener: ListenerConfig | undefined): listener is ListenerConfig =>
  listener !== undefined && LISTENER_PROTOCOLS[listener.protocol].isEncrypted;

/** Whether brokers in pages, which have no certificate, may connect to an encrypted listener with a token. */
export function acceptsTokensOfPages(
  { protocol }: Pick<ListenerConfig, 'protocol'>,
  mechanisms: readonly string[],
): boolean {
  const { isEncrypted: usesTls, isSasl } = LISTENER_PROTOCOLS[protocol];
  return usesTls && isSasl && mechanisms.includes('OAUTHBEARER');
}

/**
 * The listener to which other brokers connect. Undefined for a standalone broker.
 *
 * @throws BrokerConfigError if other brokers could not connect to it, if a guess could open a listener for clients, or if
 * it lacks the TLS that the configuration asks for
 */
export function checkedPeerListener(parsed: ParsedBrokerConfig): ListenerConfig | undefined {
  const candidates = peerListenerCandidates(parsed);
  const [peer] = candidates;
  if (peer?.protocol === 'SASL_WS')
    throw new BrokerConfigError(
      `brokers cannot connect to each other over ${formatListener(peer)}: it requires a login. Use SASL_WSS, or add a WSS listener for brokers and name its port in controller.quorum.voters`,
    );
  if (peer?.protocol === 'WS' && candidates.filter((it) => it.protocol === 'WS').length > 1)
    throw new BrokerConfigError(
      `only one of ${candidates.map(formatListener).join(', ')} can accept brokers: name its port in controller.quorum.voters, or call it WS (docs/operating/upgrading.md)`,
    );
  const wanted = parsed.config['inter.broker.listener.name']?.toUpperCase();
  const named = parsed.listeners.find(({ name }) => name === wanted);
  if (peer?.protocol === 'WS' && isEncrypted(named))
    throw new BrokerConfigError(
      `inter.broker.listener.name=${named.name} asks for TLS between brokers, but they would connect over ${formatListener(peer)} without it. Name the port of a WSS listener in controller.quorum.voters, or remove inter.broker.listener.name in a network that you trust (docs/operating/security.md)`,
    );
  return peer;
}

/**
 * `material` contains this broker's certificate, and the authorities that sign the certificates of other brokers. `ws`
 * is loaded at the first connection.
 */
export function createPeerDial(
  clock: Clock,
  material: (() => TlsMaterial) | undefined,
  path: string = ENTRANCES.peer.paths[0],
  headers: Record<string, string> = {},
): Dial {
  let loaded: Promise<Dial> | undefined;
  const load = async (): Promise<Dial> => {
    const { createWebSocketDial, loadNodeWebSocket } = await import('@odradek/transport/websocket');
    const WebSocket = await loadNodeWebSocket({ isUnmasked: true, tls: material, headers });
    const secure = material !== undefined;
    return createWebSocketDial({ WebSocket, clock, path, secure });
  };
  return async (endpoint, signal) => (await (loaded ??= load()))(endpoint, signal);
}
