/** What a bus adds to the rooms of a page. `openBus` loads this module only for a room server. */
import type { PageSnapshot } from '../rooms/page-api.ts';
import type { PageRooms } from '../rooms/page-rooms.ts';
import type { UplinkSnapshot } from './uplink.ts';

export { PageRooms } from '../rooms/page-rooms.ts';
export { countRoomsOf, storeReaderOf } from '../rooms/unopened-store.ts';
export { earlyCalls } from './stand-in.ts';

const TOPICS_MAX = 100;

/** Returns a function for each local topic that is used. It warns once if the server's rooms have such a topic. */
export function watchLocalTopics({ front }: PageRooms): (topic: string) => void {
  const [used, warned] = [new Set<string>(), new Set<string>()];
  const check = (): void => {
    for (const topic of used)
      if (!warned.has(topic) && front.topics?.includes(topic) && warned.add(topic))
        // oxlint-disable-next-line no-console -- it is for the developer
        console.warn(
          `odradek: \`send\` and \`consume\` keep ${topic} in this browser. For the server's, use \`bus.room(name)\`.`,
        );
  };
  // The server names its topics when it welcomes the user.
  front.subscribe(check);
  return (topic) => {
    if (used.size < TOPICS_MAX) used.add(topic);
    check();
  };
}

/** Adds the writes of rooms to the status of the outbox for topics, if the bus has one. */
export function outboxWith(
  rooms: PageSnapshot,
  topics: UplinkSnapshot | undefined,
): UplinkSnapshot {
  const times = [topics?.oldestTimestampMs ?? [], rooms.oldestTimestampMs ?? []].flat();
  return {
    pending: rooms.pending + (topics?.pending ?? 0),
    pendingBytes: rooms.pendingBytes + (topics?.pendingBytes ?? 0),
    oldestTimestampMs: times.length === 0 ? undefined : Math.min(...times),
    sent: topics?.sent ?? 0,
    refused: rooms.refused + (topics?.refused ?? 0),
    notices: topics?.notices ?? [],
    stalled: topics?.stalled ?? rooms.stalled,
    unauthenticated: topics?.unauthenticated ?? rooms.unauthenticated,
  };
}
