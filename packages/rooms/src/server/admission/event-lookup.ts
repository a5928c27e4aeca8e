/** Finds the event that an edit or a removal names. */
import { editOf, sharedIdOf } from '../../records/changes.ts';
import { currentEvent } from '../log/current-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { eventAt } from '../log/identity.ts';
import { claimOfEvent, hasSignedPosition, parseProof, writerKeyOf } from '../log/log-record.ts';
import type { LogRecord, WriteName } from '../log/log-record.ts';
import type { SentWrite } from './validate-form.ts';

/** The lane cannot decide an earlier write again while this one waits, so the wait has to end. */
const EARLIER_WRITE_MS = 1000;

export interface Changer {
  readonly author: string;
  /** Whether an earlier write of this page still waits here. */
  isUnanswered(writer: string, sequence: number): boolean;
}

/** The write that has made the event, if the page knows it. */
export function targetWriteOf(
  author: string,
  { target, origin }: SentWrite,
): WriteName | undefined {
  const own = target?.own;
  if (own !== undefined) return { writer: writerKeyOf(author, own.writer), sequence: own.sequence };
  return typeof origin === 'string' ? parseProof(origin) : undefined;
}

/** For a write with a `target`. */
export async function eventOfPage(
  changer: Changer,
  partition: FollowedPartition,
  write: SentWrite,
): Promise<LogRecord | undefined> {
  const { room } = write;
  const { position, first, own } = write.target!;
  const isAnswered = (): boolean => !own || !changer.isUnanswered(own.writer, own.sequence);
  if (!(await partition.changes.until(isAnswered, EARLIER_WRITE_MS)))
    throw new Error('the event is not stored yet');
  // The page may know the event, or its removal, from a server that is ahead of this one.
  await partition.sync();
  const name = targetWriteOf(changer.author, write);
  const written =
    name && (await partition.ask((store) => store.writes.find(room, name.writer, name.sequence)));
  if (typeof written === 'object') return currentEvent(partition, room, written.offset);
  // A second restore loses the position that the event has got after the first.
  for (const each of first ? [position, first] : [position]) {
    const event = await eventAt(partition, room, each);
    if (event === undefined) continue;
    if (event.offset === each.offset && event.timestampMs === each.timestampMs)
      // The id of an imported event is a position in another log. An import keeps times, so its neighbour may be there.
      return each === position || sharedIdOf(event) === claimOfEvent(each) ? event : undefined;
    // Another page may have claimed the former position of a lost event.
    const isMeant = name
      ? event.writer === name.writer
      : hasSignedPosition(event, each) || event.author === changer.author;
    if (isMeant) return event;
  }
  return undefined;
}

export interface EventName {
  readonly offset: number;
  /** Only with it can an event be told from one that has got its offset after a restore. */
  readonly timestampMs: number | undefined;
  /** It tells an event from that of another user, who has claimed its former position. */
  readonly eventAuthor?: string | undefined;
}

/** Whether the event may be another one, whose page has claimed the named position after a restore. */
export const mayOnlyClaim = (found: LogRecord, { offset, timestampMs }: EventName): boolean =>
  timestampMs !== undefined &&
  (found.offset !== offset || found.timestampMs > timestampMs) &&
  !hasSignedPosition(found, { offset, timestampMs });

/** For the app's server code. Call it within `whenSynced`. */
export async function findEvent(
  partition: FollowedPartition,
  room: string,
  { offset, timestampMs, eventAuthor }: EventName,
): Promise<LogRecord | undefined> {
  if (timestampMs === undefined) return currentEvent(partition, room, offset);
  const named = await eventAt(partition, room, { offset, timestampMs });
  const isOfOther = named?.author !== (eventAuthor ?? named?.author);
  if (named && !(isOfOther && mayOnlyClaim(named, { offset, timestampMs }))) return named;
  // A handler gets an edit with the offset of its event, but with its own time.
  const event = await currentEvent(partition, room, offset);
  if (event === undefined || event.timestampMs <= timestampMs) return event;
  return Number.parseInt(editOf(event) ?? '') === timestampMs ? event : undefined;
}
