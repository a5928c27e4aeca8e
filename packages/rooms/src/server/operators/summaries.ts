/** Lists rooms for an operator, with what each has in the app's topics. */
import type { Exchanges, RoomSummary, TopicUse } from '../../operator/questions.ts';
import { problemOfRoom } from '../../records/keys.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import type { Summary } from '../../store/state/room-store.ts';
import type { Lookups } from './lookups.ts';

/** Of rooms times topics in one answer, which limits its size and its work. */
const USES_MAX = 2000;

type Listing = Exchanges['list']['answer'];

const fitting = (count: number, topics: readonly string[]): number =>
  Math.min(count, Math.ceil(USES_MAX / topics.length));

/** Goes through the topics in turn, and lists a room with the first that has it. `after` is `TOPIC/PLACE`. */
export async function listStored(
  lookups: Lookups,
  topics: readonly string[],
  after: string | undefined,
  count: number,
): Promise<Listing> {
  if (topics.length === 0) return { rooms: [] };
  const [, number, place] = /^(\d+)\/(.*)$/s.exec(after ?? '0/') ?? [];
  const at = Number(number);
  const topic = topics[at];
  if (topic === undefined) throw new RangeError('`after` must be the `next` of an earlier list');
  const earlier = topics.slice(0, at);
  const wanted = fitting(count, topics);
  const listed = await lookups.listRooms(topic, place || undefined, wanted);
  // A Kafka program can write keys that name no room.
  let names = listed.rooms.map(({ room }) => room).filter((it) => problemOfRoom(it) === undefined);
  for (const other of earlier) {
    const found = await lookUp(lookups, names, other);
    names = names.filter((room) => !found.has(room));
  }
  const uses = new Map(listed.rooms.map(({ room, ...use }) => [room, { topic, ...use }]));
  const rooms = (await summariesOf(lookups, names, topics.slice(at + 1))).map((summary) => ({
    ...summary,
    topics: [uses.get(summary.room)!, ...summary.topics],
  }));
  if (listed.next !== undefined) return { rooms, next: `${at}/${listed.next}` };
  return { rooms, next: at + 1 < topics.length ? `${at + 1}/` : undefined };
}

/** `after` is the name of a room. */
export async function listOnline(
  lookups: Lookups,
  topics: readonly string[],
  after: string | undefined,
  count: number,
): Promise<Listing> {
  const all = lookups.services.presence.occupiedRooms().filter((room) => room > (after ?? ''));
  const names = all.sort().slice(0, fitting(count, topics));
  const rooms = await summariesOf(lookups, names, topics);
  return { rooms, next: all.length > names.length ? names.at(-1) : undefined };
}

export async function summariesOf(
  lookups: Lookups,
  names: readonly string[],
  topics: readonly string[],
): Promise<RoomSummary[]> {
  const uses = new Map(names.map((room) => [room, [] as TopicUse[]]));
  for (const topic of topics)
    for (const [room, summary] of await lookUp(lookups, names, topic))
      uses.get(room)!.push({ topic, ...summary });
  return Array.from(uses, ([room, used]) => ({
    room,
    topics: used,
    online: lookups.services.presence.membersOf(room).length,
  }));
}

/** Only the rooms that have records. */
async function lookUp(
  { services, summaries }: Lookups,
  names: readonly string[],
  topic: string,
): Promise<Map<string, Summary>> {
  const count = services.logs.partitionCountOf(topic);
  const partitions = names.map((room) => partitionOfRoom(room, count));
  const found = new Map<string, Summary>();
  for (const partition of new Set(partitions)) {
    const rooms = names.filter((_, at) => partitions[at] === partition);
    for (const [at, summary] of (await summaries({ topic, partition, rooms })).entries())
      if (summary.count > 0) found.set(rooms[at]!, summary);
  }
  return found;
}
