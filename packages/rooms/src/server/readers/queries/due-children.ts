/**
 * The rows of a whole table that a parent has shown or hidden while the page was behind. They keep their old offsets, so
 * catching up in the order of the log does not find them.
 */
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { Outlet } from './answer.ts';
import { positionOf, tombstoneOf } from './made-records.ts';
import { bytesOfKey } from './past-rows.ts';

export class DueChildren {
  bytes = 0;
  /** For each key, whether the page may have its row. If not, it gets no tombstone, which would tell it the key. */
  readonly #keys = new Map<string, boolean>();
  /** These two count since it was last empty. */
  #sentCount = 0;
  #sizeMax = 0;

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** Whether the parents change faster than the page takes their children. */
  get isLosing(): boolean {
    return this.#sentCount > 2 * this.#sizeMax;
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Whether the row is due, and the page certainly has no version of it. */
  isNew(key: string): boolean {
    return this.#keys.get(key) === false;
  }

  add(key: string, mayBeOnPage: boolean): void {
    if (!this.#keys.has(key)) this.bytes += bytesOfKey(key);
    this.#keys.set(key, mayBeOnPage || this.#keys.get(key) === true);
    this.#sizeMax = Math.max(this.#sizeMax, this.#keys.size);
  }

  /** Returns whether the key was due. */
  delete(key: string): boolean {
    if (!this.#keys.delete(key)) return false;
    this.bytes -= bytesOfKey(key);
    if (this.isEmpty) {
      this.#sentCount = 0;
      this.#sizeMax = 0;
    }
    return true;
  }

  /**
   * Sends at most `count` of them as they are now, and returns how many. The page has the table up to the offset `upTo`,
   * and no record moves it beyond. A row that has been written since then comes when the page catches up.
   */
  send({ rows }: RoomStore, outlet: Outlet, view: View, upTo: number, count: number): number {
    const position = { ...positionOf(outlet.partition), offset: upTo };
    const records: LogRecord[] = [];
    let bytes = 0;
    let read = 0;
    for (const [key, mayBeOnPage] of this.#keys) {
      if (read >= count || bytes >= SCAN_BYTES) break;
      const row = rows.get(outlet.room, key);
      const isReached = row !== undefined && row.record.offset <= upTo;
      const shown = isReached ? view(new LogRecord({ room: outlet.room, row })) : undefined;
      if (shown || mayBeOnPage) records.push(shown ?? tombstoneOf(key, position));
      bytes += row?.encoded.length ?? 0;
      read++;
      this.#sentCount++;
      this.delete(key);
    }
    outlet.send(records);
    return read;
  }
}
