/**
 * Chooses the settings of simulated brokers. Some settings get a fixed value, and some get a random value. A setting
 * that this file does not name keeps its default.
 */
import type { ConfigEntry } from '@odradek/broker';
import type { SeededRandom } from '../seeded-random.ts';
import { rackOf } from '../workload/racks.ts';
import { PEER_PORT } from './broker-node.ts';

export const machineOf = (nodeId: number): string => `b${nodeId}`;

export type ClusterSettings = Readonly<Record<string, string>>;

/** How often a queue delivers a message: the most that brokers allow. */
export const DELIVERIES_MAX = 10;

/** Shorter times than the defaults, so that crashed members are replaced while the faults continue. */
const GROUP_SETTINGS: ClusterSettings = {
  'group.consumer.session.timeout.ms': '8000',
  'group.consumer.min.session.timeout.ms': '8000',
  'group.consumer.heartbeat.interval.ms': '2000',
  'group.consumer.min.heartbeat.interval.ms': '2000',
  'group.share.session.timeout.ms': '8000',
  'group.share.min.session.timeout.ms': '8000',
  'group.share.heartbeat.interval.ms': '2000',
  'group.share.min.heartbeat.interval.ms': '2000',
  'group.share.record.lock.duration.ms': '4000',
  'group.share.min.record.lock.duration.ms': '4000',
  'group.share.delivery.count.limit': String(DELIVERIES_MAX),
  'share.coordinator.state.topic.num.partitions': '2',
  'share.coordinator.snapshot.update.records.per.snapshot': '20',
};

/** Some settings are random for each cluster, so that events which are rare with the defaults happen too. */
export function clusterSettings(
  randomness: SeededRandom,
  members: readonly number[],
): ClusterSettings {
  const settings: Record<string, string> = {
    ...GROUP_SETTINGS,
    'group.initial.rebalance.delay.ms': '500',
    'offsets.topic.num.partitions': '2',
    'transaction.state.log.num.partitions': '1',
    'auto.create.topics.enable': 'false',
    'num.partitions': '1',
    'log.segment.bytes': randomness.pick(['1073741824', '65536', '8192']),
  };
  if (members.length === 1) return settings;
  settings['replica.lag.time.max.ms'] = randomness.pick(['30000', '8000', '2000']);
  settings['broker.session.timeout.ms'] = randomness.pick(['9000', '9000', '4000']);
  settings['leader.imbalance.check.interval.seconds'] = randomness.pick(['300', '20']);
  // A deposed leader of the metadata quorum resigns after 1.5 times this timeout.
  settings['controller.quorum.fetch.timeout.ms'] = randomness.pick(['2000', '2000', '5000']);
  if (randomness.happens(0.5))
    settings['replica.selector.class'] = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';
  // With the default, half of all events would be idle fetches between brokers. No rule depends on them.
  const lagMs = Number(settings['replica.lag.time.max.ms']);
  settings['replica.fetch.wait.max.ms'] = String(
    Math.min(randomness.pick([500, 2_000, 4_000]), lagMs / 4),
  );
  settings['controller.quorum.voters'] = votersAmong(members)
    .map((id) => `${id}@${machineOf(id)}:${PEER_PORT}`)
    .join(',');
  return settings;
}

/** An odd number of voters. With an even number of members the last one has no vote. */
export const votersAmong = (members: readonly number[]): readonly number[] =>
  members.slice(0, members.length - ((members.length + 1) % 2));

/** A voter must accept connections, which a broker in a tab cannot. */
const TAB_SETTINGS = { 'process.roles': 'broker' } as const;

export function entriesFor(
  nodeId: number,
  settings: ClusterSettings,
  isTab: boolean,
): readonly ConfigEntry[] {
  const own = {
    ...(isTab && TAB_SETTINGS),
    'node.id': String(nodeId),
    'broker.rack': rackOf(nodeId),
  };
  return Object.entries({ ...settings, ...own }).map(([key, value]) => ({
    key,
    value,
    origin: 'simulator',
  }));
}
