/** A socket factory for the library KafkaJS. With it, programs in Node can use KafkaJS over WebSocket. */
import type { Socket } from 'node:net';
import { ConnectionSocket, urlOf } from '@odradek/client/kafkajs';
import type { SocketFactoryArgs, SocketUrl } from '@odradek/client/kafkajs';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { loadNodeWebSocket } from '@odradek/transport/websocket';
import { dialWebSocket } from '@odradek/transport/websocket-client';
import type { WebSocketClass } from '@odradek/transport/websocket-client';
import { createNodeClock } from './host.ts';

export interface WebSocketSocketFactoryOptions {
  /**
   * The address of the WebSocket: one for all brokers, or a function of the host and port that a broker advertises.
   *
   * @defaultValue `ws://host:port/kafka`, or `wss://` if KafkaJS has the option `ssl`
   */
  readonly url?: SocketUrl;
  /** Subprotocols that are offered to the server. */
  readonly protocols?: readonly string[];
  /** Headers of the request that opens the WebSocket, for example a token for a proxy. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * How long to wait until the WebSocket is open, in milliseconds. KafkaJS's own option `connectionTimeout` applies as
   * well.
   */
  readonly connectTimeoutMs?: number;
}

const FACTORY_OPTIONS: OptionTable<WebSocketSocketFactoryOptions> = {
  url: ['url', 'function'],
  protocols: ['list', 'string'],
  headers: 'record',
  connectTimeoutMs: 'numeric',
};

/**
 * Returns a value for KafkaJS's option `socketFactory`. `brokers` must then be addresses of WebSocket listeners.
 *
 * @example
 * ```js
 * import { webSocketSocketFactory } from 'odradek/kafkajs-socket';
 * import { Kafka } from 'kafkajs';
 *
 * const kafka = new Kafka({ brokers: ['localhost:9094'], socketFactory: webSocketSocketFactory() });
 * ```
 */
export function webSocketSocketFactory(
  options: WebSocketSocketFactoryOptions = {},
): (args: SocketFactoryArgs) => Socket {
  checkOptions('webSocketSocketFactory', options, FACTORY_OPTIONS);
  const { url, protocols, headers = {}, connectTimeoutMs } = options;
  const clock = createNodeClock();
  let loading: Promise<WebSocketClass> | undefined;
  return (args) => {
    const address = urlOf(args, url);
    const socket = new ConnectionSocket(
      async (signal) => {
        const WebSocket = await (loading ??= loadNodeWebSocket({ headers }));
        return dialWebSocket(
          address,
          {
            WebSocket,
            clock,
            ...(protocols !== undefined && { protocols }),
            ...(connectTimeoutMs !== undefined && { connectTimeoutMs }),
          },
          signal,
        );
      },
      (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
      args.onConnect,
    );
    // The object has only the part of Socket that KafkaJS uses.
    return socket as unknown as Socket;
  };
}
