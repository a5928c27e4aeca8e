/** The group coordinator's configuration: Kafka's keys and defaults, plus some limits that Kafka does not have. */
import type { ConsumerGroupConfig } from './consumer-group-config.ts';

/** Kafka's configuration keys. */
export interface GroupConfig {
  /** group.min.session.timeout.ms */
  readonly minSessionTimeoutMs: number;
  /** group.max.session.timeout.ms */
  readonly maxSessionTimeoutMs: number;
  /** group.initial.rebalance.delay.ms: how long an empty group waits for more members after the first one joined. */
  readonly initialRebalanceDelayMs: number;
  /** group.max.size: maximum number of members in a group. */
  readonly groupMaxSize: number;
  /** offsets.retention.minutes */
  readonly offsetsRetentionMinutes: number;
  /** offsets.retention.check.interval.ms */
  readonly offsetsRetentionCheckIntervalMs: number;
  /** offset.metadata.max.bytes. As in Kafka, the limit counts UTF-16 code units. */
  readonly offsetMetadataMaxBytes: number;
  /**
   * offsets.topic.num.partitions. It cannot change after the topic is created, because it determines the partition of
   * each group.
   */
  readonly offsetsTopicPartitions: number;
  /** offsets.commit.timeout.ms: how long a response waits until its records are committed. */
  readonly offsetsCommitTimeoutMs: number;
  readonly limits: GroupLimits;
  /** group.consumer.migration.policy: how groups with members may change their type. */
  readonly migration: { readonly upgrade: boolean; readonly downgrade: boolean };
  /** The settings of a consumer group (KIP-848). A group can have its own values. */
  consumerGroup(groupId: string): ConsumerGroupConfig;
}

export interface GroupLimits {
  /**
   * Maximum number of groups with records in the log on one broker. The same limit applies to groups in memory. Further
   * groups are refused with GROUP_MAX_SIZE_REACHED.
   */
  readonly groupsMax: number;
  /**
   * Maximum number of assigned but unused member ids in a group (MEMBER_ID_REQUIRED). Further clients are refused with
   * GROUP_MAX_SIZE_REACHED.
   */
  readonly pendingJoinsMax: number;
  /** Maximum size of the names and metadata of all protocols in one JoinGroup. Larger ones receive INVALID_REQUEST. */
  readonly memberMetadataBytesMax: number;
  /**
   * Maximum number of appends to one partition whose outcome is unknown. Further requests are refused with
   * COORDINATOR_NOT_AVAILABLE, and clients retry them.
   */
  readonly appendsInFlightMax: number;
  /**
   * Maximum number of tombstones in one batch, when a deleted group, a deleted topic or expiration removes many
   * offsets.
   */
  readonly tombstonesPerBatchMax: number;
}

export const defaultGroupLimits: GroupLimits = {
  groupsMax: 100_000,
  pendingJoinsMax: 10_000,
  memberMetadataBytesMax: 1024 * 1024,
  appendsInFlightMax: 10_000,
  tombstonesPerBatchMax: 1000,
};

export const defaultConsumerGroupConfig: ConsumerGroupConfig = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5_000,
  assignmentIntervalMs: 1_000,
  membersMax: 2_147_483_647,
  assignors: ['uniform', 'range'],
};

export const defaultGroupConfig: GroupConfig = {
  minSessionTimeoutMs: 6_000,
  maxSessionTimeoutMs: 1_800_000,
  initialRebalanceDelayMs: 3_000,
  groupMaxSize: 2_147_483_647,
  offsetsRetentionMinutes: 7 * 24 * 60,
  offsetsRetentionCheckIntervalMs: 600_000,
  offsetMetadataMaxBytes: 4_096,
  offsetsTopicPartitions: 50,
  offsetsCommitTimeoutMs: 5_000,
  limits: defaultGroupLimits,
  migration: { upgrade: true, downgrade: true },
  consumerGroup: () => defaultConsumerGroupConfig,
};

/** A new member cannot send heartbeats until its JoinGroup is answered. If that takes longer, the member is removed. */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60 * 1000;

/** If a timer fires late by more than this, the process was suspended and could not receive heartbeats. */
export const STANDSTILL_MS = 1_000;
