export { parseBrokerConfig, refuseValue } from './broker-config.ts';
export type { ConfigEntry, ParsedBrokerConfig } from './broker-config.ts';
export { brokerKeys, isBrokerKey } from './broker-keys.ts';
export type { BrokerConfig } from './broker-keys.ts';
export {
  ConfigSource,
  describeBrokerConfig,
  describeGroupConfig,
  describeTopicConfig,
} from './describe.ts';
export type { ConfigDescription } from './describe.ts';
export { parseEnvironment } from './environment.ts';
export { OFF_FOR_GROUPS, groupConfigProblem } from './group-config-checks.ts';
export { effectiveGroupConfig } from './group-config.ts';
export { groupConfigKeys } from './group-keys.ts';
export type { GroupSettings } from './group-keys.ts';
export { UNLIMITED } from './key.ts';
export type { ConfigKey } from './key.ts';
export { replicaSelectorOf } from './keys/cluster.ts';
export { configOfListener, keyBehind } from './listener-config.ts';
export { LISTENER_PROTOCOLS, formatListener, parseListener } from './listeners.ts';
export type { ListenerAddress, ListenerConfig } from './listeners.ts';
export { OFF_FOR_BROKERS, OFF_FOR_TOPICS } from './off-values.ts';
export { parseOffsetReset } from './offset-reset.ts';
export type { OffsetReset } from './offset-reset.ts';
export { parseProperties } from './properties.ts';
export {
  AlterOperation,
  alterTopicConfig,
  effectiveTopicConfig,
  parseTopicConfig,
} from './topic-config.ts';
export type { ConfigAlteration, TopicOverrides } from './topic-config.ts';
export { topicKeys } from './topic-keys.ts';
export type { TopicConfig } from './topic-keys.ts';
export { nearest } from '@odradek/ports/options';
export { unsupportedKeys } from './unsupported-keys.ts';
export { formatValue } from './value.ts';
export { parseVoters, type Voter } from './voters.ts';
