/**
 * A change that arrives after the deletion of its document depends on text that will never return. Stored in the room, it
 * would be a gap for every later reader.
 */
import type { Room, Rows } from '@odradek/rooms';
import type { PlacedPiece } from './entries.ts';
import { HEAD } from './format.ts';
import type { StoredRow } from './row-writer.ts';
import type { Fields } from './topic.ts';

/** The other rows may be imported ones. These keep their former time, which can lie before a deletion. */
const isOfProvider = (key: string): boolean => /^\d+$/.test(key);

export class LateEdits {
  readonly #room: Room;
  readonly #rows: Rows<Fields>;
  /** The rows with writes of this browser that have not come back from the server. */
  readonly #pending = new Map<string, Fields>();
  #lastStored: StoredRow | undefined;

  constructor(room: Room, rows: Rows<Fields>) {
    this.#room = room;
    this.#rows = rows;
  }

  /**
   * The server is to drop a change if it has deleted the room since this time. It is undefined while the room is joined,
   * which spares each keystroke that search, and if no row proves that the document is younger than earlier deletions.
   */
  get sinceMs(): number | undefined {
    const last = this.#lastStored;
    if (last === undefined || this.#room.getSnapshot().state === 'joined') return undefined;
    if (this.#rows.get(HEAD) === undefined || this.#rows.deletedAt() > last.offset)
      return undefined;
    // A deletion in the millisecond of the row may have come before it.
    return last.timestampMs + 1;
  }

  /** Takes the keys of the rows that have changed, as long as the document is not known to be deleted. */
  noteRows(keys: Iterable<string>): void {
    for (const key of keys) {
      const row = this.#rows.get(key);
      this.#pending.delete(key);
      if (row === undefined || !isOfProvider(key)) continue;
      if (this.#rows.isPending(key)) this.#pending.set(key, row.value);
      else if (row.timestampMs >= (this.#lastStored?.timestampMs ?? 0))
        this.#lastStored = { offset: row.offset, timestampMs: row.timestampMs };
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
