/** How the index of an app with quotas notes what each room and each user has stored. */
import { utf8Length } from '@odradek/protocol/core';
import type { PartitionIndex } from '../../index-store/partition-index.ts';
import type { Content } from '../../records/room-record.ts';
import type { GroupNotes, LogRecord } from './log-record.ts';

/** About what the servers add to a record: its room, its author and its origin. */
const RECORD_OVERHEAD_BYTES = 100;

export const ownerOfRoom = (room: string): string => `room|${room}`;
export const ownerOfUser = (userId: string): string => `user|${userId}`;
/** Has the results of mutations that are stored in a mark or a deletion. No later row replaces those. */
export const resultsOf = (owner: string): string => `results|${owner}`;

export const resultBytesOf = (result: string | undefined): number =>
  result === undefined ? 0 : utf8Length(result);

/** What a record counts for in a quota. */
export function storedBytesOf({
  key,
  value,
  headers,
  group,
}: Content & { readonly group?: GroupNotes | undefined }): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  return bytes + resultBytesOf(group?.result);
}

/** Takes a record, the mark of a call, or the deletion of a room. */
export function addSizes(index: PartitionIndex, record: LogRecord, hasRows: boolean): void {
  const { room, key, author, offset, value, mark } = record;
  if (mark === 'deleted') return index.deleteSizes(ownerOfRoom(room), offset);
  const resultBytes = value === null ? resultBytesOf(record.group?.result) : 0;
  if (resultBytes > 0) {
    index.addSize(resultsOf(ownerOfRoom(room)), offset, resultBytes, undefined);
    if (author !== null)
      index.addSize(resultsOf(ownerOfUser(author)), offset, resultBytes, undefined);
  }
  if (mark === 'called') return;
  const row = hasRows ? `${room}|${key}` : undefined;
  const bytes = hasRows && value === null ? 0 : storedBytesOf(record);
  index.addSize(ownerOfRoom(room), offset, bytes, row);
  if (author !== null) index.addSize(ownerOfUser(author), offset, bytes, row);
}
