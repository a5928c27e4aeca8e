/**
 * A child names its parent only by a key. If the parent is deleted while the child is pending or lost, the room has no orphan
 * that protects this key (orphans.ts). So the child is refused if somebody else has made a new row with it.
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

export interface ChildSender {
  readonly author: string;
  /** Whether the write may have been made before its page connected. */
  readonly mayHaveWaited: true | undefined;
}

/** For a write whose basis is present. `seen` is what the tab of a pending write had shown. */
export async function whyParentReplaced(
  sender: ChildSender,
  partition: FollowedPartition,
  { acceptedMs }: SentWrite,
  seen: Seen | undefined,
  { rows, ancestors }: Touched,
): Promise<Refused | undefined> {
  if (ancestors.size === 0) return undefined;
  const isReplaced = (store: RoomStore, row: LogRecord): boolean =>
    acceptedMs === undefined
      ? seen !== undefined && isNewToTab(store, row, sender, seen)
      : isNewSince(store, row, sender, acceptedMs);
  const isAny = await partition.ask((store) =>
    rows.some((row) => ancestors.has(row.key!) && isReplaced(store, row)),
  );
  return isAny ? PARENT_REPLACED : undefined;
}

/** Offsets repeat after a restore, so the time decides. lost-writes.ts has dealt with a deletion of the room. */
function isNewSince(
  store: RoomStore,
  row: LogRecord,
  { author }: ChildSender,
  acceptedMs: number,
): boolean {
  const reuse = lastReuseOf(store, row, author);
  return reuse !== undefined && !reuse.isOwn && reuse.acceptedMs > acceptedMs;
}

function isNewToTab(
  store: RoomStore,
  row: LogRecord,
  { author, mayHaveWaited }: ChildSender,
  seen: Seen,
): boolean {
  const shown = shownOffsetOf(store, row, seen);
  // The position of a connected tab stays behind the changes that it does not show.
  if (shown === undefined && !mayHaveWaited) return false;
  const known = shown ?? seen[0];
  if (row.offset <= known) return false;
  const reuse = lastReuseOf(store, row, author);
  if (reuse !== undefined) return !reuse.isOwn && reuse.offset > known;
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
