/**
 * Finds which of a broker's listeners accepts connections from the other brokers of the cluster. Brokers connect to
 * each other over WebSocket, at the path /peer.
 */
export const PEER_LISTENER = 'WS';

/** The possible names of this listener. If a broker has several of them, the first name in this list is used. */
const NAMES = ['WSS', PEER_LISTENER, 'SASL_WSS'];

export const peerListenerOf = <Named extends { readonly name: string }>(
  listeners: readonly Named[],
): Named | undefined =>
  NAMES.map((name) => listeners.find((it) => it.name === name)).find((it) => it !== undefined);
