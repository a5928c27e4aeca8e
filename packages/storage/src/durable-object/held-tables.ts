/** Holds changes of files in memory, in front of the stored files. They are then stored all at once, or never. */
import type { FileEntry } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import type { Tables } from './file-tables.ts';

/** A file that consists of the first `keptBytes` of the stored one, and of `added`. */
interface Held {
  readonly keptBytes: number;
  readonly added: Uint8Array;
}

const NOTHING = /* @__PURE__ */ new Uint8Array(0);

export class HeldTables implements Tables {
  readonly #stored: Tables;
  /** Null for a file that was removed. */
  readonly #held = new Map<string, Held | null>();

  /** A file that has a held change must not be changed in `stored`. */
  constructor(stored: Tables) {
    this.#stored = stored;
  }

  /** Stores what is held. If that throws, nothing is stored, and everything is still held. */
  store(): void {
    const stored = this.#stored;
    this.atomically(() => {
      for (const [name, held] of this.#held)
        if (held === null) stored.remove(name);
        else if (held.keptBytes === 0) stored.replace(name, held.added);
        else {
          if (held.keptBytes !== stored.sizeOf(name)) stored.truncate(name, held.keptBytes);
          stored.append(name, held.keptBytes, [held.added]);
        }
    });
    this.#held.clear();
  }

  atomically<T>(work: () => T): T {
    return this.#stored.atomically(work);
  }

  sizeOf(name: string): number | undefined {
    const held = this.#held.get(name);
    if (held === undefined) return this.#stored.sizeOf(name);
    return held === null ? undefined : held.keptBytes + held.added.length;
  }

  list(prefix: string): readonly FileEntry[] {
    const entries = this.#stored.list(prefix).filter(({ name }) => !this.#held.has(name));
    for (const [name, held] of this.#held)
      if (held !== null && name.startsWith(prefix))
        entries.push({ name, sizeBytes: this.sizeOf(name)! });
    return entries.sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  read(name: string, position: number, length: number): Uint8Array {
    const held = this.#held.get(name);
    if (!held || position + length <= held.keptBytes)
      return this.#stored.read(name, position, length);
    const keptBytes = Math.max(0, held.keptBytes - position);
    const from = Math.max(0, position - held.keptBytes);
    return joinedCopy([
      keptBytes === 0 ? NOTHING : this.#stored.read(name, position, keptBytes),
      held.added.subarray(from, from + length - keptBytes),
    ]);
  }

  create(name: string): void {
    this.replace(name, NOTHING);
  }

  append(name: string, sizeBytes: number, chunks: readonly Uint8Array[]): number {
    const { keptBytes, added } = this.#held.get(name) ?? { keptBytes: sizeBytes, added: NOTHING };
    this.#held.set(name, { keptBytes, added: joinedCopy([added, ...chunks]) });
    return this.sizeOf(name)!;
  }

  truncate(name: string, sizeBytes: number): void {
    const { keptBytes, added } = this.#held.get(name) ?? { keptBytes: sizeBytes, added: NOTHING };
    this.#held.set(name, {
      keptBytes: Math.min(keptBytes, sizeBytes),
      added: added.subarray(0, Math.max(0, sizeBytes - keptBytes)),
    });
  }

  replace(name: string, bytes: Uint8Array): void {
    this.#held.set(name, { keptBytes: 0, added: new Uint8Array(bytes) });
  }

  remove(name: string): void {
    this.#held.set(name, null);
  }
}
