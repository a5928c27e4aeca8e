/**
 * Lists the Kafka configuration keys that this version of Odradek does not support. The broker rejects them as it
 * rejects unknown keys, but with an error message that names the missing feature. When you add a feature, move its keys
 * to the tables of supported keys (broker-keys.ts, topic-keys.ts).
 */
import { nearest } from '@odradek/ports/options';
import { brokerKeys } from './broker-keys.ts';
import { topicKeys } from './topic-keys.ts';

/** Key prefixes, and the feature that all keys with the prefix belong to. */
const families: readonly (readonly [prefix: string, what: string])[] = [
  ['ssl.', 'further settings of TLS'],
  ['sasl.', 'Kerberos and other SASL mechanisms or plug-ins'],
  ['listener.name.', 'additional per-listener settings'],
  ['delegation.token.', 'delegation tokens'],
  ['group.consumer.', 'internal settings of consumer groups'],
  ['group.share.', 'internal settings of share groups'],
  ['group.streams.', 'streams groups'],
  ['share.', 'further settings of share groups'],
  ['remote.', 'tiered storage'],
  ['rsm.config.', 'tiered storage'],
  ['rlmm.config.', 'tiered storage'],
  ['local.retention.', 'tiered storage'],
  ['log.local.retention.', 'tiered storage'],
  ['metadata.log.', 'settings of the metadata log'],
  ['metadata.max.', 'settings of the metadata log'],
  ['controller.quorum.', 'further settings of the metadata quorum'],
  ['controller.performance.', 'controller statistics'],
  ['replication.quota.', 'windows for the throttling of replication'],
  ['alter.log.dirs.replication.quota.', 'several data folders'],
  ['client.quota.', 'quota classes in Java'],
  ['config.providers', 'configuration providers'],
  ['metrics.', "Kafka's metrics reporters (the broker's metrics are at /metrics)"],
  ['kafka.metrics.', "Kafka's metrics reporters (the broker's metrics are at /metrics)"],
  ['zookeeper.', 'an external ZooKeeper, which Kafka 4 does not use any more'],
];

const singles: Readonly<Record<string, string>> = {
  'alter.config.policy.class.name': 'policy classes in Java',
  'controller.socket.timeout.ms': 'timeouts and buffers for connections between brokers',
  'create.topic.policy.class.name': 'policy classes in Java',
  'delete.records.purgatory.purge.interval.requests': 'purgatories',
  'early.start.listeners': 'listeners that open before the authorizer is ready',
  'fetch.purgatory.purge.interval.requests': 'purgatories',
  'group.coordinator.append.linger.ms':
    'a separate linger time for writes of the group coordinator',
  'initial.broker.registration.timeout.ms': 'a time limit for the registration of a broker',
  'log.cleaner.io.buffer.load.factor': 'a load factor for the key table of compaction',
  'log.cleaner.io.max.bytes.per.second': 'a rate limit for compaction',
  'log.dir.failure.timeout.ms': 'several data folders',
  'log.flush.start.offset.checkpoint.interval.ms':
    'a separate interval for the checkpoint of log start offsets',
  'log.initial.task.delay.ms': "a setting for Kafka's own tests",
  'log.preallocate': 'preallocated segment files',
  'max.connections.per.ip.overrides': 'connection limits for single addresses',
  'metric.reporters': "Kafka's metrics reporters (the broker's metrics are at /metrics)",
  'num.replica.alter.log.dirs.threads': 'several data folders',
  'offsets.topic.compression.codec': 'compression of the offsets topic',
  'principal.builder.class': 'principal builder classes in Java',
  'producer.purgatory.purge.interval.requests': 'purgatories',
  'queued.max.request.bytes': 'a limit in bytes for queued requests',
  'replica.alter.log.dirs.io.max.bytes.per.second': 'several data folders',
  'replica.socket.receive.buffer.bytes': 'timeouts and buffers for connections between brokers',
  'replica.socket.timeout.ms': 'timeouts and buffers for connections between brokers',
  'request.timeout.ms': 'timeouts and buffers for connections between brokers',
  'security.inter.broker.protocol': 'security protocols between brokers',
  'security.providers': 'security provider classes in Java',
  'server.max.startup.time.ms': 'a time limit for the start of a broker',
  'socket.connection.setup.timeout.max.ms': 'timeouts and buffers for connections between brokers',
  'socket.connection.setup.timeout.ms': 'timeouts and buffers for connections between brokers',
  'telemetry.max.bytes': 'client telemetry',
  'compression.gzip.level': 'compression levels',
  'compression.lz4.level': 'compression levels',
  'compression.zstd.level': 'compression levels',
  'transaction.partition.verification.enable':
    'turning off the verification of partitions in transactions',
  'transaction.two.phase.commit.enable': 'two-phase commit (KIP-939)',
  'unclean.leader.election.interval.ms': 'an interval for unclean leader elections',
  'unstable.api.versions.enable': 'unreleased APIs',
  'unstable.feature.versions.enable': 'unreleased features',
};

/** All unsupported keys and prefixes, for the documentation. */
export const unsupportedKeys = (): readonly { readonly name: string; readonly what: string }[] =>
  [
    ...families.map(([prefix, what]) => ({
      name: prefix.endsWith('.') ? `${prefix}*` : prefix,
      what,
    })),
    ...Object.entries(singles).map(([name, what]) => ({ name, what })),
  ].sort((a, b) => (a.name < b.name ? -1 : 1));

/** The unsupported feature that one of Kafka's keys belongs to; undefined for all other names. */
const unsupportedPartOf = (name: string): string | undefined =>
  (Object.hasOwn(singles, name) ? singles[name] : undefined) ??
  families.find(([prefix]) => name.startsWith(prefix))?.[1];

export const isUnsupported = (name: string): boolean => unsupportedPartOf(name) !== undefined;

/** The reason why an unknown key is refused, as a sentence. `table` selects the keys to search for a similar name. */
export function explainRefusedKey(name: string, table: 'broker' | 'topic'): string {
  const what = unsupportedPartOf(name);
  if (what !== undefined)
    return `${name} is a Kafka key for ${what}, which this version does not support`;
  const names = Object.keys(table === 'broker' ? brokerKeys : topicKeys);
  const near = nearest(name, names);
  if (near !== undefined) return `${name} is not a configuration key; did you mean ${near}?`;
  return `${name} is not a configuration key${otherTableHint(name, table)}`;
}

/** Detects a topic key that is given to a broker, and a broker key that is given to a topic. */
function otherTableHint(name: string, table: 'broker' | 'topic'): string {
  if (table === 'topic' && Object.hasOwn(brokerKeys, name))
    return ' of a topic: it is a broker key';
  if (table === 'broker' && Object.hasOwn(topicKeys, name)) {
    const { synonym } = topicKeys[name as keyof typeof topicKeys];
    return ` of a broker: it is a topic key${synonym === undefined ? '' : `, and ${synonym} sets its default for all topics`}`;
  }
  return '';
}
