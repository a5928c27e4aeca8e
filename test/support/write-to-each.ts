/** Writes one record to each partition of a topic, so that every in-sync replica has a log folder with files in it. */
import { Producer, type Cluster } from '@odradek/client';

export const writeToEach = async (
  cluster: Cluster,
  topic: string,
  partitions: number,
): Promise<void> => {
  const producer = new Producer(cluster);
  await Promise.all(
    Array.from({ length: partitions }, (_, partition) =>
      producer.send(topic, { value: Uint8Array.of(partition), partition }),
    ),
  );
  await producer.close();
};
