/** Lets the unmodified KafkaJS connect to brokers over the browser's WebSockets. */
import { ConnectionSocket, urlOf } from '@odradek/client/kafkajs';
import type { SocketFactoryArgs, SocketUrl } from '@odradek/client/kafkajs';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { dialWebSocket } from '@odradek/transport/websocket-client';
import type { WebSocketClass } from '@odradek/transport/websocket-client';
import { createBrowserClock } from '../host.ts';
import { PageBuffer } from './buffer.ts';

export interface WebSocketSocketFactoryOptions {
  /**
   * The address of the WebSocket: one for all brokers, or a function of the host and port that a broker advertises.
   *
   * @defaultValue `ws://host:port/kafka`, or `wss://` in a page that was loaded over https
   */
  readonly url?: SocketUrl;
  /** Subprotocols that are offered to the server. */
  readonly protocols?: readonly string[];
}

const FACTORY_OPTIONS: OptionTable<WebSocketSocketFactoryOptions> = {
  url: ['url', 'function'],
  protocols: ['list', 'string'],
};

/**
 * Returns a value for KafkaJS's option `socketFactory`. `brokers` must then be addresses of WebSocket listeners.
 * `kafkajsPageBundle` makes KafkaJS run in a page. The sockets have only the part of net.Socket that KafkaJS uses, so
 * TypeScript needs a cast.
 *
 * @example
 * ```ts
 * import { webSocketSocketFactory } from 'odradek/kafkajs-socket';
 * import { Kafka, type ISocketFactory } from 'kafkajs';
 *
 * const socketFactory = webSocketSocketFactory() as unknown as ISocketFactory;
 * const kafka = new Kafka({ brokers: ['localhost:9094'], socketFactory });
 * ```
 */
export function webSocketSocketFactory(
  options: WebSocketSocketFactoryOptions = {},
): (args: SocketFactoryArgs) => ConnectionSocket {
  checkOptions('webSocketSocketFactory', options, FACTORY_OPTIONS);
  const { url, protocols } = options;
  const clock = createBrowserClock();
  return (args) => {
    const address = urlOf(args, url, origin.startsWith('https:'));
    return new ConnectionSocket(
      (signal) =>
        dialWebSocket(
          address,
          {
            WebSocket: WebSocket as WebSocketClass,
            clock,
            ...(protocols !== undefined && { protocols }),
          },
          signal,
        ),
      (bytes) => new PageBuffer(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.length),
      args.onConnect,
    );
  };
}
