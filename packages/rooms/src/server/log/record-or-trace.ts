import { purgedAt, traceIn } from './erased-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';

/** For readers that need the servers' notes in a record, and not its content. */
export async function recordOrTrace(
  partition: FollowedPartition,
  room: string,
  offset: number,
): Promise<LogRecord | undefined> {
  const [record] = (await partition.read(room, [offset])).records;
  if (record !== undefined) return record;
  const at = await partition.ask((store) => purgedAt(store, room, offset));
  const [mark] = at === undefined ? [] : (await partition.read(room, [at])).records;
  return mark && traceIn(mark);
}
