/** Creates the configuration of the group coordinator from the broker's settings. */
import {
  defaultGroupLimits,
  type ConsumerGroupConfig,
  type GroupConfig,
} from '@odradek/coordinator/groups';
import type { GroupSettings } from '../../config/index.ts';
import { OFFSETS_TOPIC } from '../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Settings } from '../../config/settings.ts';

/**
 * Caches the configuration, because the coordinator needs it for every heartbeat. It is built again only when the
 * settings or the offsets topic change.
 */
export const rememberingGroupConfig = (
  settings: Settings,
  image: MetadataImage,
): (() => GroupConfig) => {
  let madeFrom: unknown[] = [];
  let made: GroupConfig | undefined;
  return () => {
    const from = [settings.broker, image.topics.get(OFFSETS_TOPIC)];
    if (made === undefined || from.some((it, i) => it !== madeFrom[i])) {
      made = groupConfigOf(settings, image);
      madeFrom = from;
    }
    return made;
  };
};

const groupConfigOf = (settings: Settings, image: MetadataImage): GroupConfig => {
  const config = settings.broker;
  return {
    minSessionTimeoutMs: config['group.min.session.timeout.ms'],
    maxSessionTimeoutMs: config['group.max.session.timeout.ms'],
    initialRebalanceDelayMs: config['group.initial.rebalance.delay.ms'],
    groupMaxSize: config['group.max.size'],
    offsetsRetentionMinutes: config['offsets.retention.minutes'],
    offsetsRetentionCheckIntervalMs: config['offsets.retention.check.interval.ms'],
    offsetMetadataMaxBytes: config['offset.metadata.max.bytes'],
    // The number of partitions decides where a group is stored. It must be that of the existing topic, even if the
    // key has a different value now.
    offsetsTopicPartitions:
      image.topics.get(OFFSETS_TOPIC)?.partitions.length ?? config['offsets.topic.num.partitions'],
    offsetsCommitTimeoutMs: config['offsets.commit.timeout.ms'],
    limits: { ...defaultGroupLimits, groupsMax: config['odradek.max.groups'] },
    migration: migrationOf(config['group.consumer.migration.policy']),
    consumerGroup: consumerGroupConfigOf(settings),
  };
};

/** Kafka accepts the words in any case. */
const migrationOf = (policy: string): GroupConfig['migration'] => {
  const word = policy.toLowerCase();
  return {
    upgrade: word === 'upgrade' || word === 'bidirectional',
    downgrade: word === 'downgrade' || word === 'bidirectional',
  };
};

/** Groups with the same settings share one object, because every heartbeat needs it. */
const consumerGroupConfigOf = (settings: Settings): GroupConfig['consumerGroup'] => {
  const { broker } = settings;
  const made = new WeakMap<GroupSettings, ConsumerGroupConfig>();
  return (groupId) => {
    const own = settings.group(groupId);
    let config = made.get(own);
    if (config === undefined) {
      config = {
        sessionTimeoutMs: own['consumer.session.timeout.ms'],
        heartbeatIntervalMs: own['consumer.heartbeat.interval.ms'],
        assignmentIntervalMs: own['consumer.assignment.interval.ms'],
        membersMax: broker['group.consumer.max.size'],
        assignors: broker['group.consumer.assignors'],
      };
      made.set(own, config);
    }
    return config;
  };
};
