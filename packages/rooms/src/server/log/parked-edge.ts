/**
 * A cursor goes on behind the last index key that it has passed, which another user can make huge. Between two steps it
 * can keep a reference to that key's row instead, and compute the key again.
 */
import { partsOf, valueOfPart } from '../../queries/index-key.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { LogRecord } from './log-record.ts';

/** The stored key of the row that has this index key. It is a copy, because a slice would keep the whole text alive. */
export const storedKeyAt = (table: string, indexKey: string): string =>
  storedKeyOf(table, Array.from(valueOfPart(partsOf(indexKey).at(-1)!) as string).join(''));

export class ParkedEdge {
  readonly #room: string;
  readonly #key: string;
  readonly #offset: number | undefined;
  readonly #hash: number;

  constructor({ rows }: RoomStore, room: string, table: string, indexKey: string) {
    this.#room = room;
    this.#key = storedKeyAt(table, indexKey);
    this.#offset = rows.offsetOf(room, this.#key);
    this.#hash = hashOfText(indexKey);
  }

  /** Whether the row has been written since. */
  hasChanged({ rows }: RoomStore): boolean {
    return rows.offsetOf(this.#room, this.#key) !== this.#offset;
  }

  /** `placesOf` gives all index keys of a row. Undefined if the row no longer has the key. */
  restore({ rows }: RoomStore, placesOf: (row: LogRecord) => string[]): string | undefined {
    const room = this.#room;
    const row = rows.get(room, this.#key);
    const places = row ? placesOf(new LogRecord({ room, row })) : [];
    return places.find((it) => hashOfText(it) === this.#hash);
  }
}
