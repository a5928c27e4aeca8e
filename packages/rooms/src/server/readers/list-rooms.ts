/** Lists the rooms of a topic that have records, by partition and name. */
import type { ListedRoom } from './api.ts';
import type { RoomLog } from '../log/writes/appender.ts';

const COUNT_MAX = 1000;

/** `after` and `next` have the form `PARTITION:`, or `PARTITION:~ROOM` with the last room that was listed. */
export async function listRooms(
  logs: readonly RoomLog[],
  after: string | undefined,
  count: number,
): Promise<{ rooms: ListedRoom[]; next: string | undefined }> {
  const parts = /^(\d+):(?:~(.+))?$/s.exec(after ?? '0:');
  if (parts === null) throw new RangeError('`after` must be the `next` of an earlier list');
  if (!(Number.isInteger(count) && count >= 1 && count <= COUNT_MAX))
    throw new RangeError(`\`count\` is ${count}: use 1 to ${COUNT_MAX}`);
  const rooms: ListedRoom[] = [];
  let [number, last] = [Number(parts[1]), parts[2] && decodeURIComponent(parts[2])];
  for (; number < logs.length; number++, last = undefined) {
    const { partition } = logs[number]!;
    await partition.sync();
    const hasMore = await partition.ask(async (store) => {
      for (const room of store.rooms.names(last)) {
        const summary = await store.summary(room);
        if (summary.count === 0) continue;
        if (rooms.length === count) return true;
        rooms.push({ room: (last = room), ...summary });
      }
      return false;
    });
    if (hasMore) return { rooms, next: `${number}:${last ? `~${encodeURIComponent(last)}` : ''}` };
  }
  return { rooms, next: undefined };
}
