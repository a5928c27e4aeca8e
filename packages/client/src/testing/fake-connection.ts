/**
 * An in-memory connection for tests of the client. The test plays the broker: it receives the client's requests in a
 * callback, and responds by calling `deliver`.
 */
import { TransportError } from '@odradek/ports';
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import { FrameReader } from '@odradek/protocol';

const FRAME_BYTES_MAX = 1024 * 1024;

/** A place in the order of responses. `chunks` is undefined until the response is ready. */
export interface ResponseSlot {
  chunks: readonly Uint8Array[] | undefined;
}

export class FakeConnection implements Connection {
  readonly remoteAddress = 'fake:9092';
  readonly bufferedBytes = 0;
  readonly #frames: FrameReader;
  #handler: ConnectionHandler | undefined;
  readonly #responses: ResponseSlot[] = [];
  #isClosed = false;

  constructor(onRequest: (bytes: Uint8Array, self: FakeConnection) => void) {
    this.#frames = new FrameReader({
      frameBytesMax: FRAME_BYTES_MAX,
      onFrame: (bytes) => onRequest(bytes, this),
    });
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
  }

  send(chunks: readonly Uint8Array[]): boolean {
    // As in a network, the other side receives a copy, and later.
    const copies = chunks.map((chunk) => chunk.slice());
    void Promise.resolve().then(() => {
      for (const chunk of copies) if (!this.#isClosed) this.#frames.push(chunk, true);
    });
    return true;
  }

  /** Reserves the next place in the order of responses. */
  reserve(): ResponseSlot {
    const slot: ResponseSlot = { chunks: undefined };
    this.#responses.push(slot);
    return slot;
  }

  /**
   * Sends the response when all earlier ones are sent. It arrives in two chunks, so that no client can rely on whole
   * responses.
   */
  deliver(chunks: readonly Uint8Array[], slot = this.reserve()): void {
    slot.chunks = chunks;
    for (let next = this.#responses[0]; next?.chunks !== undefined; next = this.#responses[0]) {
      this.#responses.shift();
      const bytes = joinedCopy(next.chunks);
      this.#handler?.onBytes(bytes.subarray(0, 3), false);
      this.#handler?.onBytes(bytes.subarray(3), false);
    }
  }

  /** Closes the connection with an error. */
  lose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#handler?.onClose(new TransportError('connection reset'));
  }

  pause(): void {}
  resume(): void {}
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#handler?.onClose();
  }
  destroy(): void {
    this.close();
  }
}
