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
  const replicaCounts = new Map(staying.map((nodeId) => [nodeId, 0]));
  const add = (nodeId: number): void =>
    void replicaCounts.set(nodeId, (replicaCounts.get(nodeId) ?? 0) + 1);
  for (const { partitions } of topics)
    for (const { replicaNodes } of partitions) replicaNodes.forEach(add);
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.includes(leaving))
      .map(({ partitionIndex, replicaNodes }) => {
        const replacement = staying
          .filter((nodeId) => !replicaNodes.includes(nodeId))
          .sort((a, b) => replicaCounts.get(a)! - replicaCounts.get(b)! || a - b)[0];
        if (replacement === undefined)
          throw new UsageError(
            `${name}-${partitionIndex} has ${replicaNodes.length} replicas, but only ${staying.length} brokers remain without broker ${leaving}: start another broker, or use --to with fewer brokers`,
          );
        add(replacement);
        return {
          topic: name ?? '',
          partition: partitionIndex,
          from: replicaNodes,
          replicas: replicaNodes.map((nodeId) => (nodeId === leaving ? replacement : nodeId)),
        };
      }),
  );
}
