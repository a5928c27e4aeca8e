/**
 * Plans a partition reassignment: chooses the brokers for the replicas of each partition. The controller then moves the
 * replicas.
 */
import type { Reassignment, TopicMetadata } from '@odradek/client';
import { UsageError } from '../../host/world.ts';

export interface Move extends Reassignment {
  readonly from: readonly number[];
  readonly replicas: readonly number[];
}

/**
 * Moves partitions to the given brokers. Each partition starts with the next broker, so that the preferred leaders
 * are distributed.
 */
export function planTo(
  topic: TopicMetadata,
  to: readonly number[],
  partition: number | undefined,
): readonly Move[] {
  const name = topic.name ?? '';
  const chosen = topic.partitions.filter(
    ({ partitionIndex }) => partition === undefined || partitionIndex === partition,
  );
  if (chosen.length === 0) throw new UsageError(`${name} has no partition ${partition}`);
  return chosen
    .map(({ partitionIndex, replicaNodes }, index) => {
      const first = index % to.length;
      return {
        topic: name,
        partition: partitionIndex,
        from: replicaNodes,
        replicas: [...to.slice(first), ...to.slice(0, first)],
      };
    })
    .filter(({ from, replicas }) => from.join() !== replicas.join());
}

/**
 * Moves the replicas of a broker to the brokers with the fewest replicas. The position in the list of replicas stays
 * the same.
 */
export function planWithout(
  topics: readonly TopicMetadata[],
  leaving: number,
  brokers: readonly number[],
): readonly Move[] {
  const staying = brokers.filter((nodeId) => nodeId !== leaving);
  const choose = chooserAmong(staying, topics);
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.includes(leaving))
      .map(({ partitionIndex, replicaNodes }) => {
        const replacement = choose(replicaNodes);
        if (replacement === undefined)
          throw new UsageError(
            `${name}-${partitionIndex} has ${replicaNodes.length} replicas, but only ${staying.length} brokers remain without broker ${leaving}: start another broker, or use --to with fewer brokers`,
          );
        return {
          topic: name ?? '',
          partition: partitionIndex,
          from: replicaNodes,
          replicas: replicaNodes.map((nodeId) => (nodeId === leaving ? replacement : nodeId)),
        };
      }),
  );
}

/** Adds replicas until each partition has `count`. None is removed, and the preferred leaders stay. */
export function planWithReplicas(
  topics: readonly TopicMetadata[],
  count: number,
  brokers: readonly number[],
): readonly Move[] {
  if (count > brokers.length)
    throw new UsageError(`${count} replicas need ${count} brokers, and ${brokers.length} run`);
  const choose = chooserAmong(brokers, topics);
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.length < count)
      .map(({ partitionIndex, replicaNodes }) => {
        const replicas = [...replicaNodes];
        while (replicas.length < count) replicas.push(choose(replicas)!);
        return { topic: name ?? '', partition: partitionIndex, from: replicaNodes, replicas };
      }),
  );
}

/** The returned function gives a replica to the broker with the fewest, except those that are `taken`. */
function chooserAmong(
  brokers: readonly number[],
  topics: readonly TopicMetadata[],
): (taken: readonly number[]) => number | undefined {
  const counts = new Map(brokers.map((nodeId) => [nodeId, 0]));
  const add = (nodeId: number): void => void counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1);
  for (const { partitions } of topics)
    for (const { replicaNodes } of partitions) replicaNodes.forEach(add);
  return (taken) => {
    const [chosen] = brokers
      .filter((nodeId) => !taken.includes(nodeId))
      .sort((a, b) => counts.get(a)! - counts.get(b)! || a - b);
    if (chosen !== undefined) add(chosen);
    return chosen;
  };
}
