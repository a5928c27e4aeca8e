/**
 * Reads ahead for consumers that read a log sequentially. While a consumer is still processing one piece of a segment
 * file, `ReadAhead` loads the next piece, so that disk reads and network transfers overlap. The loaded pieces are
 * cached up to a memory limit, beyond which the oldest are dropped.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { READ_AHEAD_BYTES_MAX } from './limits.ts';
import type { Segment } from './segment.ts';

class Piece {
  readonly segment: Segment;
  readonly position: number;
  readonly length: number;
  /**
   * The `generation` of the log, which every truncation and compaction increases. Pieces of an older generation are not
   * used.
   */
  readonly generation: number;
  /** Set until the read starts. */
  timer: TimerHandle | undefined;
  #bytes: Promise<Uint8Array> | undefined;

  constructor(segment: Segment, position: number, length: number, generation: number) {
    this.segment = segment;
    this.position = position;
    this.length = length;
    this.generation = generation;
  }

  /** Starts the read if it has not started yet. */
  read(): Promise<Uint8Array> {
    return (this.#bytes ??= this.segment.file.read(this.position, this.length));
  }
}

export class ReadAhead {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  /** At most one piece for each position. Oldest first. */
  readonly #pieces = new Set<Piece>();
  #sizeBytes = 0;

  constructor(clock: Clock, bytesMax: number = READ_AHEAD_BYTES_MAX) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Returns the piece that was read ahead at this position, if it is large enough. The piece is removed from the cache.
   */
  take(
    segment: Segment,
    position: number,
    length: number,
    generation: number,
  ): Promise<Uint8Array> | undefined {
    for (const piece of this.#pieces) {
      if (piece.segment !== segment || piece.position !== position) continue;
      this.#drop(piece);
      if (piece.generation !== generation || piece.length < length) return undefined;
      const bytes = piece.read();
      return piece.length === length ? bytes : bytes.then((all) => all.subarray(0, length));
    }
    return undefined;
  }

  /**
   * Reads the piece in the next turn of the event loop, when the current result has been sent. If disk and network
   * share a core, an earlier start would delay the current result.
   */
  begin(segment: Segment, position: number, length: number, generation: number): void {
    if (length <= 0 || length > this.#bytesMax) return;
    for (const piece of this.#pieces) {
      if (piece.segment === segment && piece.position === position) return;
    }
    while (this.#sizeBytes + length > this.#bytesMax) {
      for (const oldest of this.#pieces) {
        this.#drop(oldest);
        break;
      }
    }
    const piece = new Piece(segment, position, length, generation);
    this.#pieces.add(piece);
    this.#sizeBytes += length;
    piece.timer = this.#clock.setTimeout(() => {
      piece.timer = undefined;
      // The piece may never be requested, so a failure is ignored here. A caller of `take` receives the rejection.
      piece.read().catch(() => this.#drop(piece));
    }, 0);
  }

  close(): void {
    for (const piece of this.#pieces) this.#drop(piece);
  }

  #drop(piece: Piece): void {
    if (!this.#pieces.delete(piece)) return;
    this.#sizeBytes -= piece.length;
    if (piece.timer !== undefined) this.#clock.clearTimeout(piece.timer);
    piece.timer = undefined;
  }
}
