/** Provides a WebSocket class for clients in Node. */
import type { ConnectionOptions } from 'node:tls';
import type { WebSocketClass } from './client.ts';

export interface NodeWebSocketOptions {
  /** HTTP headers of the request that opens the WebSocket, for example for a proxy. Browsers do not support them. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Sends frames with a mask of zeros, which saves a pass over the bytes. Masks protect proxies: without them the
   * script of a page could send bytes that a proxy takes for HTTP (RFC 6455, section 10.3). Connections between brokers
   * do not need them, because no page chooses their bytes.
   */
  readonly isUnmasked?: boolean;
  /** Returns the certificates for `wss:` addresses. Called for each connection, because certificates may change. */
  readonly tls?: (() => ConnectionOptions) | undefined;
}

/**
 * Loads the WebSocket class of the package `ws`, because Node's own lacks these options. The class does not compress messages,
 * because producers already compress record batches if that is useful.
 */
export async function loadNodeWebSocket({
  headers = {},
  isUnmasked = false,
  tls,
}: NodeWebSocketOptions = {}): Promise<WebSocketClass> {
  const { WebSocket } = await import('ws');
  class NodeWebSocket extends WebSocket {
    constructor(url: string, protocols: string[] = []) {
      super(url, protocols, {
        perMessageDeflate: false,
        headers,
        ...tls?.(),
        ...(isUnmasked && { generateMask: maskWithZeros }),
      });
    }
  }
  return NodeWebSocket as unknown as WebSocketClass;
}

const maskWithZeros = (mask: Buffer): void => void mask.fill(0);
