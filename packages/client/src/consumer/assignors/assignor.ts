/**
 * Assignors distribute the partitions of a group among its members. In the classic protocol, one member leads the group
 * and runs an assignor that all members support. The assignors have the same names and data formats as in Kafka, so
 * other members of the group can use other client libraries.
 */
import { compareText } from '../topic-partition.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** A member of a group, as an assignor sees it. */
export interface Member {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly topics: readonly string[];
  /** The partitions that the member had before, if it reports them. */
  readonly owned: readonly TopicPartition[];
  /** The generation in which the member had the partitions in `owned`. -1 if the member does not report it. */
  readonly generation: number;
}

/** The partitions of each member, by member id. Every member has an entry. */
export type Assignment = Map<string, TopicPartition[]>;

/**
 * Distributes partitions. The built-in assignors are exported by `odradek/assignors`. You can write your own and
 * pass it as an item of `assignors`.
 */
export interface Assignor {
  /** All members of a group must have an assignor of this name. */
  readonly name: string;
  /**
   * Eager members give back all partitions before they join. Cooperative members keep them, and give back only those
   * that move (KIP-429).
   */
  readonly isCooperative: boolean;
  /** Encodes additional data that each member sends when it joins; null for none. */
  readonly userData: (owned: readonly TopicPartition[], generation: number) => Uint8Array | null;
  /**
   * Returns the partitions that a member had before this rebalance, and the generation in which it had them. `reported`
   * is what the member sent when it joined. The simplest implementation returns `reported.owned` and
   * `reported.generation`. If your function `userData` encodes these two values, you can decode them from
   * `reported.userData` instead.
   */
  readonly past: (reported: ToldPast) => Pick<Member, 'owned' | 'generation'>;
  /** Distributes the partitions. `partitionCounts` has the number of partitions of each topic. */
  readonly assign: (
    partitionCounts: ReadonlyMap<string, number>,
    members: readonly Member[],
  ) => Assignment;
  /**
   * For an assignor that encodes and decodes subscriptions and assignments itself, in its own binary formats. If this
   * field is set, the functions above are not called.
   */
  readonly encoded?: EncodedAssignor;
}

export interface EncodedAssignor {
  readonly subscription: (topics: readonly string[]) => Uint8Array;
  /** `topics` are those of the group's leader. Members that are left out get no partitions. */
  readonly assign: (
    members: readonly { readonly memberId: string; readonly metadata: Uint8Array }[],
    topics: readonly string[],
    partitionCounts: ReadonlyMap<string, number>,
  ) => Promise<readonly { readonly memberId: string; readonly assignment: Uint8Array }[]>;
}

/** What a member reports about its former partitions. */
export interface ToldPast {
  readonly owned: readonly TopicPartition[];
  readonly generation: number;
  readonly userData: Uint8Array | null;
}

/** Java's order: static members by instance id, then dynamic members by member id. */
export function compareMembers(a: Member, b: Member): number {
  if (a.instanceId !== null && b.instanceId !== null)
    return compareText(a.instanceId, b.instanceId);
  if (a.instanceId !== null) return -1;
  if (b.instanceId !== null) return 1;
  return compareText(a.memberId, b.memberId);
}

export const noAssignment = (members: readonly Member[]): Assignment =>
  new Map(members.map(({ memberId }) => [memberId, []]));

/** For assignors without additional data. */
export const withoutUserData = {
  userData: () => null,
  past: ({ owned, generation }: ToldPast) => ({ owned, generation }),
};
