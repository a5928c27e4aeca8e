/**
 * A client may use the name of a topic before the topic is selected for mirroring. The broker then creates an ordinary
 * topic, which stands in the way of the mirror. It may be replaced if it never had a record.
 */
import type { PartitionReplica } from '@odradek/replication';
import type { TopicImage } from '../metadata/image.ts';
import type { BrokerServices } from '../services.ts';

type Services = Pick<BrokerServices, 'replicas' | 'settings'>;

/** False also if that is not known, because a log is not open or another broker has a replica. */
export const isUnused = ({ replicas }: Services, { name, partitions }: TopicImage): boolean =>
  partitions.every(
    (it, partition) =>
      it.replicas.length === 1 && replicas.get(name, partition)?.log?.logEndOffset === 0,
  );

/**
 * Runs `remove` if the topic is unused, and returns whether it did. The topic accepts no records meanwhile, because
 * they would be acknowledged and then deleted.
 */
export const removeIfUnused = async (
  services: Services,
  topic: TopicImage,
  remove: () => Promise<void>,
): Promise<boolean> => {
  if (!isUnused(services, topic)) return false;
  const paused = topic.partitions.map((_, partition): PartitionReplica =>
    services.replicas.get(topic.name, partition)!,
  );
  for (const replica of paused) replica.settings = { ...replica.settings, isPaused: true };
  try {
    await remove();
  } catch (error) {
    for (const replica of paused) replica.settings = services.settings.replicaSettings(topic.name);
    throw error;
  }
  return true;
};
