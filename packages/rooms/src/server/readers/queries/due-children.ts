/**
 * The rows of a whole table that a parent has shown or hidden while the page was behind. They keep their old offsets, so
 * catching up in the order of the log does not find them.
 */
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import { LogRecord } from '../../log/log-record.ts';
import { COSTS } from '../../users/accounts.ts';
import type { Outlet } from './answer.ts';
import { positionOf, tombstoneOf } from './made-records.ts';

const bytesOf = (key: string): number => COSTS.windowRow + 2 * key.length;

export class DueChildren {
  bytes = 0;
  readonly #keys = new Set<string>();

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  add(key: string): void {
    if (!this.#keys.has(key)) this.bytes += bytesOf(key);
    this.#keys.add(key);
  }

  /**
   * Sends at most `count` of them as they are now, and returns how many. The page has the table up to the offset `upTo`,
   * and no record moves it beyond. A row that has been written since then comes when the page catches up.
   */
  send({ rows }: RoomStore, outlet: Outlet, view: View, upTo: number, count: number): number {
    const position = { ...positionOf(outlet.partition), offset: upTo };
    const records: LogRecord[] = [];
    let bytes = 0;
    for (const key of this.#keys) {
      if (records.length >= count || bytes >= SCAN_BYTES) break;
      const row = rows.get(outlet.room, key);
      const isReached = row !== undefined && row.record.offset <= upTo;
      const shown = isReached ? view(new LogRecord({ room: outlet.room, row })) : undefined;
      records.push(shown ?? tombstoneOf(key, position));
      bytes += row?.encoded.length ?? 0;
      this.#keys.delete(key);
      this.bytes -= bytesOf(key);
    }
    outlet.send(records);
    return records.length;
  }
}
