/** Checks the configuration that a client wants to give to a group. */
import { nearest } from '@odradek/ports/options';
import { topicNameProblem } from '../controller/topic-name.ts';
import type { BrokerConfig } from './broker-keys.ts';
import { effectiveGroupConfig } from './group-config.ts';
import { groupConfigKeys, groupRow, isGroupKey } from './group-keys.ts';
import { isOff } from './off-values.ts';
import { parseValue } from './value.ts';

/** See off-values.ts. */
export const OFF_FOR_GROUPS: readonly string[] = [
  'consumer.assignor.offload.enable=false',
  'share.assignor.offload.enable=false',
  'streams.assignor.offload.enable=false',
  'streams.num.standby.replicas=0',
  'streams.initial.rebalance.delay.ms=0',
  'streams.assignment.interval.ms=0',
];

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
    if (isOff(OFF_FOR_GROUPS, key, value)) continue;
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
