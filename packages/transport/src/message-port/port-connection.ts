/**
 * A connection over a MessagePort, for example between a page and the worker that runs its broker. A port lacks two
 * features of a network connection:
 *
 * - **Backpressure.** This module adds it: the receiver acknowledges the bytes that it has processed, and the sender
 *   limits the bytes in flight.
 * - **Failure detection.** Only some browsers fire a `close` event on a port when the other end is gone. In the others,
 *   the code that creates the connection must detect the failure itself and call `destroy`. For example, it can wait
 *   for a Web Lock that the other end holds.
 */
import {
  TransportError,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type TimerHandle,
} from '@odradek/ports';
import { Inbox } from '../inbox.ts';
import { sendHighWaterBytes } from '../buffer-limits.ts';

/** The part of a MessagePort that is used here. */
export interface MessagePortLike {
  postMessage(message: unknown, transfer: ArrayBuffer[]): void;
  start(): void;
  close(): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(type: 'messageerror' | 'close', listener: () => void): void;
}

export interface PortConnectionOptions {
  readonly clock: Clock;
  /** The name of the other end in logs: "tab 3". */
  readonly remoteAddress: string;
  /** How long to wait after `close` until the other end has received everything and closes, too. Default: 5 seconds. */
  readonly closeGraceMs?: number;
}

/**
 * The messages of the port. A buffer has bytes of the stream. A number acknowledges this many bytes. 'end': the sender
 * has closed the connection and sends no more bytes. 'gone': the sender has destroyed the connection.
 */
type Message = ArrayBuffer | number | 'end' | 'gone';

/** Larger messages are slow between two tabs, and delay the messages behind them. */
const messageBytesMax = 256 * 1024;
/** No further message is sent while this many bytes or more are not acknowledged. */
const inFlightBytesMax = 512 * 1024;

export const connectPort = (port: MessagePortLike, options: PortConnectionOptions): Connection =>
  new PortConnection(port, options);

class PortConnection implements Connection {
  readonly remoteAddress: string;
  readonly #port: MessagePortLike;
  readonly #clock: Clock;
  readonly #closeGraceMs: number;
  readonly #inbox = new Inbox({ resume: () => this.#closeWhenDelivered() });
  #phase: 'open' | 'closing' | 'closed' = 'open';
  #cause: Error | undefined;
  readonly #queue: ArrayBuffer[] = [];
  #queuedBytes = 0;
  #inFlightBytes = 0;
  #awaitsDrain = false;
  /** The bytes that were processed and are not acknowledged yet. */
  #consumedBytes = 0;
  /** The other end has closed. Bytes that are held back are still delivered. */
  #hasRemoteEnded = false;
  #graceTimer: TimerHandle | undefined;

