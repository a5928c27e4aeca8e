/**
 * Defines all configuration keys of a topic. Most of them correspond to a broker key with a longer name. For example,
 * `retention.ms` corresponds to `log.retention.ms`. The broker key supplies the default, the type, the range and the
 * description.
 */
import { brokerKeys } from './broker-keys.ts';
import type { BrokerConfig, BrokerKey } from './broker-keys.ts';
import { atLeast, boolean, between, int, list, long } from './key.ts';
import type { ConfigKey, ValueOf, Validator } from './key.ts';

/** A topic key and the broker key that supplies its default. */
export interface TopicKeyRow<
  V extends ConfigKey = ConfigKey,
  S extends BrokerKey | undefined = BrokerKey | undefined,
> {
  readonly key: V;
  readonly synonym: S;
}

function sameAs<const K extends BrokerKey>(
  synonym: K,
  valid?: Validator,
): TopicKeyRow<ConfigKey<BrokerConfig[K]>, K> {
  const key = brokerKeys[synonym] as unknown as ConfigKey<BrokerConfig[K]>;
  return {
    key: {
      ...key,
      importance: 'medium',
      updateMode: 'cluster-wide',
      fallbacks: [],
      ...(valid && { valid }),
    },
    synonym,
  };
}

const ofTopicsOnly = <K extends ConfigKey>(key: K): TopicKeyRow<K, undefined> => ({
  key,
  synonym: undefined,
});

const RECOMPRESSION = "the broker compresses batches with the codec's default level";
const level = (
  initial: number,
  low: number,
  high: number,
): TopicKeyRow<ConfigKey<number>, undefined> =>
  ofTopicsOnly(
    int(initial, {
      valid: between(low, high),
      noEffect: RECOMPRESSION,
      doc: 'Compression level in Apache Kafka.',
    }),
  );

const throttledReplicas: Validator = {
  check: (value) => {
    const entries = value as readonly string[];
    if (entries.length === 1 && entries[0] === '*') return undefined;
    const invalid = entries.find((it) => !/^\d+:\d+$/.test(it));
    return invalid === undefined
      ? undefined
      : `${invalid} is not in the form partition:broker; to select all replicas, use * as the only entry`;
  },
  text: '[partition]:[broker],... or *',
};

export const topicKeys = {
  'cleanup.policy': sameAs('log.cleanup.policy'),
  'compression.type': sameAs('compression.type'),
  'delete.retention.ms': sameAs('log.cleaner.delete.retention.ms'),
  'file.delete.delay.ms': sameAs('log.segment.delete.delay.ms'),
  'flush.messages': sameAs('log.flush.interval.messages'),
  'flush.ms': sameAs('log.flush.interval.ms'),
  'index.interval.bytes': sameAs('log.index.interval.bytes'),
  'max.compaction.lag.ms': sameAs('log.cleaner.max.compaction.lag.ms'),
  'max.message.bytes': sameAs('message.max.bytes'),
  'message.timestamp.after.max.ms': sameAs('log.message.timestamp.after.max.ms'),
  'message.timestamp.before.max.ms': sameAs('log.message.timestamp.before.max.ms'),
  'message.timestamp.type': sameAs('log.message.timestamp.type'),
  'min.cleanable.dirty.ratio': sameAs('log.cleaner.min.cleanable.ratio'),
  'min.compaction.lag.ms': sameAs('log.cleaner.min.compaction.lag.ms'),
  'min.insync.replicas': sameAs('min.insync.replicas'),
  'retention.bytes': sameAs('log.retention.bytes'),
  // A topic may set 0, which deletes all its records. A broker may not.
  'retention.ms': sameAs('log.retention.ms', atLeast(-1)),
  'segment.bytes': sameAs('log.segment.bytes'),
  'segment.index.bytes': sameAs('log.index.size.max.bytes'),
  'segment.jitter.ms': sameAs('log.roll.jitter.ms'),
  'segment.ms': sameAs('log.roll.ms'),
  'unclean.leader.election.enable': sameAs('unclean.leader.election.enable'),
  'compression.gzip.level': level(-1, -1, 9),
  'compression.lz4.level': level(9, 1, 17),
  'compression.zstd.level': level(3, -131_072, 22),
  preallocate: ofTopicsOnly(
    boolean(false, {
      noEffect: 'files grow as records are written; measurements showed no gain from preallocation',
      doc: 'In Apache Kafka, creates segment files at their full size.',
    }),
  ),
  'errors.deadletterqueue.group.enable': ofTopicsOnly(
    boolean(false, {
      updateMode: 'cluster-wide',
      doc: 'Whether share groups may use the topic as their dead-letter topic (KIP-1191). The broker writes to such a topic regardless of ACLs.',
    }),
  ),
  'odradek.erase.request': ofTopicsOnly(
    long(-1, {
      updateMode: 'cluster-wide',
      valid: atLeast(-1),
      doc: 'Time of the last request to erase records, in milliseconds, or -1. While it is not -1, every replica removes from its files the records that a deletion mark covers. Deleting a room sets it.',
    }),
  ),
  'odradek.paused': ofTopicsOnly(
    boolean(false, {
      updateMode: 'cluster-wide',
      doc: 'Whether the topic is paused. A topic is paused while it is being moved to another cluster. During the pause, producers get a retriable error, and no partition of the topic is assigned to members of consumer groups.',
    }),
  ),
  'leader.replication.throttled.replicas': ofTopicsOnly(
    list([], {
      updateMode: 'cluster-wide',
      valid: throttledReplicas,
      doc: 'Replicas for which the leader limits the replication rate, as partition:broker, or * for all replicas. leader.replication.throttled.rate sets the rate. Replicas in the ISR are never throttled.',
    }),
  ),
  'follower.replication.throttled.replicas': ofTopicsOnly(
    list([], {
      updateMode: 'cluster-wide',
      valid: throttledReplicas,
      doc: 'Replicas for which the follower limits the replication rate, as partition:broker, or * for all replicas. follower.replication.throttled.rate sets the rate. Replicas in the ISR are never throttled.',
    }),
  ),
} as const;

export type TopicKey = keyof typeof topicKeys;
export type TopicConfig = { readonly [K in TopicKey]: ValueOf<(typeof topicKeys)[K]['key']> };

export const isTopicKey = (name: string): name is TopicKey => Object.hasOwn(topicKeys, name);

export const topicRow = (name: TopicKey): TopicKeyRow => topicKeys[name];
