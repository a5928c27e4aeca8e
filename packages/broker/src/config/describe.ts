/**
 * Describes configuration settings for the responses to DescribeConfigs and CreateTopics. Each description contains the
 * setting's value as text, the source of that value, and its synonyms. As in Kafka, the synonyms are all values
 * configured for the setting, in order of precedence, followed by the default.
 */
import { brokerKeys, isBrokerKey } from './broker-keys.ts';
import type { BrokerConfig, BrokerKey } from './broker-keys.ts';
import type { ConfigLayers } from './broker-config.ts';
import type { ConfigKey, ConfigValue } from './key.ts';
import { keyBehind } from './listener-config.ts';
import { effectiveTopicConfig } from './topic-config.ts';
import type { TopicOverrides } from './topic-config.ts';
import { effectiveGroupConfig } from './group-config.ts';
import type { GroupOverrides } from './group-config.ts';
import { groupConfigKeys, groupRow, isGroupKey } from './group-keys.ts';
import type { GroupKey } from './group-keys.ts';
import { isTopicKey, topicKeys, topicRow } from './topic-keys.ts';
import type { TopicKey } from './topic-keys.ts';
import { formatValue, typeCode } from './value.ts';

/** Kafka's codes for the source of a value. */
export const ConfigSource = {
  TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
  GROUP: 8,
} as const;
export type ConfigSource = (typeof ConfigSource)[keyof typeof ConfigSource];

export interface ConfigSynonym {
  readonly name: string;
  readonly value: string | null;
  readonly source: ConfigSource;
}

export interface ConfigDescription extends ConfigSynonym {
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  /** All values that are set for the key, and its default, by precedence. The first value is in effect. */
  readonly synonyms: readonly ConfigSynonym[];
  /** Kafka's code for the type. */
  readonly type: number;
  readonly documentation: string;
}

export interface BrokerSettings {
  readonly config: BrokerConfig;
  readonly layers: ConfigLayers;
  readonly listenerEntries: ReadonlyMap<string, string>;
}

/**
 * Describes all keys, and the entries for single listeners. If `names` is given, describes only the entries with these
 * names.
 */
export function describeBrokerConfig(
  settings: BrokerSettings,
  names?: readonly string[] | null,
): readonly ConfigDescription[] {
  const keys = names == null ? (Object.keys(brokerKeys) as BrokerKey[]) : names.filter(isBrokerKey);
  const ofListeners = [...settings.listenerEntries].flatMap(([name, value]) => {
    const key = names == null || names.includes(name) ? keyBehind(name) : undefined;
    if (key === undefined) return [];
    const row: ConfigKey = brokerKeys[key];
    const source = sourceOf(settings.layers, name);
    return [describe(name, row, value, [{ name, value, source }], row.updateMode === 'read-only')];
  });
  const ofBroker = keys.map((name) => {
    const key: ConfigKey = brokerKeys[name];
    const synonyms = brokerSynonyms(settings.layers, name);
    return describe(
      name,
      key,
      formatValue(key.type, settings.config[name]),
      synonyms,
      key.updateMode === 'read-only',
    );
  });
  return [...ofBroker, ...ofListeners];
}

const sourceOf = ({ dynamicBroker, dynamicDefault }: ConfigLayers, name: string): ConfigSource => {
  if (dynamicBroker.has(name)) return ConfigSource.DYNAMIC_BROKER;
  return dynamicDefault.has(name)
    ? ConfigSource.DYNAMIC_DEFAULT_BROKER
    : ConfigSource.STATIC_BROKER;
};

export function describeTopicConfig(
  settings: BrokerSettings,
  overrides: TopicOverrides,
  names?: readonly string[] | null,
): readonly ConfigDescription[] {
  const keys = names == null ? (Object.keys(topicKeys) as TopicKey[]) : names.filter(isTopicKey);
  const config = effectiveTopicConfig(settings.config, overrides);
  return keys.map((name) =>
    describeInheriting(settings.layers, name, topicRow(name), {
      value: config[name],
      ownSource: overrides.has(name) ? ConfigSource.TOPIC : undefined,
    }),
  );
}

export function describeGroupConfig(
  settings: BrokerSettings,
  overrides: GroupOverrides,
  names?: readonly string[] | null,
): readonly ConfigDescription[] {
  const keys =
    names == null ? (Object.keys(groupConfigKeys) as GroupKey[]) : names.filter(isGroupKey);
  const config = effectiveGroupConfig(settings.config, overrides);
  return keys.map((name) =>
    describeInheriting(settings.layers, name, groupRow(name), {
      value: config[name],
      ownSource: overrides.has(name) ? ConfigSource.GROUP : undefined,
    }),
  );
}

/**
 * Describes a key of a topic or group. If the topic or group does not set the key, the value of a broker key applies.
 */
function describeInheriting(
  layers: ConfigLayers,
  name: string,
  { key, synonym }: { readonly key: ConfigKey; readonly synonym: BrokerKey | undefined },
  found: { readonly value: ConfigValue; readonly ownSource: ConfigSource | undefined },
): ConfigDescription {
  const value = formatValue(key.type, found.value);
  const own: readonly ConfigSynonym[] =
    found.ownSource === undefined ? [] : [{ name, value, source: found.ownSource }];
  const inherited: readonly ConfigSynonym[] =
    synonym === undefined
      ? [{ name, value: formatValue(key.type, key.default), source: ConfigSource.DEFAULT }]
      : brokerSynonyms(layers, synonym);
  return describe(name, key, value, [...own, ...inherited], false);
}

function describe(
  name: string,
  key: ConfigKey,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  isReadOnly: boolean,
): ConfigDescription {
  const isSensitive = key.type === 'password';
  return {
    name,
    value: isSensitive ? null : value,
    source: synonyms[0]?.source ?? ConfigSource.DEFAULT,
    isReadOnly,
    isSensitive,
    synonyms: isSensitive ? synonyms.map((it) => ({ ...it, value: null })) : synonyms,
    type: typeCode[key.type],
    documentation: key.doc,
  };
}

/** The synonyms of a broker key, by precedence: layer by layer, and in each layer the key before its fallbacks. */
function brokerSynonyms(layers: ConfigLayers, name: BrokerKey): readonly ConfigSynonym[] {
  const names = [
    name,
    ...(brokerKeys[name] as ConfigKey).fallbacks.map((fallback) => fallback.key as BrokerKey),
  ];
  const from = (
    layer: ReadonlyMap<string, string>,
    source: ConfigSource,
  ): readonly ConfigSynonym[] =>
    names.flatMap((synonym) => {
      const value = layer.get(synonym);
      return value === undefined ? [] : [{ name: synonym, value, source }];
    });
  const defaults = names.flatMap((synonym) => {
    const { type, default: initial, fallbacks }: ConfigKey = brokerKeys[synonym];
    return fallbacks.length > 0 || initial === null
      ? []
      : [{ name: synonym, value: formatValue(type, initial), source: ConfigSource.DEFAULT }];
  });
  return [
    ...from(layers.dynamicBroker, ConfigSource.DYNAMIC_BROKER),
    ...from(layers.dynamicDefault, ConfigSource.DYNAMIC_DEFAULT_BROKER),
    ...from(layers.given, ConfigSource.STATIC_BROKER),
    ...defaults,
  ];
}
