/**
 * A page that resends an event of 0.3.0 claims its former position, and nothing proves that. Server code may know the event only
 * by that position, so it follows the claim unless there is a reason to doubt it.
 */
import { RoomError } from '../../client/errors.ts';
import { mayOnlyClaim, type EventName } from './event-lookup.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { RIVAL_CLAIM, firstPositionKeyOf, type LogRecord } from '../log/log-record.ts';
import { noteEventErasure } from '../log/lost-versions.ts';
import { recordOrTrace } from '../log/record-or-trace.ts';
import type { Services } from '../services.ts';

const FOLLOWS_CLAIM =
  "server code changes an event by a position that only the event's page has claimed after a restore: pass its `author`, so that no other event can be changed";

const unclear = (room: string, reason: string): RoomError =>
  new RoomError({ errorName: 'EventUnclear', reason }, room);

/** The store finds only the first event that has claimed a position. That will do if it is of the named author. */
export async function rejectRivalClaims(
  partition: FollowedPartition,
  room: string,
  named: EventName,
): Promise<void> {
  const { offset, timestampMs, eventAuthor } = named;
  if (timestampMs === undefined) return;
  const key = firstPositionKeyOf({ offset, timestampMs });
  const claim = await partition.ask(({ events, writes }) =>
    writes.find(room, key, RIVAL_CLAIM) === undefined || events.has(room, offset, timestampMs)
      ? undefined
      : writes.find(room, key, 0),
  );
  const first = typeof claim === 'object' && (await recordOrTrace(partition, room, claim.offset));
  if (first && mayOnlyClaim(first, named) && first.author !== eventAuthor)
    throw unclear(
      room,
      'several resent events claim to have had this position before a restore: read the room, and name the event by its present position',
    );
}

/** Comes before an edit or a removal of the event that was found. */
export async function checkClaim(
  { logs, warnings }: Services,
  named: EventName & Readonly<Record<'topic' | 'room', string>>,
  found: LogRecord,
  isRemoval: boolean,
): Promise<void> {
  if (named.eventAuthor !== undefined || !mayOnlyClaim(found, named)) return;
  const { topic, room, offset } = named;
  const timestampMs = named.timestampMs!;
  if (timestampMs >= logs.lineage.signedSinceMs)
    throw unclear(
      room,
      'a resent event claims to have had this position before a restore, but lacks the signature that servers gave at that time: pass the `author` of the event that you mean',
    );
  warnings.warn(FOLLOWS_CLAIM, { topic, room, offset: found.offset });
  // If the claim is false, the named event has yet to return.
  if (isRemoval) await noteEventErasure(logs, topic, room, { offset, timestampMs });
}
