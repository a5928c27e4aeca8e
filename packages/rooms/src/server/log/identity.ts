/**
 * The identity that a write keeps for life. Moves and links keep its position, but a write that is sent again after a
 * restore gets a new one. Such a write is known by its writer and its sequence number.
 */
import type { Position } from '../../records/room-record.ts';
import { currentEvent } from './current-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { firstPositionKeyOf, type LogRecord } from './log-record.ts';
import { digestOf } from './write-digest.ts';

/** A record without a seal is of a Kafka program or an earlier version, whose handlers knew it by its position. */
export function idOf({ client, hasRows }: FollowedPartition, record: LogRecord): string {
  const name = digestOf(record, hasRows) ?? `${record.offset}@${Math.floor(record.timestampMs)}`;
  return `${client.topic}/${client.partition}/${name}`;
}

/** The event that has this position, or had it before a restore. */
export async function eventAt(
  partition: FollowedPartition,
  room: string,
  position: Position,
): Promise<LogRecord | undefined> {
  const { offset, timestampMs } = position;
  // First, because a page can claim any position for a lost event.
  if (await partition.ask((store) => store.events.has(room, offset, timestampMs)))
    return currentEvent(partition, room, offset);
  const resent = await partition.ask((store) =>
    store.writes.find(room, firstPositionKeyOf(position), 0),
  );
  return typeof resent === 'object' ? currentEvent(partition, room, resent.offset) : undefined;
}
