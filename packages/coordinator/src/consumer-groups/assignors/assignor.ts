/**
 * An assignor computes the target assignment of a group: which member gets which partitions. An assignor has no side
 * effects.
 */
import type { Uuid } from '@odradek/protocol';
import type { Partitions } from '../../groups/partitions.ts';

export interface AssignedMember {
  readonly memberId: string;
  readonly instanceId: string | null;
  /**
   * The topics that exist among those to which the member subscribes, without duplicates. Members with the same
   * subscription share one list.
   */
  readonly topics: readonly Uuid[];
  /** What the member had in the last target. */
  readonly last: Partitions;
}

export interface AssignorInput {
  readonly members: readonly AssignedMember[];
  /** The number of partitions of each topic. */
  readonly partitionCounts: ReadonlyMap<Uuid, number>;
}

/** The partitions by member id. A member without partitions may be missing. */
export type Targets = ReadonlyMap<string, Partitions>;

export type Assignor = (input: AssignorInput) => Targets;
