import type { RoomLog } from './appender.ts';

/** Says in words why all writes to the partition wait. Undefined if they do not. */
export function obstacleOf({ partition, appender }: RoomLog): string | undefined {
  const name = `${partition.client.topic}-${partition.client.partition}`;
  const reason = appender.failure ?? partition.hold;
  if (reason !== undefined) return `writes to ${name} wait: ${reason}`;
  return partition.isCurrent ? undefined : `the server has not read ${name} to its end`;
}
