import { partitionOfRoom } from '../../../records/partition.ts';
import { NotOwner } from '../../log/not-owner.ts';
import type { RoomLogs } from '../../log/room-logs.ts';
import type { RoomLog } from '../../log/writes/appender.ts';
import type { InPartition } from './api.ts';

/** Including those that this server does not follow. */
export const allPartitionsOf = (logs: RoomLogs, topic: string): InPartition[] =>
  Array.from({ length: logs.partitionCountOf(topic) }, (_, partition) => ({ topic, partition }));

export function logAt(logs: RoomLogs, { topic, partition }: InPartition): RoomLog {
  const log = logs.at(topic, partition);
  if (log === undefined) throw new NotOwner(`${topic}-${partition}`);
  return log;
}

export const isInPartition = (
  logs: RoomLogs,
  room: string,
  { topic, partition }: InPartition,
): boolean => partitionOfRoom(room, logs.partitionCountOf(topic)) === partition;
