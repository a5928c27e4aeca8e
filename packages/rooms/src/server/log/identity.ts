/** The id that a write keeps for life. */
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';

/** Offsets repeat after a restore, so the time belongs to it. */
export const idOf = ({ client }: FollowedPartition, { offset, timestampMs }: LogRecord): string =>
  `${client.topic}/${client.partition}/${offset}@${Math.floor(timestampMs)}`;
