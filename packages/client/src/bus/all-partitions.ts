/** Keeps a consumer without a group on all partitions of its topic, when the topic is deleted and created again. */
import type { Cluster } from '../cluster/cluster.ts';
import type { Consumer } from '../consumer/consumer.ts';
import { isRetriable } from '../errors/errors.ts';
import { pause } from '../errors/retry.ts';

/** Tries until the cluster answers. Other errors end the consumer's own requests too, which reports them. */
export async function assignAgain(
  cluster: Cluster,
  consumer: Consumer,
  topic: string,
): Promise<void> {
  while (consumer.assignment.length > 0)
    try {
      const { partitions } = await cluster.topic(topic);
      const all = partitions.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
      const added = all.filter((each) => !consumer.isAssigned(each));
      await consumer.assign(all);
      for (const each of added) consumer.seek(each, 'earliest');
      return;
    } catch (error) {
      if (!isRetriable(error)) return;
      await pause(cluster.host, cluster.retry.backoffMaxMs);
    }
}
