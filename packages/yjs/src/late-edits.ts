/**
 * A change that arrives after the deletion of its document depends on text that will never return. Stored in the room, it
 * would be a gap for every later reader.
 */
import type { Rows } from '@odradek/rooms';
import type { PlacedPiece } from './entries.ts';
import type { Fields } from './topic.ts';

/** The other rows are the head, the claims and imported ones. */
const isOfProvider = (key: string): boolean => /^\d+$/.test(key);

export class LateEdits {
  readonly #rows: Rows<Fields>;
  /** The rows with writes of this browser that have not come back from the server. */
  readonly #pending = new Map<string, Fields>();

  constructor(rows: Rows<Fields>) {
    this.#rows = rows;
  }

  /** Takes the keys of the rows that have changed, as long as the document is not known to be deleted. */
  noteRows(keys: Iterable<string>): void {
    for (const key of keys) {
      const row = this.#rows.get(key);
      this.#pending.delete(key);
      if (row === undefined || !isOfProvider(key)) continue;
      if (this.#rows.isPending(key)) this.#pending.set(key, row.value);
    }
  }

  /** After a deletion, returns the pieces that were on their way before it and have outlasted it. */
  orphans(): PlacedPiece[] {
    return [...this.#pending]
      .flatMap(([key, fields]) =>
        Object.entries(fields).map(([name, text]) => ({ key, name, text })),
      )
      .filter(({ key, name }) => this.#rows.get(key)?.value[name] !== undefined);
  }
}
