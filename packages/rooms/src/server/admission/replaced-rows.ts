/**
 * A write names its row and its parent only by their keys. If such a row is deleted while the write is pending or lost, anybody
 * may make a new row with that key, which a view shows to other users. So the write is refused if somebody else has done that,
 * or if the server cannot rule it out.
 */
import { hashOfText } from '../../records/digest.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { Seen } from '../../wire/seen.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { lastReuseOf } from '../log/reused-keys.ts';
import { hadReached, isAtOrBefore, lineageOf, type Point } from '../log/row-lineage.ts';
import { resentTimeKeyOf } from '../log/row-versions.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Allowance } from '../users/allowance.ts';
import type { Touched } from './basis.ts';
import { READS_PER_RECORD } from './metering.ts';
import type { SentWrite } from './validate-form.ts';

const PARENT_REPLACED: Refused = {
  errorName: 'Superseded',
  reason:
    'a parent of the written row has been deleted, and a new row has its key: other users might see this write if it is stored under that row',
};

const ROW_REPLACED: Refused = {
  errorName: 'Superseded',
  reason:
    'the row has been deleted, and a new row has its key: this write would change or delete that row',
};

const MAYBE_REPLACED: Refused = {
  errorName: 'Superseded',
  reason:
    'the row or one of its parents has changed since this write was made, and the server cannot tell any more whether a new row has taken its key: other users might see this write if it is stored',
};

/** What the server can tell of a pending write whose page says neither its age nor what it had shown (connections/write-ages.ts). */
export interface Estimate {
  /** The write was not made before. */
  readonly earliest: Point;
  /** It is later than that if the write may have been sent before, and its page has received records since. */
  readonly likely: Point;
}

export interface Sender {
  readonly author: string;
  readonly writer?: { readonly key: string };
  readonly allowance?: Allowance;
  /** Whether the write may have been made before its page connected. */
  readonly mayHaveWaited: true | undefined;
  /** The last record that the store had when the write arrived. The write may have waited in the server since. */
  readonly offsetAtArrival: number | undefined;
  /** When the write was made, by this server's clock. Set if it has waited on its device, or has no `offsetAtArrival`. */
  readonly madeMs?: number | undefined;
  /** Whether it has waited on its device for more than a moment. */
  readonly hasWaited?: true | undefined;
  /** Undefined unless it is a write of a page of 0.3.0 that may have waited for a connection. */
  estimateIn?(store: RoomStore): Estimate | undefined;
}

/** What a write knew of one row. */
interface Knowledge {
  readonly point: Point;
  /** From where the log is searched if the store may lack a note. Undefined for a live write. */
  readonly searchedFrom: Point | undefined;
  readonly wasShown: boolean;
  /** Whether the write may be from as early as `point`, although it is likely to be from `searchedFrom`. */
  readonly mayBeOlder?: boolean;
}

interface Question {
  readonly sender: Sender;
  readonly partition: FollowedPartition;
  readonly write: SentWrite;
  readonly seen: Seen | undefined;
}

type Fate = 'kept' | 'replaced' | 'unknown';

/**
 * For a write whose basis is present. `seen` is what the tab of a pending write had shown.
 * `changed` has the guarded rows that the write deletes, or from which it takes a part of their next versions.
 */
export async function whyRowReplaced(
  sender: Sender,
  partition: FollowedPartition,
  write: SentWrite,
  seen: Seen | undefined,
  { rows, ancestors }: Touched,
  changed: readonly LogRecord[],
): Promise<Refused | undefined> {
  const question: Question = { sender, partition, write, seen };
  for (const row of rows) {
    const fate = ancestors.has(row.key!) ? await fateOf(question, row, false) : 'kept';
    if (fate !== 'kept') return fate === 'replaced' ? PARENT_REPLACED : MAYBE_REPLACED;
  }
  for (const row of changed) {
    const fate = await fateOf(question, row, write.call !== undefined);
    if (fate !== 'kept') return fate === 'replaced' ? ROW_REPLACED : MAYBE_REPLACED;
  }
  return undefined;
}

