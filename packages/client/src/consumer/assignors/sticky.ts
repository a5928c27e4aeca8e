/**
 * Contains the assignors `sticky` and `cooperative-sticky`. Both distribute partitions evenly and move as few
 * partitions as possible (KIP-54). With `sticky`, members give back all partitions before each rebalance. With
 * `cooperative-sticky`, they give back only the partitions that move (KIP-429).
 */
import { joined } from '@odradek/ports/joined';
import { decode, encode } from '@odradek/protocol';
import { array, int32, message, string } from '@odradek/protocol/schema';
import { addTo } from '../../support/add-to.ts';
import { comparePartitions, groupByTopic, keyOf, partitionKey } from '../topic-partition.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { compareMembers, noAssignment } from './assignor.ts';
import type { Assignment, Assignor, Member } from './assignor.ts';
import { balance } from './balance.ts';

/**
 * The user data of Java's StickyAssignor, in which members report their former partitions. Version 0 has no generation.
 */
const stickyUserData = /*@__PURE__*/ message(
  { name: 'StickyAssignorUserData', versions: [0, 1] },
  () => ({
    previousAssignment: array({ topic: string(), partitions: array(int32()) }),
    generation: int32({ since: 1, default: -1 }),
  }),
);

const cooperativeUserData = /*@__PURE__*/ message(
  { name: 'CooperativeStickyAssignorUserData', versions: [0, 0] },
  () => ({ generation: int32() }),
);

/** The assignor 'sticky', for eager groups. */
export const stickyAssignor: Assignor = {
  name: 'sticky',
  isCooperative: false,
  userData: (owned, generation) =>
    joined(
      encode(stickyUserData, 1, {
        previousAssignment: [...groupByTopic(owned)].map(([topic, partitions]) => ({
          topic,
          partitions,
        })),
        generation,
      }),
    ),
  past({ userData }) {
    for (const version of [1, 0]) {
      try {
        const previous = decode(stickyUserData, version, userData ?? new Uint8Array(0));
        return {
          owned: previous.previousAssignment.flatMap(({ topic, partitions }) =>
            partitions.map((partition) => ({ topic, partition })),
          ),
          generation: previous.generation,
        };
      } catch {
        // Version 0 is tried next. If neither version fits, the member counts as new.
      }
    }
    return { owned: [], generation: -1 };
  },
  assign: assignSticky,
};

/** The assignor 'cooperative-sticky', the default of this client. */
export const cooperativeStickyAssignor: Assignor = {
  name: 'cooperative-sticky',
  isCooperative: true,
  userData: (_, generation) => joined(encode(cooperativeUserData, 0, { generation })),
  past({ owned, generation, userData }) {
    if (generation >= 0 || userData === null) return { owned, generation };
    try {
      return { owned, generation: decode(cooperativeUserData, 0, userData).generation };
    } catch {
      return { owned, generation };
    }
  },
  assign(partitionCounts, members) {
    // A partition that must move is left out of this assignment, so that its owner gives it back. The next rebalance
    // assigns the partition to its new owner.
    const target = assignSticky(partitionCounts, members);
    const owners = ownersOf(partitionCounts, members, true);
    const claimants = claimantsOf(members);
    for (const [memberId, partitions] of target) {
      // A partition that several members claim stays with its owner. Without an owner, no member gets it before all
      // claimants have given it up.
      const isFree = (key: string): boolean =>
        owners.get(key) === memberId || (claimants.get(key) ?? []).every((it) => it === memberId);
      target.set(
        memberId,
        partitions.filter((each) => isFree(keyOf(each))),
      );
    }
    return target;
  },
};

/** The members that claim to have a partition, by partition key. */
function claimantsOf(members: readonly Member[]): ReadonlyMap<string, readonly string[]> {
  const claimants = new Map<string, string[]>();
  for (const { memberId, owned } of members)
    for (const each of owned) addTo(claimants, keyOf(each), memberId);
  return claimants;
}

/**
 * The present owner of each partition. If two members claim a partition, the later generation counts; with the same
 * generation, neither claim counts.
 */
function ownersOf(
  partitionCounts: ReadonlyMap<string, number>,
  members: readonly Member[],
  withUnsubscribed: boolean,
): Map<string, string> {
  const claims = new Map<string, { readonly owner: string | undefined; readonly at: number }>();
  for (const { memberId, topics, owned, generation } of members) {
    for (const { topic, partition } of owned) {
      if (partition >= (partitionCounts.get(topic) ?? 0)) continue;
      if (!withUnsubscribed && !topics.includes(topic)) continue;
      const key = partitionKey(topic, partition);
      const other = claims.get(key);
      if (other === undefined || generation > other.at)
        claims.set(key, { owner: memberId, at: generation });
      else if (generation === other.at && other.owner !== memberId)
        claims.set(key, { owner: undefined, at: generation });
    }
  }
  return new Map(
    [...claims].flatMap(([key, { owner }]) => (owner === undefined ? [] : [[key, owner] as const])),
  );
}

/**
 * Assigns the partitions evenly. "Evenly" compares a member with the owner of a partition, if the member has subscribed
 * to the partition's topic. Such a member has at most one partition fewer than the owner. Members with different
 * subscriptions may still have very different numbers of partitions.
 */
function assignSticky(
  partitionCounts: ReadonlyMap<string, number>,
  members: readonly Member[],
): Assignment {
  const assignment = noAssignment(members);
  const sorted = [...members].sort(compareMembers);
  const subscribers = new Map(
    [...partitionCounts.keys()].map((topic) => [
      topic,
      sorted.filter(({ topics }) => topics.includes(topic)).map(({ memberId }) => memberId),
    ]),
  );
  const owners = ownersOf(partitionCounts, members, false);
  const unowned: TopicPartition[] = [];
  for (const [topic, count] of partitionCounts) {
    if (subscribers.get(topic)!.length === 0) continue;
    for (let partition = 0; partition < count; partition += 1) {
      const owner = owners.get(partitionKey(topic, partition));
      if (owner === undefined) unowned.push({ topic, partition });
      else assignment.get(owner)?.push({ topic, partition });
    }
  }
  const load = (memberId: string): number => assignment.get(memberId)!.length;
  // Partitions with few subscribers come first, because they have the least choice.
  unowned.sort(
    (a, b) =>
      subscribers.get(a.topic)!.length - subscribers.get(b.topic)!.length ||
      comparePartitions(a, b),
  );
  for (const partition of unowned)
    assignment.get(leastLoaded(subscribers.get(partition.topic)!, load))!.push(partition);
  balance(assignment, { subscribers, owners });
  for (const partitions of assignment.values()) partitions.sort(comparePartitions);
  return assignment;
}

const leastLoaded = (candidates: readonly string[], load: (memberId: string) => number): string =>
  candidates.reduce((best, each) => (load(each) < load(best) ? each : best));