  constructor(port: MessagePortLike, options: PortConnectionOptions) {
    this.remoteAddress = options.remoteAddress;
    this.#port = port;
    this.#clock = options.clock;
    this.#closeGraceMs = options.closeGraceMs ?? 5_000;
    port.addEventListener('message', ({ data }) => this.#receive(data as Message));
    port.addEventListener('messageerror', () =>
      this.#fail(`${this.remoteAddress} sent a message that this browser cannot read.`),
    );
    port.addEventListener('close', () => this.#fail(`${this.remoteAddress} was closed.`));
    port.start();
  }

  start(handler: ConnectionHandler): void {
    const isOver = this.#phase === 'closed';
    this.#inbox.start({
      onBytes: (chunk, owned) => {
        this.#acknowledge(chunk.length);
        handler.onBytes(chunk, owned);
      },
      onDrain: () => handler.onDrain(),
      onClose: (cause) => handler.onClose(cause),
    });
    if (isOver) queueMicrotask(() => handler.onClose(this.#cause));
  }

  get bufferedBytes(): number {
    return this.#queuedBytes + this.#inFlightBytes;
  }

  send(chunks: readonly Uint8Array[]): boolean {
    if (this.#phase !== 'open') return false;
    for (const message of toMessages(chunks)) {
      this.#queue.push(message);
      this.#queuedBytes += message.byteLength;
    }
    this.#post();
    if (this.bufferedBytes < sendHighWaterBytes) return true;
    this.#awaitsDrain = true;
    return false;
  }

  pause(): void {
    this.#inbox.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }

  close(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'closing';
    this.#inbox.end();
    this.#graceTimer = this.#clock.setTimeout(() => this.destroy(), this.#closeGraceMs);
    this.#post();
  }

  destroy(): void {
    if (this.#phase === 'closed') return;
    this.#postSignal('gone');
    this.#closed();
  }

  #receive(message: Message): void {
    if (this.#phase === 'closed') return;
    if (message instanceof ArrayBuffer) {
      // The bytes are dropped. They are acknowledged nevertheless, so that the sender does not wait.
      if (this.#phase === 'closing') this.#acknowledge(message.byteLength);
      else this.#inbox.push(new Uint8Array(message), true);
    } else if (typeof message === 'number') {
      this.#inFlightBytes -= message;
      this.#post();
      this.#callOnDrain();
    } else if (message === 'gone') {
      this.#fail(`${this.remoteAddress} has closed the connection.`);
    } else {
      this.#hasRemoteEnded = true;
      this.#closeWhenDelivered();
    }
  }

  /**
   * Finishes the connection when the other end has closed and no bytes are held back. If this end did not close first,
   * it confirms with 'end'.
   */
  #closeWhenDelivered(): void {
    if (!this.#hasRemoteEnded || this.#phase === 'closed' || this.#inbox.heldBytes > 0) return;
    if (this.#phase === 'open') this.#postSignal('end');
    this.#closed();
  }

  #post(): void {
    while (this.#queue.length > 0 && this.#inFlightBytes < inFlightBytesMax) {
      const message = this.#queue.shift()!;
      this.#queuedBytes -= message.byteLength;
      this.#inFlightBytes += message.byteLength;
      this.#port.postMessage(message, [message]);
    }
    if (this.#phase === 'closing' && this.#queue.length === 0) {
      // This method also runs for each acknowledgement that arrives later, and then sends the signal again. The other
      // end ignores repetitions.
      this.#postSignal('end');
      if (this.#hasRemoteEnded) this.#closed();
    }
  }

  #callOnDrain(): void {
    if (!this.#awaitsDrain || this.#phase !== 'open') return;
    if (this.bufferedBytes > sendHighWaterBytes / 2) return;
    this.#awaitsDrain = false;
    this.#inbox.handler?.onDrain();
  }

  /** Sends one acknowledgement for all bytes of a turn of the event loop. */
  #acknowledge(bytes: number): void {
    if (this.#consumedBytes === 0)
      queueMicrotask(() => {
        const consumed = this.#consumedBytes;
        this.#consumedBytes = 0;
        this.#postSignal(consumed);
      });
    this.#consumedBytes += bytes;
  }

  #postSignal(message: number | 'end' | 'gone'): void {
    if (this.#phase !== 'closed') this.#port.postMessage(message, []);
  }

  #fail(message: string): void {
    if (this.#phase === 'closed') return;
    // After `close`, a failure of the other end is not reported.
    if (this.#phase === 'open') this.#cause = new TransportError(message);
    this.#closed();
  }

  #closed(): void {
    this.#phase = 'closed';
    if (this.#graceTimer !== undefined) this.#clock.clearTimeout(this.#graceTimer);
    this.#inbox.end();
    this.#queue.length = 0;
    this.#queuedBytes = 0;
    this.#inFlightBytes = 0;
    const { handler } = this.#inbox;
    const cause = this.#cause;
    // This is done later, so that the last messages are sent before the port closes, and the handler is not called
    // while its own call of `destroy` is running.
    queueMicrotask(() => {
      this.#port.close();
      handler?.onClose(cause);
    });
  }
}

/**
 * Cuts the chunks into messages. The bytes are copied, because transferring a buffer removes it from this end, and the
 * caller may share the memory of the chunks.
 */
function* toMessages(chunks: readonly Uint8Array[]): Iterable<ArrayBuffer> {
  let left = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  let message = new Uint8Array(Math.min(left, messageBytesMax));
  let at = 0;
  for (const chunk of chunks) {
    for (let from = 0; from < chunk.length;) {
      const piece = chunk.subarray(from, from + message.length - at);
      message.set(piece, at);
      at += piece.length;
      from += piece.length;
      left -= piece.length;
      if (at < message.length) continue;
      yield message.buffer;
      message = new Uint8Array(Math.min(left, messageBytesMax));
      at = 0;
    }
  }
}
