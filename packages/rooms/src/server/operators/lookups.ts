/** What the answers to operators need from the stores, on whichever server those are. */
import type { Exchanges } from '../../operator/questions.ts';
import { splitName } from '../../queries/tables.ts';
import type { Summary } from '../../store/state/room-store.ts';
import { atPartition, atRoom, type Call, type InPartition } from '../peers/calls/api.ts';
import type { InTopic } from '../peers/calls/same-topic.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { latestOffsets } from '../readers/latest-rows.ts';
import type { ListRooms } from '../readers/list-rooms.ts';
import type { Services } from '../services.ts';

interface Wanted extends InTopic {
  readonly before: number;
  readonly count: number;
}

export interface Lookups {
  readonly services: Services;
  readonly listRooms: ListRooms;
  readonly summaries: Call<InPartition & { readonly rooms: readonly string[] }, Summary[]>;
  readonly revision: Call<InTopic, string>;
  readonly offsets: Call<Wanted, Exchanges['offsets']['answer']>;
}

export function lookupsOf(services: Services, listRooms: ListRooms): Lookups {
  const { app, logs, otherTopics } = services;
  const partitionOf = async ({ topic, room }: InTopic): Promise<FollowedPartition> => {
    const [name] = splitName(topic);
    if (!app.topics.has(name)) await otherTopics.read(name);
    return logs.of(name, room).partition;
  };
  return {
    services,
    listRooms,
    summaries: atPartition(services, 'summaries', async (request) => {
      const { partition } = logs.logAt(request);
      return partition.whenSynced(async () => {
        const summaries: Summary[] = [];
        for (const room of request.rooms)
          summaries.push(await partition.ask((store) => store.summary(room)));
        return summaries;
      });
    }),
    revision: atRoom(services, 'revision', async (request) => {
      const partition = await partitionOf(request);
      const { changedAt, digest } = await partition.despiteDamage(() =>
        partition.ask(({ rooms }) => rooms.get(request.room)),
      );
      return `${changedAt}:${digest}`;
    }),
    offsets: atRoom(services, 'offsets', async (request) => {
      const partition = await partitionOf(request);
      const page = await partition.whenSynced(() => lastOffsets(partition, request));
      const { followedRows } = services;
      if (!followedRows.mayExist) return page;
      const adopted = page.offsets.flatMap((it) => followedRows.adopted.at(partition.client, it));
      return { ...page, followed: followedRows.sources, ...(adopted.length > 0 && { adopted }) };
    }),
  };
}

async function lastOffsets(
  partition: FollowedPartition,
  { room, topic, before, count }: Wanted,
): Promise<Exchanges['offsets']['answer']> {
  const [, table] = splitName(topic);
  const { nextOffset } = partition;
  const range = { after: -1, before: Math.min(before, nextOffset) };
  const rows =
    partition.hasRows &&
    (await latestOffsets(partition, { room, table, before: range.before, count: count + 1 }));
  return partition.ask(async (store) => {
    const found = rows || (await store.events.offsets(room, range, count + 1, 'newest'));
    const offsets = found.slice(-count);
    const edits: (readonly [number, number])[] = [];
    for (const offset of partition.hasRows ? [] : offsets) {
      const valueAt = await store.step(() => store.events.valueAt(room, offset));
      if (valueAt !== undefined && valueAt !== offset) edits.push([offset, valueAt]);
    }
    return {
      partition: partition.client.partition,
      offsets,
      edits,
      hasRows: partition.hasRows,
      hasOlder: found.length > count,
      nextOffset,
    };
  });
}
