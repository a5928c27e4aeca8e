/**
 * A frame has two lengths of four bytes each, a message in JSON, and a body of bytes. Frames do not depend on the
 * boundaries of WebSocket messages.
 */
import { utf8Decode, utf8Length, utf8Write } from '@odradek/protocol/utf8';
import type { FromPage, FromServer } from './messages.ts';

export const LENGTHS_BYTES = 8;
/** A body is a view if that keeps at most so many other bytes in memory, and otherwise a copy. */
const VIEW_SLACK_BYTES = 256;

export interface Frame {
  /** Parsed JSON, not checked. */
  readonly message: unknown;
  readonly messageBytes: number;
  /** Belongs to the receiver. */
  readonly body: Uint8Array;
}

/** The bytes of the other end are not frames, or a frame is too large. */
export class InvalidFrame extends Error {
  override readonly name = 'InvalidFrame';
}

/** Returns the frame without its body, which the caller sends behind it. */
export function frameHead(message: FromPage | FromServer, bodyBytes = 0): Uint8Array {
  const text = JSON.stringify(message);
  const head = new Uint8Array(headBytes(text));
  writeHead(head, 0, text, bodyBytes);
  return head;
}

/** `text` is the message in JSON. */
export const headBytes = (text: string): number => LENGTHS_BYTES + utf8Length(text);

/** `head` is the message in JSON, or a result of `frameHead` for any body. Returns the position of the body. */
export function writeHead(
  target: Uint8Array,
  at: number,
  head: string | Uint8Array,
  bodyBytes: number,
): number {
  let end = at + head.length;
  if (typeof head === 'string') {
    end = utf8Write(head, target, at + LENGTHS_BYTES);
    writeLength(target, at, end - at - LENGTHS_BYTES);
  } else target.set(head, at);
  writeLength(target, at + 4, bodyBytes);
  return end;
}

/** Cuts a stream of bytes into frames. Its memory grows with the bytes that have arrived, not with a claimed length. */
export class FrameReader {
  /** The most bytes of a message and of a body. The owner may change them between frames. */
  limits: { readonly messageBytes: number; readonly bodyBytes: number };
  #buffer: Uint8Array = NOTHING;
  #start = 0;
  #end = 0;

  constructor(limits: FrameReader['limits']) {
    this.limits = limits;
  }

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  /** Takes the arguments of `ConnectionHandler.onBytes`. */
  add(chunk: Uint8Array, isOwned: boolean): void {
    const held = this.#end - this.#start;
    if (held === 0 && isOwned) {
      this.#hold(chunk, chunk.length);
      return;
    }
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = new Uint8Array(2 * held + chunk.length);
      larger.set(this.#buffer.subarray(this.#start, this.#end));
      this.#hold(larger, held);
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** The next whole frame. Throws `InvalidFrame`. */
  next(): Frame | undefined {
    const buffer = this.#buffer;
    if (this.#end - this.#start < LENGTHS_BYTES) return undefined;
    const messageBytes = readLength(buffer, this.#start);
    const bodyBytes = readLength(buffer, this.#start + 4);
    if (messageBytes > this.limits.messageBytes || bodyBytes > this.limits.bodyBytes)
      throw new InvalidFrame(`a frame of ${messageBytes + bodyBytes} bytes is too large`);
    const bodyStart = this.#start + LENGTHS_BYTES + messageBytes;
    const end = bodyStart + bodyBytes;
    if (end > this.#end) return undefined;
    const text = utf8Decode(buffer, this.#start + LENGTHS_BYTES, bodyStart);
    this.#start = end;
    const isLast = end === this.#end;
    if (isLast) this.#hold(NOTHING, 0);
    let body: Uint8Array = NOTHING;
    if (bodyBytes > 0) {
      body = new Uint8Array(buffer.buffer, buffer.byteOffset + bodyStart, bodyBytes);
      if (!isLast || buffer.buffer.byteLength - bodyBytes > VIEW_SLACK_BYTES) body = body.slice();
    }
    try {
      return { message: JSON.parse(text), messageBytes, body };
    } catch (cause) {
      throw new InvalidFrame('a frame does not contain JSON', { cause });
    }
  }

  #hold(buffer: Uint8Array, end: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = end;
  }
}

const NOTHING = /* @__PURE__ */ new Uint8Array(0);

function writeLength(bytes: Uint8Array, at: number, length: number): void {
  for (let index = 0; index < 4; index++) bytes[at + index] = length >>> (24 - 8 * index);
}

export const readLength = (bytes: Uint8Array, at: number): number =>
  bytes[at]! * 2 ** 24 + ((bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!);
