/**
 * Groups topics into pools for partition assignment. Topics to which the same group members subscribe form one pool.
 * This lets an assignor iterate over the subscribers once per pool instead of once per topic.
 */
import type { Uuid } from '@odradek/protocol';
import type { AssignorInput, Targets } from './assignor.ts';

/** The partitions of topics with the same subscribers, one topic after the other. */
export interface Pool {
  /** Indexes into the assignor's list of group members. */
  readonly subscribers: readonly number[];
  /** The owner of each partition, or FREE. */
  readonly owners: number[];
}

/** Where the partitions of a topic are. */
interface Place {
  readonly pool: Pool;
  readonly start: number;
  readonly count: number;
}

export type Places = ReadonlyMap<Uuid, Place>;

export const FREE = -1;

/** Returns the pools with the owners of the last target. */
export function poolsOf(input: AssignorInput): {
  readonly pools: readonly Pool[];
  readonly places: Places;
} {
  // Members with the same subscription share one list of topics.
  const subscribers = new Map<readonly Uuid[], number[]>();
  input.members.forEach(({ topics }, member) => {
    const known = subscribers.get(topics);
    if (known === undefined) subscribers.set(topics, [member]);
    else known.push(member);
  });
  const lists = [...subscribers];
  /** For each topic, the indexes of the lists that contain it. */
  const containing = new Map<Uuid, number[]>();
  lists.forEach(([topics], list) => {
    for (const topicId of topics) {
      const known = containing.get(topicId);
      if (known === undefined) containing.set(topicId, [list]);
      else known.push(list);
    }
  });
  const pools = new Map<string, Pool>();
  const places = new Map<Uuid, Place>();
  for (const [topicId, indexes] of containing) {
    const key = indexes.join();
    let pool = pools.get(key);
    if (pool === undefined) {
      pool = { subscribers: indexes.flatMap((it) => lists[it]![1]), owners: [] };
      pools.set(key, pool);
    }
    const count = input.partitionCounts.get(topicId)!;
    places.set(topicId, { pool, start: pool.owners.length, count });
    for (let partition = 0; partition < count; partition++) pool.owners.push(FREE);
  }
  for (const [topics, members] of lists) keepLast(input, new Set(topics), members, places);
  return { pools: [...pools.values()], places };
}

/** Members keep their partitions of topics to which they still subscribe. */
function keepLast(
  input: AssignorInput,
  wanted: ReadonlySet<Uuid>,
  members: readonly number[],
  places: Places,
): void {
  for (const member of members)
    for (const [topicId, partitions] of input.members[member]!.last) {
      const place = wanted.has(topicId) ? places.get(topicId) : undefined;
      if (place === undefined) continue;
      const { pool, start, count } = place;
      for (const partition of partitions)
        if (partition < count && pool.owners[start + partition] === FREE)
          pool.owners[start + partition] = member;
    }
}

export function targetsOf({ members }: AssignorInput, places: Places): Targets {
  const targets = members.map(() => new Map<Uuid, number[]>());
  for (const [topicId, { pool, start, count }] of places)
    for (let partition = 0; partition < count; partition++) {
      const target = targets[pool.owners[start + partition]!]!;
      const known = target.get(topicId);
      if (known === undefined) target.set(topicId, [partition]);
      else known.push(partition);
    }
  return new Map(members.map(({ memberId }, index) => [memberId, targets[index]!]));
}
