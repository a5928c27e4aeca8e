import { GroupCoordinator, type GroupHost, type GroupKindName } from '@odradek/coordinator/groups';
import type { BrokerOptions } from '../../broker-options.ts';
import type { Part } from '../../lifecycle/part.ts';
import type { BrokerServices } from '../../services.ts';
import { groupsHandlers } from './handlers/index.ts';
import { appendMarker, appendRecords, followLeadership } from '../../replicas/coordinator-log.ts';
import { OFFSETS_TOPIC } from '../../replicas/internal-topics.ts';
import { rememberingGroupConfig } from './group-config.ts';
import { groupFamilies } from './group-metrics.ts';
import type { Groups } from './services.ts';

/** The parts that add the other kinds of groups to the coordinator. */
const PARTS: Readonly<Record<GroupKindName, string>> = {
  consumer: 'consumerGroups',
  share: 'shareGroups',
};

export const groupsPart: Part<BrokerServices, Groups> = {
  handlers: groupsHandlers,
  start(services, host) {
    const { settings, logger } = services;
    const groups = new GroupCoordinator(coordinatorHost(services, host));
    return {
      services: { groups },
      actors: {
        group: () => groups.actors('classic'),
        consumerGroup: () => groups.actors('consumer'),
        shareGroup: () => groups.actors('share'),
      },
      metrics: () => groupFamilies(groups, services),
      problems: () => groups.problems(),
      roleChanged(replica) {
        if (replica.topic === OFFSETS_TOPIC)
          followLeadership(groups, replica, settings.broker['offsets.load.buffer.size'], logger);
      },
      metadataChanged({ topics, topicConfigs, deletedTopics }) {
        if (topics.size > 0) groups.onTopicsChanged(topics);
        if (topicConfigs.size > 0) groups.onTopicConfigsChanged(topicConfigs);
        if (deletedTopics.length > 0) groups.onTopicsDeleted(deletedTopics.map((it) => it.name));
      },
      close: () => groups.close(),
    };
  },
};

function coordinatorHost(
  { image, settings, logger, replicas, apis }: BrokerServices,
  host: BrokerOptions,
): GroupHost {
  const { clock, random, compression } = host;
  const groupConfig = rememberingGroupConfig(settings, image);
  return {
    clock,
    random,
    logger: logger.child({ part: 'groups' }),
    compression,
    get config() {
      return groupConfig();
    },
    append: (partition, records, producer) =>
      appendRecords(replicas.get(OFFSETS_TOPIC, partition), records, producer, host),
    appendMarker: (partition, marker) =>
      appendMarker(replicas.get(OFFSETS_TOPIC, partition), marker, host),
    topicExists: (topic, partition) => image.partition(topic, partition) !== undefined,
    topicName: (topicId) => image.topicsById.get(topicId)?.name,
    topicId: (topic) => image.topics.get(topic)?.topicId,
    partitionCount: (topic) => image.topics.get(topic)?.partitions.length ?? 0,
    isPaused: (topic) => settings.topic(topic)['odradek.paused'],
    topicNames: () => image.topics.keys(),
    loadKind: async (kind) => apis.need(PARTS[kind]),
  };
}
