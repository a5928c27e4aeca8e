/** Reads the records that refer to a file. */
import type { FileEntry } from '../../store/state/files.ts';
import { readCurrent } from './current-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { LogRecord } from './log-record.ts';
import { referrerCacheOf } from './referrer-cache.ts';

/** After a restore, the same offset can have another record. */
const nameOf = ({ restarts }: FollowedPartition, room: string, valueAt: number): string =>
  `${restarts} ${valueAt} ${room}`;

/** The index must have named the offset just now. */
function rowAt(partition: FollowedPartition, room: string, offset: number): LogRecord | undefined {
  const cache = referrerCacheOf(partition);
  const name = nameOf(partition, room, offset);
  return partition.askNow(({ rows }) => {
    const known = cache.get(name);
    if (known !== undefined) return known;
    const row = rows.at(room, offset);
    return row && cache.add(name, new LogRecord({ room, row }));
  });
}

/** The present row with this stored key. Searches that follow each other get the same object. */
export function sharedRow(
  partition: FollowedPartition,
  room: string,
  key: string,
): Promise<LogRecord | undefined> {
  return partition.ask(({ rows }) => {
    const offset = rows.offsetOf(room, key);
    return offset === undefined ? undefined : rowAt(partition, room, offset);
  });
}

async function eventAt(
  partition: FollowedPartition,
  room: string,
  offset: number,
): Promise<LogRecord | undefined> {
  const valueAt = partition.askNow(({ events }) => events.valueAt(room, offset));
  if (valueAt === undefined || offset < partition.logStart) return undefined;
  const cache = referrerCacheOf(partition);
  const name = nameOf(partition, room, valueAt);
  const known = cache.get(name);
  if (known !== undefined) return known;
  return cache.add(name, (await readCurrent(partition, room, [offset])).records[0]);
}

/**
 * The first result of `pick` for the present rows or events that refer to a file. `name` is the file's key or its id. It has
 * seen all writes that were acknowledged before the call.
 */
export function firstReferrer<T>(
  partition: FollowedPartition,
  room: string,
  name: string,
  pick: (record: LogRecord) => T | undefined,
): Promise<T | undefined> {
  const amongEvents = async (offsets: readonly number[]): Promise<T | undefined> => {
    for (const offset of offsets) {
      const event = await eventAt(partition, room, offset);
      const picked = event && pick(event);
      if (picked !== undefined) return picked;
    }
    return undefined;
  };
  // It does not wait, because a row may move to another offset at any time.
  const amongRows = (offsets: readonly number[]): T | undefined => {
    for (const offset of offsets) {
      const row = rowAt(partition, room, offset);
      const picked = row && pick(row);
      if (picked !== undefined) return picked;
    }
    return undefined;
  };
  const among = partition.hasRows ? amongRows : amongEvents;
  return partition.whenSynced(() =>
    partition.ask(async (store) => {
      const pages = store.files!.referrers(room, name);
      for (;;) {
        const step = await store.step(() => {
          const offsets = pages.next().value;
          return offsets && { picked: among(offsets) };
        });
        const picked = await step?.picked;
        if (step === undefined || picked !== undefined) return picked;
      }
    }),
  );
}

/** Whether a present record refers to the file. It reads only the store. */
export const isReferenced = (
  partition: FollowedPartition,
  room: string,
  id: string,
): Promise<boolean> =>
  partition.ask(async (store) => {
    const pages = store.files!.referrers(room, id);
    let offsets = pages.next().value;
    while (offsets?.length === 0) offsets = await store.step(() => pages.next().value);
    return offsets !== undefined;
  });

/** Whether the file has had a reference at any time after `sinceMs`. */
export const wasUsedSince = ({ count, releasedMs }: FileEntry, sinceMs: number): boolean =>
  count > 0 || releasedMs > sinceMs;
