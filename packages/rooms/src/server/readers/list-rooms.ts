/** Lists the rooms of a topic. The index has only their hashes, so each name is read from the room's last record. */
import type { ListedRoom } from './api.ts';
import type { RoomLog } from '../log/writes/appender.ts';

const COUNT_MAX = 1000;

/** `after` and `next` have the form `PARTITION:PLACE`. */
export async function listRooms(
  logs: readonly RoomLog[],
  after: string | undefined,
  count: number,
): Promise<{ rooms: ListedRoom[]; next: string | undefined }> {
  const parts = /^(\d+):(.*)$/s.exec(after ?? '0:');
  if (parts === null) throw new RangeError('`after` must be the `next` of an earlier list');
  if (!(Number.isInteger(count) && count >= 1 && count <= COUNT_MAX))
    throw new RangeError(`\`count\` is ${count}: use 1 to ${COUNT_MAX}`);
  const rooms: ListedRoom[] = [];
  let [number, place] = [Number(parts[1]), parts[2] || undefined];
  while (number < logs.length && rooms.length < count) {
    const { partition } = logs[number]!;
    await partition.sync();
    const listed = await partition.ask((index) => index.rooms(place, count - rooms.length));
    const counts = new Map(listed.rooms.map((room) => [room.lastOffset, room.count]));
    for (const { room, offset, timestampMs } of await partition.readAll(
      [...counts.keys()].sort((a, b) => a - b),
    ))
      rooms.push({ room, count: counts.get(offset)!, lastTimestampMs: timestampMs });
    place = listed.next;
    if (place === undefined) number++;
  }
  return { rooms, next: number < logs.length ? `${number}:${place ?? ''}` : undefined };
}
