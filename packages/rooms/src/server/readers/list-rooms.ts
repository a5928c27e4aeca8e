/** Lists the rooms of a topic that have records, by partition and name. */
import type { RoomStore } from '../../store/state/room-store.ts';
import { atPartition, type InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import type { ListedRoom } from './api.ts';

const COUNT_MAX = 1000;

/** `after` and `next` have the form `PARTITION:`, or `PARTITION:~ROOM` with the last room that was listed. */
export type ListRooms = (
  topic: string,
  after: string | undefined,
  count: number,
) => Promise<{ rooms: ListedRoom[]; next: string | undefined }>;

interface Wanted extends InPartition {
  readonly last: string | undefined;
  readonly count: number;
}

export function roomLister(services: Services): ListRooms {
  const list = atPartition(services, 'list rooms', (wanted: Wanted) => roomsIn(services, wanted));
  return async (topic, after, count) => {
    const parts = /^(\d+):(?:~(.+))?$/s.exec(after ?? '0:');
    if (parts === null) throw new RangeError('`after` must be the `next` of an earlier list');
    if (!(Number.isInteger(count) && count >= 1 && count <= COUNT_MAX))
      throw new RangeError(`\`count\` is ${count}: use 1 to ${COUNT_MAX}`);
    const rooms: ListedRoom[] = [];
    let [partition, last] = [Number(parts[1]), parts[2] && decodeURIComponent(parts[2])];
    for (; partition < services.logs.partitionCountOf(topic); partition++, last = undefined) {
      const found = await list({ topic, partition, last, count: count - rooms.length });
      rooms.push(...found.rooms);
      last = found.rooms.at(-1)?.room ?? last;
      if (found.hasMore)
        return { rooms, next: `${partition}:${last ? `~${encodeURIComponent(last)}` : ''}` };
    }
    return { rooms, next: undefined };
  };
}

async function roomsIn(
  { logs }: Services,
  wanted: Wanted,
): Promise<{ rooms: ListedRoom[]; hasMore: boolean }> {
  const { partition } = logs.logAt(wanted);
  const list = async (store: RoomStore): ReturnType<typeof roomsIn> => {
    const rooms: ListedRoom[] = [];
    for (const room of store.rooms.names(wanted.last)) {
      const summary = await store.summary(room);
      if (summary.count === 0) continue;
      if (rooms.length === wanted.count) return { rooms, hasMore: true };
      rooms.push({ room, ...summary });
    }
    return { rooms, hasMore: false };
  };
  return partition.whenSynced(() => partition.ask(list));
}
