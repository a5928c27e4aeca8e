/**
 * Writes data to a socket without copying it. TCP connections and the server side of WebSocket connections use this
 * class. It corks the socket at the first write, so that consecutive writes are sent together in one system call
 * (writev). By default, it uncorks the socket at the end of the same turn of the event loop (see `FlushTime`).
 */
import type { Duplex } from 'node:stream';
import { sendHighWaterBytes, reportedBytesMin } from './buffer-limits.ts';

export interface SocketWriterHandler {
  readonly onDrain: () => void;
  /** Called when a chunk was sent and its memory can be used again. Not called for small chunks. */
  readonly onSent?: ((chunk: Uint8Array) => void) | undefined;
}

/**
 * When the socket is uncorked. 'nextTick' waits until all promise callbacks of this turn of the event loop have run.
 * 'microtask' sends a write before later promise callbacks run.
 *
 * Client connections use 'microtask', which gives 1.3 times the throughput. A consumer often requests more records and
 * then, in the same turn, processes the records that it already has. With 'nextTick', the request would be sent only
 * after that processing.
 */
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

  /**
   * The caller must first check that the socket is writable.
   *
   * Returns false when the unsent data reaches the high-water mark (by default `sendHighWaterBytes`). `onDrain` is then
   * called once the unsent data has fallen to half of that mark or less, so the socket still has data to send when the
   * caller resumes writing.
   */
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

  /**
   * Corking gives four to six times the throughput with a hundred small requests in flight, and costs nothing with a
   * single request in flight.
   */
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
