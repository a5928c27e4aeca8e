/** The client's end of a WebSocket connection, in a browser or in Node. */
import {
  TransportError,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type TimerHandle,
} from '@odradek/ports';
import { withoutQuotedQuery } from '@odradek/ports/errors';
import { joined } from '@odradek/ports/joined';
import { sendHighWaterBytes } from '../buffer-limits.ts';
import { Inbox } from '../inbox.ts';
import { closeCause } from './close-cause.ts';
import { messageBytesMax } from './messages.ts';

/**
 * The standard WebSocket interface, so that callers can pass the browser's own class. The interface has three gaps:
 *
 * - It does not report when more data can be sent. So the connection checks every few milliseconds while a sender
 *   waits.
 * - It cannot pause delivery. Messages that arrive during a pause are held in memory, up to a limit.
 * - It cannot drop queued data.
 *
 * The optional methods `pause`, `resume` and `terminate` of the package `ws` close the last two gaps.
 */
export interface WebSocketLike {
  binaryType: string;
  /** Missing in some runtimes. */
  readonly bufferedAmount?: number;
  send(data: Uint8Array<ArrayBuffer>): void;
  close(code?: number, reason?: string): void;
  addEventListener(
    type: 'open' | 'error',
    listener: (event: { readonly message?: string; readonly error?: unknown }) => void,
  ): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(
    type: 'close',
    listener: (event: { readonly code: number; readonly reason: string }) => void,
  ): void;
  pause?(): void;
  resume?(): void;
  terminate?(): void;
}

export interface ConnectionOptions {
  readonly clock: Clock;
  /** How long to wait after `close` until the other end has received everything and closes, too. Default: 5 seconds. */
  readonly closeGraceMs?: number;
  /**
   * The largest number of received bytes that are held in memory during a pause. If more bytes arrive, the connection
   * is closed. Default: 64 MiB.
   */
  readonly heldBytesMax?: number;
  /** The largest message that is sent. Default: about 1 MiB. */
  readonly messageBytes?: number;
  /** Returns the message that is received in place of a text, or undefined for none. */
  readonly readText?: (text: string, webSocket: WebSocketLike) => unknown;
}

/** The interval of the checks for free buffer space while a sender waits. */
const drainPollMs = 5;

const heldBytesMaxDefault = 64 * 1024 * 1024;

/** Creates a connection over a WebSocket that is already open. */
export const connectionOf = (
  webSocket: WebSocketLike,
  remoteAddress: string,
  options: ConnectionOptions,
): Connection => new WebSocketClientConnection(webSocket, remoteAddress, options);

/** Returns the message of the error, or a general one: browsers do not tell a page why a connection has failed. */
export function describeError(error: unknown): string {
  if (error instanceof Error) return error.message;
  if (typeof error === 'string' && error !== '') return error;
  return 'the server rejected the connection or is not running';
}

export class WebSocketClientConnection implements Connection {
  readonly remoteAddress: string;
  readonly #webSocket: WebSocketLike;
  readonly #clock: Clock;
  readonly #closeGraceMs: number;
  readonly #heldBytesMax: number;
  readonly #messageBytes: number;
  readonly #inbox: Inbox;
  #phase: 'open' | 'closing' | 'closed' = 'open';
  #cause: Error | undefined;
  #graceTimer: TimerHandle | undefined;
  #drainTimer: TimerHandle | undefined;

