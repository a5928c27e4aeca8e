/** Settings that apply to all consumer groups, and settings of the topic that stores their offsets. */
import { INT_MAX, atLeast, int, list, listOf, long, short } from '../../config/key.ts';

export const groupKeys = {
  'group.min.session.timeout.ms': int(6000, {
    doc: 'Minimum session timeout that a group member may request, in milliseconds.',
  }),
  'group.max.session.timeout.ms': int(1_800_000, {
    doc: 'Maximum session timeout that a group member may request, in milliseconds.',
  }),
  'group.initial.rebalance.delay.ms': int(3000, {
    valid: atLeast(0),
    doc: 'Time that an empty group waits for more members before its first rebalance, in milliseconds. Use 0 for tests and for groups with a single consumer.',
  }),
  'group.max.size': int(INT_MAX, {
    valid: atLeast(1),
    doc: 'Maximum number of members in one group with the classic protocol.',
  }),
  'group.coordinator.rebalance.protocols': list(['classic', 'consumer', 'streams'], {
    valid: listOf(['classic', 'consumer', 'share', 'streams'], { mayBeEmpty: false }),
    doc: 'Group protocols that the broker serves. The entry "consumer" enables the protocol of KIP-848. The other entries have no effect: classic groups and share groups are always served, streams groups never.',
  }),
  'offset.metadata.max.bytes': int(4096, {
    importance: 'high',
    valid: atLeast(0),
    doc: 'Maximum length of the metadata string that a consumer may store with an offset, in characters.',
  }),
  'offsets.commit.timeout.ms': int(5000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time that a write of the group coordinator may wait for the in-sync replicas of __consumer_offsets, in milliseconds.',
  }),
  'offsets.load.buffer.size': int(5 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of bytes that a coordinator reads from __consumer_offsets at a time when it loads its groups.',
  }),
  'offsets.retention.minutes': int(10_080, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time for which the offsets of a consumer group are kept after the group becomes empty, in minutes. For a consumer that commits offsets without group membership, the time counts from the commit.',
  }),
  'offsets.retention.check.interval.ms': long(600_000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Interval at which the group coordinator looks for expired offsets, in milliseconds.',
  }),
  'offsets.topic.num.partitions': int(50, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of partitions of __consumer_offsets. It is fixed when the topic is created.',
  }),
  'offsets.topic.replication.factor': short(3, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Replication factor of __consumer_offsets. If this key is not set and the metadata quorum has fewer than 3 voters, the replication factor is the number of voters. Apache Kafka does not lower the factor: with too few brokers, it refuses to serve consumer groups.',
  }),
  'offsets.topic.segment.bytes': int(100 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Segment size of __consumer_offsets, in bytes. Small segments are compacted often, which makes the topic load faster.',
  }),
} as const;
