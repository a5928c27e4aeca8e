/**
 * Checks that a partition never belongs to two members of a consumer group (KIP-848) at the same time. Ownership is
 * inferred from the heartbeats. It begins when a response assigns the partition to a member, and ends when that member
 * sends a request that no longer lists the partition.
 */
import { DoubleClaims } from './double-claims.ts';
import type { History } from './history.ts';

/** Heartbeats with a lower epoch join or leave the group. */
const MEMBER_EPOCH_MIN = 1;

interface AssignedTopic {
  readonly topicId: string;
  readonly partitions: readonly number[];
}

/** The parts of a heartbeat that matter here. */
export interface GroupHeartbeat {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** The partitions that the member has. Absent if they are the same as before. */
  readonly topicPartitions?: readonly AssignedTopic[] | null;
}

/** An accepted heartbeat. */
export interface AcceptedHeartbeat {
  /** The coordinator. */
  readonly nodeId: number;
  readonly sentMs: number;
  readonly nowMs: number;
  /** Absent if it is the same as before. */
  readonly assigned: readonly AssignedTopic[] | undefined;
}

export class OwnershipCheck {
  readonly #group: string;
  readonly #claims: DoubleClaims;
  /** The members to which a partition belongs, by topic id and partition. */
  readonly #owners = new Map<string, Set<string>>();

  constructor(history: History, group: string) {
    this.#group = group;
    this.#claims = new DoubleClaims(history);
  }

  sent({ memberId, memberEpoch, topicPartitions }: GroupHeartbeat): void {
    if (memberEpoch < MEMBER_EPOCH_MIN) this.ended(memberId);
    else if (topicPartitions) this.#release(memberId, new Set(keysOf(topicPartitions)));
  }

  accepted({ memberId, memberEpoch }: GroupHeartbeat, answer: AcceptedHeartbeat): void {
    const { nodeId, sentMs, nowMs, assigned = [] } = answer;
    if (memberEpoch >= MEMBER_EPOCH_MIN) this.#claims.proved(memberId, nodeId, sentMs);
    for (const key of keysOf(assigned)) {
      const owners = this.#owners.get(key) ?? new Set();
      this.#owners.set(key, owners);
      if (owners.has(memberId)) continue;
      for (const other of owners) {
        const text = `${this.#group}: partition ${key} is assigned to ${memberId}, and still belongs to ${other}`;
        this.#claims.found({ rule: 'two-owners', text, sinceMs: nowMs, nodeId }, [other, memberId]);
      }
      owners.add(memberId);
    }
  }

  /** The member has left, was removed from the group, or its process has ended. */
  ended(memberId: string): void {
    this.#release(memberId, new Set());
    this.#claims.ended(memberId);
  }

  #release(memberId: string, kept: ReadonlySet<string>): void {
    for (const [key, owners] of this.#owners) if (!kept.has(key)) owners.delete(memberId);
  }
}

const keysOf = (topics: readonly AssignedTopic[]): readonly string[] =>
  topics.flatMap(({ topicId, partitions }) => partitions.map((it) => `${topicId}-${it}`));
