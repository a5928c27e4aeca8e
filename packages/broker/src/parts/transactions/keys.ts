/** Settings of transactions and of the topic that stores their state. */
import { atLeast, int, short } from '../../config/key.ts';

export const transactionKeys = {
  'transaction.max.timeout.ms': int(900_000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Maximum transaction timeout that a producer may request, in milliseconds. The coordinator aborts a transaction that exceeds its timeout.',
  }),
  'transactional.id.expiration.ms': int(604_800_000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time for which an unused transactional id is kept, in milliseconds.',
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int(10_000, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Interval at which the coordinator looks for transactions that exceed their timeout, in milliseconds.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(3_600_000, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Interval at which the coordinator looks for expired transactional ids, in milliseconds.',
  }),
  'transaction.state.log.num.partitions': int(50, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of partitions of __transaction_state. It is fixed when the topic is created.',
  }),
  'transaction.state.log.replication.factor': short(3, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Replication factor of __transaction_state. If fewer brokers are available when the topic is created, the factor is reduced to their number. In that situation, Apache Kafka would refuse to serve transactions.',
  }),
  'transaction.state.log.min.isr': int(2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'min.insync.replicas of __transaction_state. It is reduced to the replication factor of the topic when that is smaller.',
  }),
  'transaction.state.log.segment.bytes': int(100 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Segment size of __transaction_state, in bytes. Small segments are compacted often, which makes the topic load faster.',
  }),
  'transaction.state.log.load.buffer.size': int(5 * 1024 ** 2, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Number of bytes that a coordinator reads from __transaction_state at a time when it loads its transactions.',
  }),
} as const;
