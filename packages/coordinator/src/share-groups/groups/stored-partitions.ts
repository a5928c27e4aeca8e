/**
 * The share coordinator stores a delivery state for each partition that a share group reads. The group keeps a list of
 * these partitions, so that their states can be deleted when the group is deleted. The functions in this file query and
 * update that list.
 *
 * Every partition that has a stored state is on the list. A partition is added before its state is created, and removed
 * only after its state has been deleted.
 */
import type { Uuid } from '@odradek/protocol';
import { ascending } from '../../groups/partitions.ts';
import type { TopicSource } from '../../groups/topic-source.ts';
import type { NamedPartitions, StoredPartitions } from './group-records.ts';

/** Returns the same object if all topics exist. The share coordinator deletes the states of deleted topics itself. */
export function withoutDeletedTopics(
  stored: StoredPartitions,
  source: TopicSource,
): StoredPartitions {
  const exists = (topicId: Uuid, name: string): boolean => source.topic(name)?.topicId === topicId;
  const haveDeleted = (partitions: NamedPartitions): boolean => {
    for (const [topicId, { name }] of partitions) if (!exists(topicId, name)) return true;
    return false;
  };
  if (
    !haveDeleted(stored.initializing) &&
    !haveDeleted(stored.initialized) &&
    [...stored.deleting].every(([topicId, name]) => exists(topicId, name))
  )
    return stored;
  const existing = (partitions: NamedPartitions): NamedPartitions =>
    new Map([...partitions].filter(([topicId, { name }]) => exists(topicId, name)));
  return {
    initializing: existing(stored.initializing),
    initialized: existing(stored.initialized),
    deleting: new Map([...stored.deleting].filter(([topicId, name]) => exists(topicId, name))),
  };
}

/** Whether all partitions of these topics have a state. Each heartbeat asks for it. */
export function areInitialized(
  { initialized }: StoredPartitions,
  topics: Iterable<string>,
  source: TopicSource,
): boolean {
  for (const name of topics) {
    const topic = source.topic(name);
    if (topic === undefined) continue;
    const known = initialized.get(topic.topicId)?.partitions.length ?? 0;
    if (known < topic.partitionCount) return false;
  }
  return true;
}

/** The partitions of these topics that have no state. */
export function missingPartitions(
  { initialized }: StoredPartitions,
  topics: Iterable<string>,
  source: TopicSource,
): NamedPartitions {
  const missing = new Map<Uuid, { name: string; partitions: readonly number[] }>();
  for (const name of topics) {
    const topic = source.topic(name);
    if (topic === undefined) continue;
    const known = initialized.get(topic.topicId)?.partitions ?? [];
    if (known.length >= topic.partitionCount) continue;
    const has = new Set(known);
    const all = Array.from({ length: topic.partitionCount }, (_, partition) => partition);
    missing.set(topic.topicId, { name, partitions: all.filter((it) => !has.has(it)) });
  }
  return missing;
}

/** The states of these partitions are about to be created, also if they were about to be deleted. */
export const initializing = (
  stored: StoredPartitions,
  partitions: NamedPartitions,
): StoredPartitions => ({
  ...stored,
  initializing: union(stored.initializing, partitions),
  deleting: new Map([...stored.deleting].filter(([topicId]) => !partitions.has(topicId))),
});

/** The states of these partitions were created. */
export const initialized = (
  stored: StoredPartitions,
  partitions: NamedPartitions,
): StoredPartitions => ({
  ...stored,
  initializing: difference(stored.initializing, partitions),
  initialized: union(stored.initialized, partitions),
});

/** All states of these topics are about to be deleted. */
export const deleting = (
  stored: StoredPartitions,
  topics: ReadonlyMap<Uuid, string>,
): StoredPartitions => ({
  initializing: withoutTopics(stored.initializing, topics),
  initialized: withoutTopics(stored.initialized, topics),
  deleting: new Map([...stored.deleting, ...topics]),
});

/** The states of these topics were deleted. */
export const deleted = (
  stored: StoredPartitions,
  topics: ReadonlyMap<Uuid, unknown>,
): StoredPartitions => ({
  ...stored,
  deleting: new Map([...stored.deleting].filter(([topicId]) => !topics.has(topicId))),
});

function union(a: NamedPartitions, b: NamedPartitions): NamedPartitions {
  const all = new Map(a);
  for (const [topicId, { name, partitions }] of b) {
    const known = a.get(topicId)?.partitions ?? [];
    all.set(topicId, { name, partitions: ascending([...new Set([...known, ...partitions])]) });
  }
  return all;
}

function difference(a: NamedPartitions, b: NamedPartitions): NamedPartitions {
  const rest = new Map(a);
  for (const [topicId, { partitions: removed }] of b) {
    const known = a.get(topicId);
    if (known === undefined) continue;
    const gone = new Set(removed);
    const partitions = known.partitions.filter((it) => !gone.has(it));
    if (partitions.length === 0) rest.delete(topicId);
    else rest.set(topicId, { ...known, partitions });
  }
  return rest;
}

const withoutTopics = (
  partitions: NamedPartitions,
  topics: ReadonlyMap<Uuid, unknown>,
): NamedPartitions => new Map([...partitions].filter(([topicId]) => !topics.has(topicId)));
