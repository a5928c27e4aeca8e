/** Holds the received bytes of a connection, and passes them on one frame at a time. */
import { joined } from '@odradek/ports/joined';
import { FrameReader, type FrameReaderOptions } from '@odradek/protocol';

const LENGTH_BYTES = 4;
const NO_BYTES = new Uint8Array(0);

export class FrameInput {
  readonly #frames: FrameReader;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  /** The bytes of the current frame that `#frames` has not got yet. */
  #missingBytes = 0;
  /** The bytes of the current frame that `#frames` has got. */
  #begunBytes = 0;

  constructor(options: FrameReaderOptions) {
    this.#frames = new FrameReader(options);
  }

  get canRead(): boolean {
    return this.#bytes.length - this.#at >= (this.#missingBytes > 0 ? 1 : LENGTH_BYTES);
  }

  /** The size of the frames that are not passed on yet, with the parts of a begun frame that `#frames` has got. */
  get pendingBytes(): number {
    return this.#begunBytes + this.#bytes.length - this.#at;
  }

  /** Calls `read`, and then copies what `read` has left. The chunk is valid only during the call. */
  receive(chunk: Uint8Array, read: () => void): void {
    const isEmpty = this.#at === this.#bytes.length;
    this.#bytes = isEmpty ? chunk : joined([this.#bytes.subarray(this.#at), chunk]);
    this.#at = 0;
    read();
    const isRead = this.#at === this.#bytes.length;
    this.#bytes = isRead ? NO_BYTES : new Uint8Array(this.#bytes.subarray(this.#at));
    this.#at = 0;
  }

  /** `canRead` must be true. Passes on at most one frame. Throws what FrameReader throws. */
  readNext(): void {
    const [bytes, at] = [this.#bytes, this.#at];
    if (this.#missingBytes === 0) {
      const size =
        (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
      this.#missingBytes = LENGTH_BYTES + Math.max(0, size);
    }
    const piece = bytes.subarray(at, at + this.#missingBytes);
    this.#at += piece.length;
    this.#missingBytes -= piece.length;
    this.#begunBytes = this.#missingBytes === 0 ? 0 : this.#begunBytes + piece.length;
    this.#frames.push(piece, false);
  }
}
