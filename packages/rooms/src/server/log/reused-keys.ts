/**
 * Notes the last row that has taken the key of a deleted one. The log cannot tell that for long, because compaction and
 * erasures remove the deletion.
 */
import type { RoomStore } from '../../store/state/room-store.ts';
import type { LogRecord } from './log-record.ts';

export interface Reuse {
  /** Of the new row's first version. */
  readonly offset: number;
  readonly acceptedMs: number;
  /** The offset of the deletion in front of it, or `offset` in a note of format 1. */
  readonly deletedAt: number;
  /** Whether the user in question has written that version. */
  readonly isOwn: boolean;
}

/** The store's writes have a number for each of these sequences. The next reuse replaces it. */
const OFFSET = 0;
const ACCEPTED_MS = 1;
const DELETED_AT = 2;

/** A Kafka program can give a record any time, but the store cannot hold every number. */
const TIME_MAX = 2 ** 48;

/** No page's writer has such a key. */
const reuseKeyOf = (...names: readonly (string | null)[]): string => `\n+${JSON.stringify(names)}`;

/** Under it, the offset of each new row is a sequence, with that of the deletion in front of it. */
const NEW_ROWS_KEY = '\n+[]';

export function noteReuse(writes: RoomStore['writes'], row: LogRecord, deletedAt: number): void {
  const { room, key, author, offset } = row;
  const acceptedMs = Math.min(Math.max(Math.floor(row.acceptedMs), 0), TIME_MAX);
  writes.add(room, reuseKeyOf(key), OFFSET, offset);
  writes.add(room, reuseKeyOf(key), ACCEPTED_MS, acceptedMs);
  writes.add(room, reuseKeyOf(key), DELETED_AT, deletedAt);
  if (author !== null) writes.add(room, reuseKeyOf(key, author), OFFSET, offset);
  if (deletedAt < offset) writes.add(room, NEW_ROWS_KEY, offset, deletedAt);
}

/** The offsets of the first `count` rows behind `after` that have replaced a tombstone, which the store then no longer lists. */
export const newRowsAfter = (
  { writes }: RoomStore,
  room: string,
  after: number,
  count: number,
): number[] => writes.following(room, NEW_ROWS_KEY, after, count).map(([offset]) => offset);

/** Also if the room has been deleted since. */
export const isKeyReused = ({ writes }: RoomStore, room: string, key: string): boolean =>
  typeof writes.find(room, reuseKeyOf(key), OFFSET) === 'object';

/** Undefined if the key has not been reused since the room was last deleted. */
export function lastReuseOf(
  { writes, rooms }: RoomStore,
  { room, key }: LogRecord,
  user: string,
): Reuse | undefined {
  const numberAt = (name: string, sequence: number): number => {
    const found = writes.find(room, name, sequence);
    return typeof found === 'object' ? found.offset : -1;
  };
  const offset = numberAt(reuseKeyOf(key), OFFSET);
  if (offset <= rooms.get(room).deletedAt) return undefined;
  const deletedAt = numberAt(reuseKeyOf(key), DELETED_AT);
  return {
    offset,
    deletedAt: deletedAt < 0 ? offset : deletedAt,
    acceptedMs: numberAt(reuseKeyOf(key), ACCEPTED_MS),
    isOwn: numberAt(reuseKeyOf(key, user), OFFSET) === offset,
  };
}
