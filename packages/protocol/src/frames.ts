/**
 * Splits an incoming byte stream into frames, and writes the length field of outgoing frames. A frame is a length
 * (int32) followed by that number of bytes. The stream arrives in chunks, and a frame can start and end anywhere in a
 * chunk.
 */
import { MalformedFrame } from './bytes/malformed-frame.ts';
import type { Writer } from './bytes/writer.ts';

const LENGTH_BYTES = 4;
/** A full buffer grows to this many times the received bytes. */
const GROWTH = 4;
const BUFFER_BYTES_MIN = 256;

/**
 * The announced length of a frame exceeds the limit. The stream cannot be read any further, so the connection is
 * closed.
 */
export class FrameTooLarge extends Error {
  override readonly name = 'FrameTooLarge';
  readonly sizeBytes: number;
  readonly limitBytes: number;

  constructor(sizeBytes: number, limitBytes: number) {
    super(`the peer announced a frame of ${sizeBytes} bytes; the limit is ${limitBytes}`);
    this.sizeBytes = sizeBytes;
    this.limitBytes = limitBytes;
  }
}

export interface FrameReaderOptions {
  /** Maximum size of a frame without its length field (Kafka's `socket.request.max.bytes`). */
  readonly frameBytesMax: number;
  /**
   * Called for each frame in order, without its length field. The bytes are valid only during the call. If `owned` is
   * true, the receiver may keep them, because they never change.
   */
  readonly onFrame: (bytes: Uint8Array, owned: boolean) => void;
}

/**
 * Passes on a frame as a view if the frame is complete in one chunk. Other frames are collected in a buffer that grows
 * with the received bytes. So a peer that announces 100 MiB and sends ten bytes uses only a few hundred bytes.
 */
export class FrameReader {
  /** May be changed at any time. A change applies from the next frame on. */
  frameBytesMax: number;
  readonly #onFrame: (bytes: Uint8Array, owned: boolean) => void;
  /** Size of the current frame; undefined until its length field is complete. */
  #size: number | undefined;
  /** The received part of a length field that continues in the next chunk. */
  #lengthSoFar = 0;
  #lengthFilled = 0;
  /** The received part of a frame that continues in the next chunk. */
  #buffer: Uint8Array | undefined;
  #filled = 0;
  #failure: Error | undefined;

  constructor({ frameBytesMax, onFrame }: FrameReaderOptions) {
    this.frameBytesMax = frameBytesMax;
    this.#onFrame = onFrame;
  }

  /** Memory for an incomplete frame. */
  get bufferedBytes(): number {
    return this.#buffer?.length ?? 0;
  }

  /**
   * Throws FrameTooLarge or MalformedFrame for an invalid length. Afterwards the stream cannot be read any further.
   * Exceptions of `onFrame` are passed on, and the rest of the chunk is lost.
   */
  push(chunk: Uint8Array, owned: boolean): void {
    if (this.#failure !== undefined) throw this.#failure;
    let position = 0;
    while (position < chunk.length || this.#size === 0) {
      if (this.#size === undefined) {
        position = this.#readLength(chunk, position);
      } else if (this.#filled === 0 && chunk.length - position >= this.#size) {
        const view = new Uint8Array(chunk.buffer, chunk.byteOffset + position, this.#size);
        position += this.#size;
        this.#size = undefined;
        this.#onFrame(view, owned);
      } else {
        position = this.#gather(chunk, position, this.#size);
      }
    }
  }

  #readLength(chunk: Uint8Array, position: number): number {
    while (this.#lengthFilled < LENGTH_BYTES && position < chunk.length) {
      this.#lengthSoFar = (this.#lengthSoFar << 8) | chunk[position++]!;
      this.#lengthFilled++;
    }
    if (this.#lengthFilled < LENGTH_BYTES) return position;
    const size = this.#lengthSoFar;
    this.#lengthSoFar = 0;
    this.#lengthFilled = 0;
    if (size < 0) this.#fail(new MalformedFrame(`the peer announced a frame of ${size} bytes`));
    if (size > this.frameBytesMax) this.#fail(new FrameTooLarge(size, this.frameBytesMax));
    this.#size = size;
    return position;
  }

  /** Adds the chunk's part of the current frame to the buffer. */
  #gather(chunk: Uint8Array, position: number, size: number): number {
    const end = Math.min(chunk.length, position + size - this.#filled);
    const filled = this.#filled + end - position;
    let buffer = this.#buffer;
    if (buffer === undefined || buffer.length < filled) {
      const grown = new Uint8Array(Math.min(size, Math.max(BUFFER_BYTES_MIN, GROWTH * filled)));
      if (buffer !== undefined) grown.set(buffer.subarray(0, this.#filled));
      buffer = grown;
    }
    buffer.set(chunk.subarray(position, end), this.#filled);
    if (filled < size) {
      this.#buffer = buffer;
      this.#filled = filled;
    } else {
      this.#buffer = undefined;
      this.#filled = 0;
      this.#size = undefined;
      this.#onFrame(buffer, true);
    }
    return end;
  }

  #fail(failure: Error): never {
    this.#failure = failure;
    throw failure;
  }
}

/** Adds the length field in front of the chunks. */
export function frame(chunks: readonly Uint8Array[]): Uint8Array[] {
  const length = new Uint8Array(LENGTH_BYTES);
  setLength(
    length,
    chunks.reduce((total, chunk) => total + chunk.length, 0),
  );
  return [length, ...chunks];
}

/** Completes a frame that starts with four bytes for its length. */
export function sealFrame(writer: Writer): Uint8Array[] {
  const size = writer.length - LENGTH_BYTES;
  const chunks = writer.finish();
  setLength(chunks[0]!, size);
  return chunks;
}

function setLength(target: Uint8Array, length: number): void {
  target[0] = length >>> 24;
  target[1] = length >>> 16;
  target[2] = length >>> 8;
  target[3] = length;
}
