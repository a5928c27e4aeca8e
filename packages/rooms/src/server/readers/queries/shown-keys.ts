/**
 * Remembers which keys of a table with a view were shown to the loops of one device. A loop of an earlier release cannot
 * compare its rows, and a reset would make it repeat them. With these keys, the server can send it a tombstone for a row that
 * was deleted or changed out of its view while it was away, and still names no key that the device has never had.
 */
import type { Recipient } from '../recipient.ts';

/** For all loops of a server together. The loops that were asked for least recently make room. */
const LOOPS_MAX = 1000;
const CHARACTERS_MAX = 8_000_000;
/** What an entry counts for besides its key. */
const ENTRY_CHARACTERS = 40;

interface Memory {
  readonly loops: Map<string, ShownKeys>;
  characters: number;
}

const byServer = /*@__PURE__*/ new WeakMap<Recipient['services'], Memory>();

export class ShownKeys {
  readonly #memory: Memory;
  /** The offset of each key's last tombstone, or Infinity while the row is shown. Undefined once they have made room. */
  #leftAt: Map<string, number> | undefined = new Map();
  #characters = 0;

  /** `name` is the `topic` of the `follow`. */
  static of({ services, output }: Recipient, room: string, name: string): ShownKeys {
    const memory: Memory = byServer.get(services) ?? { loops: new Map(), characters: 0 };
    byServer.set(services, memory);
    const id = JSON.stringify([output.writer, room, name]);
    const keys = memory.loops.get(id) ?? new ShownKeys(memory);
    memory.loops.delete(id);
    memory.loops.set(id, keys);
    keys.#makeRoom();
    return keys;
  }

  private constructor(memory: Memory) {
    this.#memory = memory;
  }

  /** Whether a loop whose position is `offset` may still have the row. */
  mayHave(key: string, offset: number): boolean {
    return (this.#leftAt?.get(key) ?? -1) > offset;
  }

  /** Takes a row or a tombstone that the view has shown. */
  note({ key, value, offset }: { key: string | null; value: unknown; offset: number }): void {
    if (this.#leftAt === undefined) return;
    const added = this.#leftAt.has(key!) ? 0 : key!.length + ENTRY_CHARACTERS;
    this.#leftAt.set(key!, value === null ? offset : Infinity);
    this.#characters += added;
    this.#memory.characters += added;
    this.#makeRoom();
  }

  #makeRoom(): void {
    const memory = this.#memory;
    for (const [id, oldest] of memory.loops) {
      if (memory.loops.size <= LOOPS_MAX && memory.characters <= CHARACTERS_MAX) return;
      memory.loops.delete(id);
      memory.characters -= oldest.#characters;
      oldest.#leftAt = undefined;
    }
  }
}
