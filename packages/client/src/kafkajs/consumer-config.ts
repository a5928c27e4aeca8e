/** Validates a consumer's configuration and fills in the defaults, as KafkaJS does when it creates a consumer. */
import { PartitionAssigners } from './assigners.ts';
import { KafkaJSNonRetriableError } from './errors.ts';
import { likeDefault } from './loose-values.ts';
import type { ConsumerConfig, PartitionAssigner } from './types.ts';

const DEFAULTS = {
  sessionTimeout: 30_000,
  rebalanceTimeout: 60_000,
  heartbeatInterval: 3000,
  maxBytesPerPartition: 1_048_576,
  minBytes: 1,
  maxBytes: 10_485_760,
  maxWaitTimeInMs: 5000,
  allowAutoTopicCreation: true,
  readUncommitted: false,
  rackId: '',
  metadataMaxAge: 300_000,
};

export type ConsumerSettings = typeof DEFAULTS & {
  readonly groupId: string;
  readonly partitionAssigners: readonly PartitionAssigner[];
};

export function readConsumerConfig(config: ConsumerConfig): ConsumerSettings {
  const { groupId, partitionAssigners = [PartitionAssigners.roundRobin] } = config;
  if (!groupId) throw new KafkaJSNonRetriableError('Consumer groupId must be a non-empty string.');
  const converted = Object.entries(DEFAULTS).map(([name, usual]) => [
    name,
    likeDefault(config[name as keyof typeof DEFAULTS], usual),
  ]);
  const options = Object.fromEntries(converted) as typeof DEFAULTS;
  const { heartbeatInterval, sessionTimeout } = options;
  if (heartbeatInterval >= sessionTimeout)
    throw new KafkaJSNonRetriableError(
      `Consumer heartbeatInterval (${heartbeatInterval}) must be lower than sessionTimeout (${sessionTimeout}). It is recommended to set heartbeatInterval to approximately a third of the sessionTimeout.`,
    );
  return { ...config, ...options, groupId: String(groupId), partitionAssigners };
}
