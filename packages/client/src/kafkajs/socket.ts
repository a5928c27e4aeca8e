/**
 * Lets the original KafkaJS library connect over WebSocket, in Node and in a browser. This module wraps a WebSocket in
 * the socket interface that KafkaJS expects from its `socketFactory` option.
 */
import type { Connection } from '@odradek/ports';
import { AbortSource } from '../support/abort-source.ts';

export type SocketEvent = 'connect' | 'data' | 'drain' | 'end' | 'error' | 'timeout' | 'close';

type Listener = (value?: unknown) => void;

export interface SocketFactoryArgs {
  readonly host: string;
  readonly port: number;
  readonly ssl?: unknown;
  readonly onConnect: () => void;
}

/** The WebSocket address of the brokers: one for all, or a function of the address in the cluster's metadata. */
export type SocketUrl = string | ((host: string, port: number) => string);

/** Returns the address at which a broker accepts WebSocket clients. */
export function urlOf(
  { host, port, ssl }: SocketFactoryArgs,
  url: SocketUrl | undefined,
  secure = false,
): string {
  if (typeof url === 'string') return url;
  if (url !== undefined) return url(host, port);
  const name = host.includes(':') ? `[${host}]` : host;
  return `${ssl || secure ? 'wss' : 'ws'}://${name}:${port}/kafka`;
}

/**
 * Has only the part of net.Socket that KafkaJS uses. The socket emits 'end' when the broker closes the connection, and
 * 'error' when the connection fails.
 *
 * If KafkaJS itself has ended the socket, neither event follows, because KafkaJS may already use the next socket.
 */
export class ConnectionSocket {
  readonly #toBuffer: (bytes: Uint8Array) => Uint8Array;
  readonly #listeners = new Map<SocketEvent, Set<Listener>>();
  readonly #abort = new AbortSource();
  #connection: Connection | undefined;
  #isEnded = false;
  /** Bytes that were written before the connection opened. */
  #queued: Uint8Array[] = [];

  constructor(
    open: (signal: AbortSource) => Promise<Connection>,
    toBuffer: (bytes: Uint8Array) => Uint8Array,
    onConnect: () => void,
  ) {
    this.#toBuffer = toBuffer;
    void open(this.#abort).then(
      (connection) => this.#opened(connection, onConnect),
      (error: unknown) => {
        if (this.#isEnded) return;
        this.#isEnded = true;
        this.#emit('error', error);
        this.#emit('close');
      },
    );
  }

  on(event: SocketEvent, listener: Listener): this {
    const listeners = this.#listeners.get(event) ?? new Set();
    this.#listeners.set(event, listeners.add(listener));
    return this;
  }

  once(event: SocketEvent, listener: Listener): this {
    const once: Listener = (value) => {
      this.off(event, once);
      listener(value);
    };
    return this.on(event, once);
  }

  off(event: SocketEvent, listener: Listener): this {
    this.#listeners.get(event)?.delete(listener);
    return this;
  }

  /** Returns false if the caller should wait for 'drain', or if the socket has ended. */
  write(bytes: Uint8Array): boolean {
    if (this.#isEnded) return false;
    if (this.#connection !== undefined) return this.#connection.send([bytes]);
    this.#queued.push(bytes);
    return true;
  }

  /** Closes the connection after all written bytes are sent. If the connection is not open yet, gives up opening it. */
  end(): this {
    if (this.#isEnded) return this;
    this.#isEnded = true;
    if (this.#connection === undefined) this.#abort.abort('ended');
    else this.#connection.close();
    return this;
  }

  destroy(): this {
    this.#isEnded = true;
    this.#abort.abort('destroyed');
    this.#connection?.destroy();
    return this;
  }

  // A WebSocket has no equivalent of these functions.
  setKeepAlive(): this {
    return this;
  }
  setNoDelay(): this {
    return this;
  }
  setTimeout(): this {
    return this;
  }
  ref(): this {
    return this;
  }
  unref(): this {
    return this;
  }

  #opened(connection: Connection, onConnect: () => void): void {
    if (this.#isEnded) {
      connection.close();
      return;
    }
    this.#connection = connection;
    connection.start({
      onBytes: (chunk, owned) => {
        if (!this.#isEnded) this.#emit('data', this.#toBuffer(owned ? chunk : chunk.slice()));
      },
      onDrain: () => this.#emit('drain'),
      onClose: (cause) => {
        const isEndedHere = this.#isEnded;
        this.#isEnded = true;
        if (!isEndedHere && cause !== undefined) this.#emit('error', cause);
        else if (!isEndedHere) this.#emit('end');
        this.#emit('close');
      },
    });
    for (const bytes of this.#queued) connection.send([bytes]);
    this.#queued = [];
    onConnect();
    this.#emit('connect');
  }

  #emit(event: SocketEvent, value?: unknown): void {
    for (const listener of [...(this.#listeners.get(event) ?? [])]) listener(value);
  }
}
