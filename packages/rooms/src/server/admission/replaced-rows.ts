/**
 * A write names its row and its parent only by their keys. If such a row is deleted while the write is pending or lost, anybody
 * may make a new row with that key, which a view shows to other users. So the write is refused if somebody else has done that.
 */
import { hashOfText } from '../../records/digest.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { Seen } from '../../wire/seen.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { lastReuseOf } from '../log/reused-keys.ts';
import { resentTimeKeyOf } from '../log/row-versions.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Touched } from './basis.ts';
import type { SentWrite } from './validate-form.ts';

const PARENT_REPLACED: Refused = {
  errorName: 'Superseded',
  reason:
    'a parent of the written row has been deleted, and a new row has its key: other users might see this write if it is stored under that row',
};

const ROW_REPLACED: Refused = {
  errorName: 'Superseded',
  reason:
    'the row has been deleted, and a new row has its key: other users might see this change if it is made to that row',
};

export interface Sender {
  readonly author: string;
  /** Whether the write may have been made before its page connected. */
  readonly mayHaveWaited: true | undefined;
  /** The last record that the store had when the write arrived. The write may have waited in the server since. */
  readonly offsetAtArrival: number | undefined;
}

/**
 * For a write whose basis is present. `seen` is what the tab of a pending write had shown.
 * `changed` has the guarded rows from which the write takes a part of their next versions.
 */
export async function whyRowReplaced(
  sender: Sender,
  partition: FollowedPartition,
  { acceptedMs, call }: SentWrite,
  seen: Seen | undefined,
  { rows, ancestors }: Touched,
  changed: readonly LogRecord[],
): Promise<Refused | undefined> {
  if (ancestors.size === 0 && changed.length === 0) return undefined;
  const isReplaced = (store: RoomStore, row: LogRecord, mayCreate = false): boolean =>
    acceptedMs === undefined
      ? isNewToTab(store, row, sender, seen, mayCreate)
      : isNewSince(store, row, sender, acceptedMs);
  return partition.ask((store) => {
    if (rows.some((row) => ancestors.has(row.key!) && isReplaced(store, row)))
      return PARENT_REPLACED;
    return changed.some((row) => isReplaced(store, row, call !== undefined))
      ? ROW_REPLACED
      : undefined;
  });
}

/** Offsets repeat after a restore, so the time decides. lost-writes.ts has dealt with a deletion of the room. */
function isNewSince(
  store: RoomStore,
  row: LogRecord,
  { author }: Sender,
  acceptedMs: number,
): boolean {
  const reuse = lastReuseOf(store, row, author);
  return reuse !== undefined && !reuse.isOwn && reuse.acceptedMs > acceptedMs;
}

/** `mayCreate` says that the write also makes sense without the row. */
function isNewToTab(
  store: RoomStore,
  row: LogRecord,
  { author, mayHaveWaited, offsetAtArrival }: Sender,
  seen: Seen | undefined,
  mayCreate: boolean,
): boolean {
  const shown = seen && shownOffsetOf(store, row, seen);
  // The position of a connected tab stays behind the changes that it does not show.
  const known = shown ?? (mayHaveWaited && seen?.[0]) ?? offsetAtArrival;
  if (known === undefined || row.offset <= known) return false;
  const reuse = lastReuseOf(store, row, author);
  if (reuse !== undefined)
    return !reuse.isOwn && (mayCreate ? reuse.deletedAt : reuse.offset) > known;
  // The deletion of a room leaves no tombstones, so nothing has noted who has made the row.
  const { deletedAt } = store.rooms.get(row.room);
  return known >= 0 && known < deletedAt && (shown !== undefined || row.author !== author);
}

/** Where the log now has the earliest version of the row that the tab names. Undefined if it names no stored one. */
function shownOffsetOf(
  { writes }: RoomStore,
  { room, key }: LogRecord,
  [, , named, read]: Seen,
): number | undefined {
  const keyHash = hashOfText(key!);
  const offsets = [...named, ...(read ?? [])]
    .filter(([hash, offset]) => hash === keyHash && offset >= 0)
    .map(([, offset, timestampMs]) => {
      const resent = writes.find(room, resentTimeKeyOf(keyHash, timestampMs), 0);
      return typeof resent === 'object' ? resent.offset : offset;
    });
  return offsets.length > 0 ? Math.min(...offsets) : undefined;
}
