/**
 * A slow network for tests. All connections share one queue in each direction, so a small message waits behind a large
 * transfer. A sender sees no progress: its bytes vanish into the queue at once.
 */
import type { Clock, Connection } from '@odradek/ports';

export class SlowLink {
  bytesPerSecond = Infinity;
  /** The receiver gets pieces of this size, like the messages of a WebSocket. */
  pieceBytes = 32 * 1024;
  /** Larger writes towards the client never arrive, nor does anything after them on their connection. */
  writeBytesMax = Infinity;
  /** The bytes that were sent towards the client. */
  downloadedBytes = 0;
  readonly #clock: Clock;
  readonly #freeAtMs = { up: 0, down: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Delays what this end sends. */
  slowed(end: Connection, way: 'up' | 'down'): Connection {
    let isStuck = false;
    const send = (chunks: readonly Uint8Array[]): boolean => {
      const bytes = Buffer.concat(chunks);
      if (way === 'down') this.downloadedBytes += bytes.length;
      isStuck ||= way === 'down' && bytes.length > this.writeBytesMax;
      for (let at = 0; at < bytes.length && !isStuck; at += this.pieceBytes) {
        const piece = new Uint8Array(bytes.subarray(at, at + this.pieceBytes));
        const nowMs = this.#clock.monotonicMs();
        const tookMs = (piece.length * 1000) / this.bytesPerSecond;
        const atMs = (this.#freeAtMs[way] = Math.max(nowMs, this.#freeAtMs[way]) + tookMs);
        if (atMs === nowMs) end.send([piece]);
        else this.#clock.setTimeout(() => void end.send([piece]), atMs - nowMs);
      }
      return true;
    };
    return { ...end, send };
  }
}
