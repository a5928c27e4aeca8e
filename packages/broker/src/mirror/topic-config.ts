/**
 * A mirror is a local copy of a topic from another cluster. This module builds the topic configuration of a mirror,
 * which inherits some settings from the source topic.
 */
import { CLEANUP_KEYS, ERASE_KEY } from '../config/cleanup-keys.ts';
import type { ConfigNode } from '../metadata/nodes.ts';
import type { MirrorSource } from './mirror-source.ts';

export type SourceConfig = ReadonlyMap<string, string>;

/**
 * Settings that decide which records producers may write, and how the broker stores them. Only mirrors that will later
 * accept producers get them.
 */
const PRODUCER_KEYS = [
  'compression.type',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
] as const;

/** Kafka's value for "no limit". */
const NO_LIMIT = -1;

/** Empty if the source does not tell this client. The settings for producers need more than the right to read. */
export const readSourceConfig = async (
  source: MirrorSource,
  topic: string,
  isStandby = false,
): Promise<SourceConfig> => {
  const ofReaders = [...CLEANUP_KEYS, ERASE_KEY];
  for (const keys of isStandby ? [[...ofReaders, ...PRODUCER_KEYS], ofReaders] : [ofReaders]) {
    const config = await source.topicConfig(topic, keys);
    if (config.size > 0) return config;
  }
  return source.topicConfig(topic, CLEANUP_KEYS);
};

/**
 * A mirror follows the start of the source log, so it needs no retention of its own. With the source's limits it would
 * delete records that the source still has, because its segments end elsewhere. Only a standby gets these limits: it
 * will be an ordinary topic later.
 */
export const mirrorConfig = (
  source: SourceConfig,
  windowMs: number | undefined,
  isStandby: boolean,
): ConfigNode => {
  const keys = isStandby
    ? [...CLEANUP_KEYS, ...PRODUCER_KEYS]
    : CLEANUP_KEYS.filter((it) => it !== 'retention.bytes');
  const copied = Object.fromEntries([...source].filter(([key]) => keys.some((it) => it === key)));
  // Each erasure changes the source's value, but any value has the same effect.
  if ((source.get(ERASE_KEY) ?? '-1') !== '-1') copied[ERASE_KEY] = '1';
  return { ...copied, 'retention.ms': retentionOf(isStandby ? source : undefined, windowMs) };
};

const retentionOf = (source: SourceConfig | undefined, windowMs: number | undefined): string => {
  const limits = [Number(source?.get('retention.ms') ?? NO_LIMIT), windowMs ?? NO_LIMIT];
  const shortestMs = Math.min(...limits.filter((it) => it >= 0));
  return String(shortestMs === Infinity ? NO_LIMIT : shortestMs);
};

/** What a mirror has inherited if it was created by a version that did not store this, and that copied the retention. */
export const presumedInheritance = (
  own: ConfigNode,
  source: SourceConfig,
  windowMs: number | undefined,
): ConfigNode => {
  const isInherited = ([key, value]: readonly [string, string]): boolean => {
    if (key === 'retention.ms') return value === retentionOf(source, windowMs) || value === '-1';
    if (key === 'retention.bytes') return value === source.get(key);
    return source.has(key);
  };
  return Object.fromEntries(Object.entries(own).filter(isInherited));
};

/** Replaces the settings that were inherited `before`. A setting that someone has changed in the mirror stays. */
export const withInheritance = (
  own: ConfigNode,
  before: ConfigNode,
  now: ConfigNode,
): ConfigNode => ({
  ...now,
  ...Object.fromEntries(Object.entries(own).filter(([key, value]) => before[key] !== value)),
});

export const isSameConfig = (a: ConfigNode, b: ConfigNode): boolean =>
  Object.keys(a).length === Object.keys(b).length &&
  Object.entries(a).every(([key, value]) => b[key] === value);
