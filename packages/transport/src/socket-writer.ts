/**
 * Writes data to a socket. This module is used for TCP connections, and for the server side of WebSocket connections.
 * All data that is written during one turn of the event loop is sent with one system call (writev). For this purpose
 * the socket is corked at the first write, and uncorked when the turn ends. With a hundred small requests in flight,
 * corking gives four to six times the throughput. With a single request in flight, corking costs nothing. The data is
 * not copied.
 *
 * A turn of the event loop ends only after all promise callbacks have run. A consumer often writes a request for more
 * records, and then processes the previous records in the same turn. If the request waited for the end of the turn, it
 * would be sent only after the consumer has processed those records. So client connections use
 * `flushTime: 'microtask'`, which sends the request earlier and gives 1.3 times the throughput.
 *
 * Backpressure has two thresholds. `write` returns false when the amount of unsent data is at least
 * `sendHighWaterBytes`. `onDrain` is called when the amount has fallen to half of `sendHighWaterBytes` or less. So the
 * socket still has data to send when the caller continues.
 */
import type { Duplex } from 'node:stream';
import { sendHighWaterBytes, reportedBytesMin } from './buffer-limits.ts';

export interface SocketWriterHandler {
  readonly onDrain: () => void;
  /** Called when a chunk was sent and its memory can be used again. Not called for small chunks. */
  readonly onSent?: ((chunk: Uint8Array) => void) | undefined;
}

/** 'microtask' sends a write before later promise callbacks run. 'nextTick' sends it after all of them. */
export type FlushTime = 'microtask' | 'nextTick';

export class SocketWriter {
  readonly #socket: Duplex;
  readonly #highWaterBytes: number;
  readonly #onDrain: () => void;
  readonly #onSent: ((chunk: Uint8Array) => void) | undefined;
  readonly #schedule: (uncork: () => void) => void;
  #corked = false;
  #awaitsDrain = false;

  constructor(
    socket: Duplex,
    { onDrain, onSent }: SocketWriterHandler,
    {
      flushTime = 'nextTick',
      highWaterBytes = sendHighWaterBytes,
    }: { readonly flushTime?: FlushTime | undefined; readonly highWaterBytes?: number } = {},
  ) {
    this.#socket = socket;
    this.#onDrain = onDrain;
    this.#onSent = onSent;
    this.#highWaterBytes = highWaterBytes;
    this.#schedule = flushTime === 'microtask' ? queueMicrotask : process.nextTick;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  /** The caller must first check that the socket is writable. */
  write(chunks: readonly Uint8Array[]): boolean {
    this.#cork();
    let last: Uint8Array | undefined;
    for (const chunk of chunks) {
      if (chunk.length === 0) continue;
      if (last !== undefined) this.#socket.write(last, this.#sentCallback(last));
      last = chunk;
    }
    if (last === undefined) return !this.#awaitsDrain;
    // While the caller waits for `onDrain`, every write checks afterwards whether `onDrain` is due.
    if (!this.#awaitsDrain && this.#socket.writableLength + last.length < this.#highWaterBytes) {
      this.#socket.write(last, this.#sentCallback(last));
      return true;
    }
    this.#awaitsDrain = true;
    const sent = this.#sentCallback(last);
    this.#socket.write(last, (error) => {
      sent?.(error);
      this.#written(error);
    });
    return false;
  }

  /** After a failed write the kernel may still use the chunk's memory. So `onSent` is called only after a success. */
  #sentCallback(chunk: Uint8Array): ((error?: Error | null) => void) | undefined {
    const onSent = this.#onSent;
    if (onSent === undefined || chunk.length < reportedBytesMin) return undefined;
    return (error) => {
      if (!error) onSent(chunk);
    };
  }

  #cork(): void {
    if (this.#corked) return;
    this.#corked = true;
    this.#socket.cork();
    this.#schedule(this.#uncork);
  }

  readonly #uncork = (): void => {
    this.#corked = false;
    this.#socket.uncork();
  };

  readonly #written = (error?: Error | null): void => {
    if (error || !this.#awaitsDrain || this.#socket.writableLength > this.#highWaterBytes / 2)
      return;
    this.#awaitsDrain = false;
    this.#onDrain();
  };
}
