/** What records count for in quotas. */
import { utf8Length } from '@odradek/protocol/core';
import type { Content } from '../../records/room-record.ts';
import type { GroupNotes } from './log-record.ts';

/** About what the servers add to a record: its room, its author and its origin. */
const RECORD_OVERHEAD_BYTES = 100;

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
