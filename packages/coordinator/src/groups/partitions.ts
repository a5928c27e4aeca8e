/** Types and functions for immutable sets of partitions, grouped by topic id. */
import type { Uuid } from '@odradek/protocol';

/**
 * Partition indexes in ascending order. No list is empty. Because the value is immutable, a group's state, a log record
 * and a response can share it.
 */
export type Partitions = ReadonlyMap<Uuid, readonly number[]>;

/** The partitions of a member, each with the epoch in which the member received it. No inner map is empty. */
export type OwnedPartitions = ReadonlyMap<Uuid, ReadonlyMap<number, number>>;

export interface TopicPartitions {
  readonly topicId: Uuid;
  readonly partitions: readonly number[];
}

export const NO_PARTITIONS: ReadonlyMap<Uuid, never> = new Map<Uuid, never>();

export function partitionsOf(topics: readonly TopicPartitions[]): Partitions {
  const partitions = new Map<Uuid, readonly number[]>();
  for (const { topicId, partitions: indexes } of topics)
    if (indexes.length > 0) partitions.set(topicId, ascending(indexes));
  return partitions;
}

export const topicPartitions = (partitions: Partitions): readonly TopicPartitions[] =>
  [...partitions].map(([topicId, indexes]) => ({ topicId, partitions: indexes }));

export const ownedTopicPartitions = (owned: OwnedPartitions): readonly TopicPartitions[] =>
  [...owned].map(([topicId, epochs]) => ({ topicId, partitions: ascending([...epochs.keys()]) }));

export function countOf(partitions: Partitions | OwnedPartitions): number {
  let count = 0;
  for (const indexes of partitions.values())
    count += 'size' in indexes ? indexes.size : indexes.length;
  return count;
}

export function samePartitions(a: Partitions, b: Partitions): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, ours] of a) {
    const theirs = b.get(topicId);
    if (theirs === ours) continue;
    if (theirs?.length !== ours.length || ours.some((index, at) => index !== theirs[at]))
      return false;
  }
  return true;
}

/** Compares the partitions and their epochs. */
export function sameOwned(a: OwnedPartitions, b: OwnedPartitions): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, ours] of a) {
    const theirs = b.get(topicId);
    if (theirs === ours) continue;
    if (theirs?.size !== ours.size) return false;
    for (const [index, epoch] of ours) if (theirs.get(index) !== epoch) return false;
  }
  return true;
}

/** Whether a member that reports these partitions has one of `owned`. */
export const includesAny = (
  reported: readonly TopicPartitions[],
  owned: OwnedPartitions,
): boolean =>
  reported.some(({ topicId, partitions }) => {
    const epochs = owned.get(topicId);
    return epochs !== undefined && partitions.some((index) => epochs.has(index));
  });

/** Whether a member that reports these partitions has only partitions of `owned`. */
export const isWithin = (reported: readonly TopicPartitions[], owned: OwnedPartitions): boolean =>
  reported.every(({ topicId, partitions }) => {
    const epochs = owned.get(topicId);
    return epochs !== undefined && partitions.every((index) => epochs.has(index));
  });

export const ascending = (indexes: readonly number[]): readonly number[] =>
  indexes.every((index, at) => at === 0 || indexes[at - 1]! < index)
    ? indexes
    : [...new Set(indexes)].sort((a, b) => a - b);
