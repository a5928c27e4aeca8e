/** Settings of the share coordinator and of the topic that stores the states of share groups (KIP-932). */
import { atLeast, between, int, short } from '../../../config/key.ts';

export const shareCoordinatorKeys = {
  'share.coordinator.state.topic.num.partitions': int(50, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of partitions of __share_group_state. It is fixed when the topic is created.',
  }),
  'share.coordinator.state.topic.replication.factor': short(3, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Replication factor of __share_group_state. If fewer brokers are available when the topic is created, the factor is reduced to their number. In that situation, Apache Kafka would refuse to serve share groups.',
  }),
  'share.coordinator.state.topic.min.isr': short(2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'min.insync.replicas of __share_group_state. It is reduced to the replication factor of the topic when that is smaller.',
  }),
  'share.coordinator.state.topic.segment.bytes': int(100 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Segment size of __share_group_state, in bytes.',
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': int(500, {
    valid: between(0, 500),
    doc: 'Number of changes of a share partition after which the share coordinator writes its whole state.',
  }),
  'share.coordinator.write.timeout.ms': int(5000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time that a write of the share coordinator may wait for the in-sync replicas of __share_group_state, in milliseconds.',
  }),
  'share.coordinator.load.buffer.size': int(5 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of bytes that a share coordinator reads from __share_group_state at a time when it loads its states.',
  }),
  'share.coordinator.state.topic.prune.interval.ms': int(300_000, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Interval at which the share coordinator deletes records that it no longer needs from __share_group_state, in milliseconds.',
  }),
  'share.coordinator.cold.partition.snapshot.interval.ms': int(300_000, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Time without a change after which the state of a share partition is cold, in milliseconds. The log of __share_group_state can be deleted only up to the oldest state still in use. When most records are obsolete, the coordinator copies cold states to the end of the log, so that it can delete more.',
  }),
  'share.coordinator.threads': int(1, {
    valid: atLeast(1),
    noEffect: 'a broker runs on one thread',
    doc: 'A number of threads in Apache Kafka.',
  }),
} as const;
