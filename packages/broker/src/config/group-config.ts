/** Computes the effective configuration of a group: the group's own settings override the broker's defaults. */
import { topicNameProblem } from '../controller/topic-name.ts';
import type { BrokerConfig } from './broker-keys.ts';
import { groupConfigKeys, groupRow, isGroupKey } from './group-keys.ts';
import type { GroupKey, GroupSettings } from './group-keys.ts';
import type { ConfigValue } from './key.ts';
import { nearest } from './unsupported-keys.ts';
import { parseValue } from './value.ts';

/** The values that a group sets itself, as text. */
export type GroupOverrides = ReadonlyMap<string, string>;

/** A session must last longer than the time between two heartbeats. */
const SESSIONS = [
  ['consumer.session.timeout.ms', 'consumer.heartbeat.interval.ms'],
  ['share.session.timeout.ms', 'share.heartbeat.interval.ms'],
] as const;

/** Returns the reason why a group cannot have these values, or null. */
export function groupConfigProblem(
  broker: BrokerConfig,
  entries: readonly { readonly key: string; readonly value: string }[],
): string | null {
  for (const { key, value } of entries) {
    if (!isGroupKey(key)) return explainUnknownKey(key);
    const row = groupRow(key);
    const parsed = parseValue(row.key, value);
    if (!parsed.ok) return `${key}=${value}: ${parsed.reason}`;
    const problem =
      key === 'errors.deadletterqueue.topic.name' ? deadLetterNameProblem(broker, value) : null;
    if (problem !== null) return `${key}=${value}: ${problem}`;
    if (row.bounds === undefined) continue;
    const [lowest, highest] = row.bounds;
    if (parsed.value < broker[lowest]!)
      return `${key}=${value}: must be at least ${broker[lowest]} (${lowest})`;
    if (parsed.value > broker[highest]!)
      return `${key}=${value}: must be at most ${broker[highest]} (${highest})`;
  }
  const config = effectiveGroupConfig(
    broker,
    new Map(entries.map(({ key, value }) => [key, value])),
  );
  const tooShort = SESSIONS.find(([session, heartbeat]) => config[session] <= config[heartbeat]);
  return tooShort === undefined ? null : `${tooShort[0]} must be greater than ${tooShort[1]}`;
}

/**
 * Returns the values in effect for a group. The broker's limits may have changed after a value was set. If a value is
 * outside the limits now, the nearest allowed value applies.
 */
export function effectiveGroupConfig(
  broker: BrokerConfig,
  overrides: GroupOverrides,
): GroupSettings {
  const config: Record<string, ConfigValue> = {};
  for (const name of Object.keys(groupConfigKeys) as GroupKey[]) {
    const { key, synonym, bounds } = groupRow(name);
    const text = overrides.get(name);
    const own = text === undefined ? undefined : parseValue(key, text);
    if (own?.ok !== true) config[name] = synonym === undefined ? key.default : broker[synonym];
    else if (bounds === undefined) config[name] = own.value;
    else {
      const [lowest, highest] = [broker[bounds[0]] as number, broker[bounds[1]] as number];
      config[name] = Math.min(Math.max(own.value as number, lowest), highest);
    }
  }
  return config as GroupSettings;
}

/** Why a dead-letter topic cannot have this name, or null. The empty name means that there is no such topic. */
export function deadLetterNameProblem(broker: BrokerConfig, name: string): string | null {
  const prefix = broker['errors.deadletterqueue.topic.name.prefix'];
  if (name === '') return null;
  if (name.startsWith('__')) return 'the name must not begin with "__"';
  if (!name.startsWith(prefix))
    return `the name must begin with "${prefix}" (errors.deadletterqueue.topic.name.prefix)`;
  return topicNameProblem(name);
}

function explainUnknownKey(name: string): string {
  const near = nearest(name, Object.keys(groupConfigKeys));
  return near === undefined
    ? `${name} is not a configuration key of a group`
    : `${name} is not a configuration key of a group; did you mean ${near}?`;
}
