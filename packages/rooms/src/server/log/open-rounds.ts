/**
 * A *round* is what a bridge brings to a room from one snapshot of its database. It is open while the log has only its
 * first batches. Pages hold back all records of the room until it ends, or its bridge has been silent for too long.
 */
import type { Changes } from '../waiting.ts';

export const ROUND_SILENCE_MS_MAX = 10_000;
const SWEEP_MS = 1000;

export class OpenRounds {
  /** Whether the server has read a record of a bridge in this partition. */
  hasSource = false;
  /** By room and source: when the round last went on, in the time of `#sweptMs`. */
  readonly #rooms = new Map<string, Map<string, number>>();
  readonly #changes: Changes;
  readonly #onAbandoned: (room: string) => void;
  /** It stands still while the process does, which is no silence of a bridge. */
  #sweptMs = 0;
  #isSweeping = false;

  constructor(changes: Changes, onAbandoned: (room: string) => void) {
    this.#changes = changes;
    this.#onAbandoned = onAbandoned;
  }

  isOpen(room: string): boolean {
    return this.#rooms.size > 0 && this.#rooms.has(room);
  }

  /** For the last record of each of a bridge's writes. */
  note(room: string, source: string, hasMore: boolean): void {
    this.hasSource = true;
    const sources = this.#rooms.get(room);
    if (hasMore) {
      this.#rooms.set(room, (sources ?? new Map<string, number>()).set(source, this.#sweptMs));
      // Waiting rejects only when the server closes.
      if (!this.#isSweeping) this.#sweep().catch(() => {});
    } else if (sources?.delete(source) && sources.size === 0) this.#rooms.delete(room);
  }

  async #sweep(): Promise<void> {
    this.#isSweeping = true;
    while (this.#rooms.size > 0) {
      await this.#changes.pause(SWEEP_MS);
      this.#sweptMs += SWEEP_MS;
      for (const [room, sources] of this.#rooms) {
        for (const [source, atMs] of sources)
          if (this.#sweptMs - atMs >= ROUND_SILENCE_MS_MAX) this.note(room, source, false);
        if (sources.size === 0) this.#onAbandoned(room);
      }
      this.#changes.notify();
    }
    this.#isSweeping = false;
  }
}
