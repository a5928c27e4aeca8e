/** The keys of a table's events. They lie in the order of the log, if each is made in the turn of its room and no restore loses it. */
import {
  EVENT_KEY,
  EVENT_KEYS_END,
  keyInTable,
  numberInEventKey,
  sortableNumber,
  storedKeyOf,
} from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { NUMBER_DIGITS } from '../log/event-endings.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Write } from '../log/writes/write.ts';

const HASH_DIGITS = 7;
const KEYS_SEARCHED_MAX = 16;

/** For each table, the number with which the keys of one write begin. */
export type EventKeyStarts = Map<string, number>;

/**
 * The result takes the name of a table within its topic, and the number of an event within the write, from 0 to 1,295.
 *
 * A key begins with the end of the log. Imported events keep their keys, which may come from a longer log. In a table that
 * has such keys, a new one continues from the last of them. So the result throws while the store cannot be read.
 * It adds to `starts` the tables that this lacks.
 */
export function eventKeysOf(
  partition: Pick<FollowedPartition, 'nextOffset' | 'askNow'>,
  room: string,
  { writer, sequence }: Pick<Write, 'writer' | 'sequence'>,
  starts: EventKeyStarts = new Map(),
): (table: string, number: number) => string {
  // Two servers can decide at the same end of the log.
  const hash = sortableNumber(hashOfText(`${writer.key}:${sequence}`), HASH_DIGITS);
  return (table, number) => {
    if (!starts.has(table)) {
      const end = partition.nextOffset;
      starts.set(
        table,
        partition.askNow((store) => startIn(store, room, table, end)),
      );
    }
    return sortableNumber(starts.get(table)!) + hash + sortableNumber(number, NUMBER_DIGITS);
  };
}

/** The lowest number from `end` on that lies behind all events of the table. */
function startIn({ rows }: RoomStore, room: string, table: string, end: number): number {
  const range = {
    from: storedKeyOf(table, sortableNumber(end)),
    to: storedKeyOf(table, EVENT_KEYS_END),
  };
  let searched = 0;
  for (const [storedKey] of rows.keys(room, { ...range, isBackward: true }, 1)) {
    const key = keyInTable(storedKey);
    if (EVENT_KEY.test(key)) return numberInEventKey(key) + 1;
    if (++searched === KEYS_SEARCHED_MAX) break;
  }
  return end;
}
