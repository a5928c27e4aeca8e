/** Keeps old exports that existing programs might still import. Odradek's own packages do not use these exports. */
import type { ConfigKey } from './config/key.ts';

/** @deprecated Use BrokerPlugin. */
export type { BrokerPlugin as BrokerGuest } from './broker.ts';
export type { ConfigLayers, ConfigProblem } from './config/broker-config.ts';
export type { BrokerKey } from './config/broker-keys.ts';
export type { BrokerSettings, ConfigSynonym } from './config/describe.ts';
export type { ConfigType, ConfigValue } from './config/key.ts';
export type { ListenerProtocol } from './config/listeners.ts';
export type { ParsedTopicConfig } from './config/topic-config.ts';
export { isTopicKey, type TopicKey } from './config/topic-keys.ts';

export type ConfigTable = Readonly<Record<string, ConfigKey>>;
