/**
 * Defines the configuration keys that can be set for an individual consumer group or share group. They have the same
 * names as in Kafka. Most of them take their default, minimum and maximum from the broker's configuration. For example,
 * a group's `consumer.session.timeout.ms` defaults to the broker's `group.consumer.session.timeout.ms`.
 */
import { brokerKeys } from './broker-keys.ts';
import type { BrokerConfig, BrokerKey } from './broker-keys.ts';
import { atLeast, boolean, string, word } from './key.ts';
import type { ConfigKey, ValueOf, Validator } from './key.ts';
import { parseOffsetReset } from './offset-reset.ts';

export interface GroupKeyRow<V extends ConfigKey = ConfigKey> {
  readonly key: V;
  /** The broker key that supplies the default. */
  readonly synonym: BrokerKey | undefined;
  /** The broker keys with the lowest and the highest allowed value. */
  readonly bounds: readonly [lowest: BrokerKey, highest: BrokerKey] | undefined;
}

function within<const K extends BrokerKey>(
  synonym: K,
  bounds: readonly [BrokerKey, BrokerKey],
  valid: Validator,
): GroupKeyRow<ConfigKey<BrokerConfig[K]>> {
  const key = brokerKeys[synonym] as unknown as ConfigKey<BrokerConfig[K]>;
  return { key: { ...key, updateMode: 'cluster-wide', valid }, synonym, bounds };
}

const ofGroupsOnly = <K extends ConfigKey>(key: K): GroupKeyRow<K> => ({
  key,
  synonym: undefined,
  bounds: undefined,
});

const offsetReset: Validator = {
  check: (value) =>
    parseOffsetReset(value as string) === undefined
      ? 'must be earliest, latest or by_duration:PnDTnHnMn.nS'
      : undefined,
  text: 'earliest, latest, by_duration:PnDTnHnMn.nS',
};

export const groupConfigKeys = {
  'consumer.session.timeout.ms': within(
    'group.consumer.session.timeout.ms',
    ['group.consumer.min.session.timeout.ms', 'group.consumer.max.session.timeout.ms'],
    atLeast(1),
  ),
  'consumer.heartbeat.interval.ms': within(
    'group.consumer.heartbeat.interval.ms',
    ['group.consumer.min.heartbeat.interval.ms', 'group.consumer.max.heartbeat.interval.ms'],
    atLeast(1),
  ),
  'consumer.assignment.interval.ms': within(
    'group.consumer.assignment.interval.ms',
    ['group.consumer.min.assignment.interval.ms', 'group.consumer.max.assignment.interval.ms'],
    atLeast(0),
  ),
  'share.session.timeout.ms': within(
    'group.share.session.timeout.ms',
    ['group.share.min.session.timeout.ms', 'group.share.max.session.timeout.ms'],
    atLeast(1),
  ),
  'share.heartbeat.interval.ms': within(
    'group.share.heartbeat.interval.ms',
    ['group.share.min.heartbeat.interval.ms', 'group.share.max.heartbeat.interval.ms'],
    atLeast(1),
  ),
  'share.assignment.interval.ms': within(
    'group.share.assignment.interval.ms',
    ['group.share.min.assignment.interval.ms', 'group.share.max.assignment.interval.ms'],
    atLeast(0),
  ),
  'share.record.lock.duration.ms': within(
    'group.share.record.lock.duration.ms',
    ['group.share.min.record.lock.duration.ms', 'group.share.max.record.lock.duration.ms'],
    atLeast(1000),
  ),
  'share.delivery.count.limit': within(
    'group.share.delivery.count.limit',
    ['group.share.min.delivery.count.limit', 'group.share.max.delivery.count.limit'],
    atLeast(2),
  ),
  'share.partition.max.record.locks': within(
    'group.share.partition.max.record.locks',
    ['group.share.min.partition.max.record.locks', 'group.share.max.partition.max.record.locks'],
    atLeast(100),
  ),
  'share.auto.offset.reset': ofGroupsOnly(
    string('latest', {
      valid: offsetReset,
      doc: 'Where a share group begins to read a partition: at its first record (earliest), at its end (latest), or at a point in the past (by_duration). For example, by_duration:PT1H begins one hour before the current time.',
    }),
  ),
  'share.isolation.level': ofGroupsOnly(
    word('read_uncommitted', ['read_committed', 'read_uncommitted'], {
      doc: 'Whether a share group delivers only committed records of transactions (read_committed), or all records.',
    }),
  ),
  'share.renew.acknowledge.enable': ofGroupsOnly(
    boolean(true, {
      doc: 'Whether members of a share group may extend the time for which they hold a record.',
    }),
  ),
  'errors.deadletterqueue.topic.name': ofGroupsOnly(
    string('', {
      doc: 'Topic to which the broker writes a record for each record that a share group gives up (KIP-1191). The topic must have errors.deadletterqueue.group.enable=true. Empty for none.',
    }),
  ),
  'errors.deadletterqueue.copy.record.enable': ofGroupsOnly(
    boolean(false, {
      doc: 'Whether a record in the dead-letter topic contains the key, the value and the headers of the original. Otherwise it only says where the original is.',
    }),
  ),
} as const;

export type GroupKey = keyof typeof groupConfigKeys;
/** The values in effect for one group. */
export type GroupSettings = {
  readonly [K in GroupKey]: ValueOf<(typeof groupConfigKeys)[K]['key']>;
};

export const isGroupKey = (name: string): name is GroupKey => Object.hasOwn(groupConfigKeys, name);

export const groupRow = (name: GroupKey): GroupKeyRow => groupConfigKeys[name];