  constructor(webSocket: WebSocketLike, address: string, options: ConnectionOptions) {
    this.remoteAddress = address;
    this.#webSocket = webSocket;
    this.#clock = options.clock;
    this.#closeGraceMs = options.closeGraceMs ?? 5_000;
    this.#heldBytesMax = options.heldBytesMax ?? heldBytesMaxDefault;
    this.#messageBytes = options.messageBytes ?? messageBytesMax;
    this.#inbox = new Inbox({ resume: () => webSocket.resume?.() });
    webSocket.binaryType = 'arraybuffer';
    webSocket.addEventListener('open', () => {
      if (this.#inbox.handler === undefined) webSocket.pause?.();
    });
    webSocket.addEventListener('message', ({ data }) => {
      if (typeof data === 'string' && options.readText) data = options.readText(data, webSocket);
      if (data !== undefined) this.#receive(data);
    });
    webSocket.addEventListener('error', (event) => {
      const cause = withoutQuotedQuery(event.error ?? event.message);
      this.#cause ??= new TransportError(
        `The connection to ${address} failed: ${describeError(cause)}.`,
        { cause },
      );
    });
    webSocket.addEventListener('close', (event) => this.#closed(event.code, event.reason));
  }

  start(handler: ConnectionHandler): void {
    this.#inbox.start(handler);
    if (this.#phase === 'closed') queueMicrotask(() => handler.onClose(this.#cause));
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#phase !== 'open') return false;
    const bytes = joined(chunks) as Uint8Array<ArrayBuffer>;
    for (let at = 0; at < bytes.length; at += this.#messageBytes)
      this.#webSocket.send(bytes.subarray(at, at + this.#messageBytes));
    if (this.#drainTimer !== undefined) return false;
    if (this.bufferedBytes < sendHighWaterBytes) return true;
    this.#drainTimer = this.#clock.setTimeout(this.#checkDrain, drainPollMs);
    return false;
  }

  get bufferedBytes(): number {
    return this.#webSocket.bufferedAmount ?? 0;
  }

  pause(): void {
    this.#inbox.pause();
    if (this.#phase === 'open') this.#webSocket.pause?.();
  }

  resume(): void {
    this.#inbox.resume();
  }

  close(): void {
    if (this.#phase !== 'open') return;
    this.#endDelivery();
    this.#phase = 'closing';
    this.#webSocket.close(1000);
    this.#webSocket.resume?.();
    this.#graceTimer = this.#clock.setTimeout(() => this.destroy(), this.#closeGraceMs);
  }

  /** Without `terminate` the browser still sends its queued data. For the caller the connection is closed at once. */
  destroy(): void {
    if (this.#phase === 'closed') return;
    this.#endDelivery();
    this.#phase = 'closing';
    if (this.#webSocket.terminate !== undefined) {
      this.#webSocket.terminate();
    } else {
      this.#webSocket.close();
      queueMicrotask(() => this.#closed(1000, ''));
    }
  }

  #receive(data: unknown): void {
    if (!(data instanceof ArrayBuffer)) {
      this.#fail(`${this.remoteAddress} sent a text message, and not a binary one.`);
    } else if (!this.#inbox.push(new Uint8Array(data), true)) {
      this.#webSocket.pause?.();
      if (this.#inbox.heldBytes > this.#heldBytesMax)
        this.#fail(
          `${this.remoteAddress} sent more than ${this.#heldBytesMax} bytes while paused.`,
        );
    }
  }

  #fail(message: string): void {
    if (this.#phase !== 'open') return;
    this.#cause ??= new TransportError(message);
    this.close();
  }

  readonly #checkDrain = (): void => {
    this.#drainTimer = undefined;
    if (this.#phase !== 'open') return;
    if (this.bufferedBytes > sendHighWaterBytes / 2)
      this.#drainTimer = this.#clock.setTimeout(this.#checkDrain, drainPollMs);
    else this.#inbox.handler?.onDrain();
  };

  #endDelivery(): void {
    this.#inbox.end();
    if (this.#drainTimer !== undefined) this.#clock.clearTimeout(this.#drainTimer);
    this.#drainTimer = undefined;
  }

  #closed(code: number, reason: string): void {
    if (this.#phase === 'closed') return;
    if (this.#phase === 'open') this.#cause ??= closeCause(code, reason, this.remoteAddress);
    this.#phase = 'closed';
    this.#endDelivery();
    if (this.#graceTimer !== undefined) this.#clock.clearTimeout(this.#graceTimer);
    this.#inbox.handler?.onClose(this.#cause);
  }
}
