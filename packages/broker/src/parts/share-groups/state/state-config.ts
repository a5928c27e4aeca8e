/** The configuration of the share coordinator, from the broker's settings. */
import type { ShareStateConfig } from '@odradek/coordinator/share-groups';
import { SHARE_STATE_TOPIC } from '../../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Settings } from '../../../config/settings.ts';

export const shareStateConfigOf = (
  { broker: config }: Settings,
  image: MetadataImage,
): ShareStateConfig => ({
  // The number of partitions decides where a state is stored. It must be that of the existing topic, even if the key has
  // a different value now.
  topicPartitions:
    image.topics.get(SHARE_STATE_TOPIC)?.partitions.length ??
    config['share.coordinator.state.topic.num.partitions'],
  updatesPerSnapshot: config['share.coordinator.snapshot.update.records.per.snapshot'],
  writeTimeoutMs: config['share.coordinator.write.timeout.ms'],
  pruneIntervalMs: config['share.coordinator.state.topic.prune.interval.ms'],
  coldSnapshotIntervalMs: config['share.coordinator.cold.partition.snapshot.interval.ms'],
});
