/**
 * Selects the partitions whose leadership should return to the preferred leader, for example when that broker has
 * caught up after a failure. The preferred leader is the first broker in a partition's replica list, not counting
 * brokers that clients cannot reach.
 */
import type { NodeId } from '@odradek/protocol';
import { addingOf, removingOf } from '@odradek/replication';
import type { MetadataImage } from '../../../metadata/image.ts';
import { isActive, preferredLeader } from '../../../controller/broker-changes.ts';

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: number[];
}

/**
 * The partitions whose preferred replica is up and in sync, and does not lead. Partitions in a reassignment are left
 * out until the reassignment is complete.
 *
 * `percentage` is `leader.imbalance.per.broker.percentage`, which prevents frequent changes of leaders. With the value
 * 10, a broker gets its partitions back only if others lead more than 10 % of them.
 */
export const misplacedLeaders = (
  image: MetadataImage,
  percentage: number,
): readonly TopicPartitions[] => {
  const preferredBy = new Map<NodeId, { all: number; lost: [string, number][]; others: number }>();
  for (const { name, partitions } of image.topics.values()) {
    partitions.forEach((it, partition) => {
      const preferred = preferredLeader(image, it.replicas);
      if (!isActive(image, preferred)) return;
      let broker = preferredBy.get(preferred);
      if (broker === undefined) {
        broker = { all: 0, lost: [], others: 0 };
        preferredBy.set(preferred, broker);
      }
      broker.all += 1;
      if (it.leader === preferred) return;
      broker.others += 1;
      const isMoving = addingOf(it).length > 0 || removingOf(it).length > 0;
      if (it.isr.includes(preferred) && !isMoving) broker.lost.push([name, partition]);
    });
  }
  const found = new Map<string, TopicPartitions>();
  for (const { all, lost, others } of preferredBy.values()) {
    if ((others / all) * 100 <= percentage) continue;
    for (const [topic, partition] of lost) {
      const known = found.get(topic);
      if (known === undefined) found.set(topic, { topic, partitions: [partition] });
      else known.partitions.push(partition);
    }
  }
  return [...found.values()];
};
