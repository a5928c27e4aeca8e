import type { Cluster } from '../cluster/cluster.ts';
import { withRetries } from '../errors/retry.ts';
import type { TopicWatch } from './topic-watch.ts';

/**
 * Returns a topic whose number of partitions has changed. It may be a topic that was missing, or one that only other
 * members of the group read.
 */
export async function findGrownTopic(
  cluster: Cluster,
  { counts }: TopicWatch,
): Promise<string | undefined> {
  const before = new Map(counts);
  const topics = [...before.keys()];
  await withRetries(cluster.host, cluster.retry, async () => {
    const { topics: found } = await cluster.metadata({ topics });
    for (const { name, partitions } of found)
      if (partitions.length > 0) counts.set(name!, partitions.length);
  }).catch(() => {
    // The next check comes after the same interval. Errors are reported by the calls that need the topic.
  });
  return topics.find((topic) => before.get(topic) !== counts.get(topic));
}
