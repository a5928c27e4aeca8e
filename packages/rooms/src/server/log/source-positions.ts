/** How far the bridges have come in the rooms that they write to. Asking the index would be a large part of a small write's cost. */
import type { WriteName } from './log-record.ts';

const ROOMS_MAX = 4096;

interface Entry {
  readonly writer: string;
  position: number;
  /** Whether `position` includes the index's answer. */
  isKnown: boolean;
}

export class SourcePositions {
  readonly #rooms = new Map<string, Entry>();

  note(room: string, { writer, sequence }: WriteName): void {
    const entry = this.#rooms.get(room);
    if (entry?.writer === writer) entry.position = Math.max(entry.position, sequence);
  }

  async get(room: string, writer: string, lookUp: () => Promise<number>): Promise<number> {
    const known = this.#rooms.get(room);
    if (known?.writer === writer && known.isKnown) return known.position;
    if (this.#rooms.size >= ROOMS_MAX) this.clear();
    const entry: Entry = { writer, position: -1, isKnown: false };
    this.#rooms.set(room, entry);
    const indexed = await lookUp();
    entry.isKnown = true;
    return (entry.position = Math.max(entry.position, indexed));
  }

  clear(): void {
    this.#rooms.clear();
  }
}