/** `mayCreate` says that the write also makes sense without the row. */
async function fateOf(question: Question, row: LogRecord, mayCreate: boolean): Promise<Fate> {
  const { sender, partition, write } = question;
  const { author } = sender;
  const changed = await partition.ask((store) => {
    const knowledge = knowledgeOf(question, store, row);
    if (isAtOrBefore(row, knowledge.point)) return undefined;
    const { deletedAt } = store.rooms.get(row.room);
    return { ...knowledge, deletedAt, reuse: lastReuseOf(store, row, author) };
  });
  if (changed === undefined) return 'kept';
  const { point, wasShown, deletedAt, reuse } = changed;
  let { searchedFrom } = changed;
  if (reuse !== undefined) {
    const isNew = !reuse.isOwn && !isAtOrBefore(reuse, point);
    if (isNew && !(mayCreate && (await hadReached(partition, reuse.deletedAt + 1, point))))
      return 'replaced';
    if (searchedFrom && !isAtOrBefore(reuse, searchedFrom)) searchedFrom = { offset: reuse.offset };
  } else if (write.acceptedMs === undefined && (wasShown || row.author !== author)) {
    // The deletion of a room leaves no tombstones, so nothing has noted who has made the row. lost-writes.ts covers lost writes.
    const known = searchedFrom ?? point;
    const wasLogEmpty = 'offset' in known && known.offset < 0;
    if (!wasLogEmpty && !(await hadReached(partition, deletedAt + 1, known))) return 'replaced';
  }
  const fate = searchedFrom ? await fateInLog(question, row, searchedFrom, mayCreate) : 'kept';
  if (fate !== 'kept' || !changed.mayBeOlder) return fate;
  // Any old row may have lost its first versions, so only a reuse that the log shows counts for the time before the estimate.
  return (await fateInLog(question, row, point, mayCreate)) === 'replaced' ? 'replaced' : 'kept';
}

async function fateInLog(
  question: Question,
  row: LogRecord,
  searchedFrom: Point,
  mayCreate: boolean,
): Promise<Fate> {
  const { sender, partition } = question;
  if (isAtOrBefore(row, searchedFrom)) return 'kept';
  const lineage = await lineageOf(partition, row, searchedFrom, (versions) =>
    sender.allowance?.take('work', versions / READS_PER_RECORD),
  );
  if (lineage.type === 'kept') return 'kept';
  if (lineage.type === 'unknown') return isOwnRow(question, lineage.first) ? 'kept' : 'unknown';
  if (lineage.first?.author === sender.author) return 'kept';
  return mayCreate && isAtOrBefore(lineage.deletion, searchedFrom) ? 'kept' : 'replaced';
}

/**
 * `first` is the earliest version that the log still has. It may be a change that the user has made to somebody else's row on
 * another device, unless the store was following the log then, and so would list the version in front of it.
 */
const isOwnRow = ({ sender, partition }: Question, first: LogRecord | undefined): boolean =>
  first?.author === sender.author &&
  (first.timestampMs > partition.attachedMs ||
    (first.writer !== undefined && first.writer === sender.writer?.key));

function knowledgeOf(
  { sender, write: { acceptedMs }, seen }: Question,
  store: RoomStore,
  row: LogRecord,
): Knowledge {
  // Offsets repeat after a restore, so the time decides.
  if (acceptedMs !== undefined)
    return { point: { atMs: acceptedMs }, searchedFrom: { atMs: acceptedMs }, wasShown: false };
  const { mayHaveWaited, offsetAtArrival, madeMs, hasWaited } = sender;
  const estimate = seen === undefined ? sender.estimateIn?.(store) : undefined;
  if (estimate !== undefined) {
    const { earliest, likely } = estimate;
    return {
      point: earliest,
      searchedFrom: likely,
      wasShown: false,
      mayBeOlder: earliest !== likely,
    };
  }
  const shown = seen && shownOffsetOf(store, row, seen);
  // The position of a connected tab stays behind the changes that it does not show.
  const offset = shown ?? (mayHaveWaited && seen?.[0]);
  let point: Point;
  if (offset !== undefined) point = { offset };
  else if (madeMs !== undefined) point = { atMs: madeMs };
  else point = { offset: offsetAtArrival ?? -1 };
  const searchedFrom = mayHaveWaited && hasWaited ? point : undefined;
  return { point, searchedFrom, wasShown: shown !== undefined };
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
