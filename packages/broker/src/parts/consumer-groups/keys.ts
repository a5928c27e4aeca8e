/** Settings of consumer groups with the new protocol, in which the broker assigns the partitions (KIP-848). */
import { INT_MAX, atLeast, int, list, listOf, string } from '../../config/key.ts';
import type { Validator } from '../../config/key.ts';

const POLICIES = ['disabled', 'downgrade', 'upgrade', 'bidirectional'] as const;

/** Kafka accepts these words in any case. */
const migrationPolicy: Validator = {
  check: (value) =>
    (POLICIES as readonly string[]).includes((value as string).toLowerCase())
      ? undefined
      : `must be one of ${POLICIES.join(', ')}`,
  text: POLICIES.join(', '),
};

export const consumerGroupKeys = {
  'group.consumer.session.timeout.ms': int(45_000, {
    valid: atLeast(1),
    doc: 'Time without a heartbeat after which a member of a consumer group is removed, in milliseconds. A group can have its own value (consumer.session.timeout.ms).',
  }),
  'group.consumer.min.session.timeout.ms': int(45_000, {
    valid: atLeast(1),
    doc: 'Minimum of consumer.session.timeout.ms, in milliseconds.',
  }),
  'group.consumer.max.session.timeout.ms': int(60_000, {
    valid: atLeast(1),
    doc: 'Maximum of consumer.session.timeout.ms, in milliseconds.',
  }),
  'group.consumer.heartbeat.interval.ms': int(5000, {
    valid: atLeast(1),
    doc: 'Interval at which members of a consumer group send heartbeats, in milliseconds. A group can have its own value (consumer.heartbeat.interval.ms).',
  }),
  'group.consumer.min.heartbeat.interval.ms': int(5000, {
    valid: atLeast(1),
    doc: 'Minimum of consumer.heartbeat.interval.ms, in milliseconds.',
  }),
  'group.consumer.max.heartbeat.interval.ms': int(15_000, {
    valid: atLeast(1),
    doc: 'Maximum of consumer.heartbeat.interval.ms, in milliseconds.',
  }),
  'group.consumer.assignment.interval.ms': int(1000, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Minimum time between two assignments of a consumer group, in milliseconds. If several members join or leave meanwhile, they cause only one new assignment. A group can have its own value (consumer.assignment.interval.ms).',
  }),
  'group.consumer.min.assignment.interval.ms': int(0, {
    valid: atLeast(0),
    doc: 'Minimum of consumer.assignment.interval.ms, in milliseconds.',
  }),
  'group.consumer.max.assignment.interval.ms': int(15_000, {
    valid: atLeast(0),
    doc: 'Maximum of consumer.assignment.interval.ms, in milliseconds.',
  }),
  'group.consumer.max.size': int(INT_MAX, {
    valid: atLeast(1),
    doc: 'Maximum number of members in one consumer group. Classic groups are limited by group.max.size instead.',
  }),
  'group.consumer.assignors': list(['uniform', 'range'], {
    valid: listOf(['uniform', 'range'], { mayBeEmpty: false }),
    doc: 'Assignors that members may select. The first one is used when no member selects one. The broker cannot load Java classes, so only these two names are accepted.',
  }),
  'group.consumer.migration.policy': string('bidirectional', {
    valid: migrationPolicy,
    doc: 'Whether a group with members can change its protocol: upgrade allows a classic group to become a consumer group, downgrade allows the opposite.',
  }),
} as const;
