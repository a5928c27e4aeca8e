/** Creates the broker's `Controller`, which changes topics and configurations in the cluster's metadata. */
import type { QuorumMember } from '@odradek/quorum';
import { Controller } from '../controller/controller.ts';
import type { TopicDefaults } from '../controller/create-topics.ts';
import type { BrokerState } from './broker-state.ts';
import { HEAP_BYTES_PER_PARTITION, HEAP_BYTES_RESERVED } from '../limits.ts';

export const createController = (
  { options, image, settings }: BrokerState,
  quorum: QuorumMember,
): Controller =>
  new Controller({
    quorum,
    image,
    random: options.random,
    isTopicDeletionEnabled: () => settings.broker['delete.topic.enable'],
    topicDefaults: () => ({
      numPartitions: settings.broker['num.partitions'],
      replicationFactor: settings.broker['default.replication.factor'],
      ...partitionsLimit(settings.broker['odradek.max.partitions'], options.heapBytes),
      ignoresCase: options.volume.traits.ignoresCase,
      configProblem: (entries) => settings.topicProblem(entries),
    }),
  });

/**
 * Limits the number of partitions to what fits into the heap. With more partitions the broker would run out of memory,
 * also after each restart.
 */
const partitionsLimit = (
  configured: number,
  heapBytes = Infinity,
): Pick<TopicDefaults, 'partitionsPerBrokerMax' | 'partitionsLimit'> => {
  const freeBytes = Math.max(0, heapBytes - HEAP_BYTES_RESERVED);
  const fitting = Math.floor(freeBytes / HEAP_BYTES_PER_PARTITION);
  return fitting < configured
    ? {
        partitionsPerBrokerMax: fitting,
        partitionsLimit: 'give Node more with --max-old-space-size',
      }
    : { partitionsPerBrokerMax: configured, partitionsLimit: 'odradek.max.partitions' };
};
