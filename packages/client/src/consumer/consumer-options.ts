/** The options of a consumer. Most defaults are those of Kafka's Java client. */
import type { OptionTable } from '@odradek/ports/options';
import { withDefaults } from '../support/with-defaults.ts';
import type { Assignor } from './assignors/assignor.ts';
import type { StartingAt } from './partition-state.ts';
import type { TopicPartition } from './topic-partition.ts';

/** The built-in assignors. They are compatible with those of the Java client. */
export type AssignorName = 'range' | 'roundrobin' | 'sticky' | 'cooperative-sticky';

/**
 * Functions that are called when the group assigns partitions to this consumer or takes them away. The consumer waits
 * for the promises of `onAssigned` and `onRevoked`. If a function throws an error that a retry cannot solve, the
 * consumer fails with this error.
 */
export interface RebalanceListener {
  /** The partitions were assigned. Called before their first records are returned. */
  onAssigned?(partitions: readonly TopicPartition[]): void | Promise<void>;
  /**
   * The consumer gives the partitions back, because the group rebalances or the consumer is closed. Called after their
   * records were processed (or `rebalanceTimeoutMs` has passed) and before the offsets are committed. You can still
   * commit here.
   */
  onRevoked?(partitions: readonly TopicPartition[]): void | Promise<void>;
  /**
   * The partitions were taken away without notice, because the group has removed this member. Others may read them
   * already, so nothing can be committed.
   */
  onLost?(partitions: readonly TopicPartition[]): void | Promise<void>;
}

export const REBALANCE_OPTIONS: OptionTable<RebalanceListener> = {
  onAssigned: 'function',
  onRevoked: 'function',
  onLost: 'function',
};

/** The options of a consumer. All times are in milliseconds. */
export interface ConsumerOptions extends RebalanceListener {
  /** The consumer group. Its members share the partitions, and it stores the committed offsets. */
  readonly group?: string;
  /**
   * How the members share the partitions:
   *
   * - 'consumer' is the new protocol (KIP-848). The broker assigns the partitions, and a partition that does not move
   *   is read without a pause. The cluster must be Odradek, or Kafka 4.0 or later.
   * - 'classic' is the protocol of older clusters. One of the members assigns the partitions.
   *
   * By default, the consumer uses the new protocol if the cluster supports it. But if you set `assignors`,
   * `sessionTimeoutMs`, `heartbeatIntervalMs` or `groupInstanceId`, the default is 'classic'. Members with different
   * protocols can be in the same group.
   */
  readonly protocol?: 'classic' | 'consumer';
  /**
   * The assignor on the broker, such as 'uniform' or 'range'. Only with the new protocol. By default, the broker
   * chooses the assignor.
   */
  readonly serverAssignor?: string;
  /**
   * How the group distributes partitions, in order of preference. The group uses an assignor that all members support.
   * The eager assignors 'range', 'roundrobin' and 'sticky' cannot be combined with 'cooperative-sticky'. Only with the
   * classic protocol.
   *
   * @defaultValue ['cooperative-sticky']
   */
  readonly assignors?: readonly (AssignorName | Assignor)[];
  /**
   * A name that makes the member static (KIP-345). If a static member restarts before its session ends, it gets the
   * same partitions again. Each member needs a different name. Static members use the classic protocol by default,
   * because it allows a crashed member to return immediately. With `protocol: 'consumer'`, a crashed member can return
   * only after its session has ended.
   */
  readonly groupInstanceId?: string;
  /**
   * Where to begin when no offset is committed, or when the offset is not in the log any more. 'none' makes the
   * consumer fail instead. A function can choose for each partition. Partitions that are added to a subscribed topic later
   * are read from their start. To begin at an offset, call `seek`, or use `Bus.consume`.
   *
   * @defaultValue 'latest'
   */
  readonly from?: ResetPolicy | ((topic: string, partition: number) => ResetPolicy);
  /**
   * Whether to return records of transactions that are not committed.
   *
   * @defaultValue 'read_committed'
   */
  readonly isolation?: 'read_committed' | 'read_uncommitted';
  /** The rack of the consumer. Brokers that know their racks then let it read from the nearest replica (KIP-392). */
  readonly rackId?: string;
  /**
   * For how long the group keeps a member that sends no heartbeats. Only with the classic protocol. With the new
   * protocol, use the group's setting `consumer.session.timeout.ms` instead (see `Admin.alterConfig`).
   *
   * @defaultValue 45000
   */
  readonly sessionTimeoutMs?: number;
  /**
   * The pause between heartbeats; at most a third of `sessionTimeoutMs`. Only with the classic protocol.
   *
   * @defaultValue 3000
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * How long a rebalance waits for records that are being processed.
   *
   * @defaultValue 300000
   */
  readonly rebalanceTimeoutMs?: number;
  /**
   * Whether the consumer commits the offsets of processed records by itself. Otherwise call `commit`.
   *
   * @defaultValue true
   */
  readonly autoCommit?: boolean;
  /**
   * The pause between automatic commits.
   *
   * @defaultValue 5000
   */
  readonly autoCommitIntervalMs?: number;
  /**
   * Whether the broker may create missing topics. For this, the broker's setting `auto.create.topics.enable` must be
   * on.
   *
   * @defaultValue false
   */
  readonly mayCreateTopics?: boolean;
  /**
   * How many bytes a broker collects before it answers a fetch.
   *
   * @defaultValue 1
   */
  readonly minBytes?: number;
  /**
   * How long a broker waits for `minBytes`.
   *
   * @defaultValue 500
   */
  readonly maxWaitMs?: number;
  /**
   * About how many bytes a broker returns at once.
   *
   * @defaultValue 52428800
   */
  readonly fetchMaxBytes?: number;
  /**
   * About how many bytes of a partition a broker returns at once. The consumer fetches no more of a partition while it
   * has this many bytes in memory.
   *
   * @defaultValue 1048576
   */
  readonly partitionMaxBytes?: number;
  /**
   * How often the consumer looks for new partitions.
   *
   * @defaultValue 300000
   */
  readonly metadataMaxAgeMs?: number;
  /**
   * The consumer skips offsets that hold transaction markers or records of aborted transactions. If the data fetched
   * from a partition ends with such offsets, the position advances although no record is returned. This function is
   * then called with the range of offsets that was skipped.
   */
  readonly onPassedOver?: (piece: PassedOver) => void;
  /**
   * Called for each assigned partition when the consumer finds that its topic was deleted and created again. The new
   * topic may have another number of partitions.
   */
  readonly onTopicReplaced?: (topic: string) => void;
}

export const CONSUMER_OPTIONS: OptionTable<ConsumerOptions> = {
  group: 'string',
  protocol: 'string',
  serverAssignor: 'string',
  assignors: 'list',
  groupInstanceId: 'string',
  from: ['string', 'object', 'function'],
  isolation: 'choice',
  rackId: 'string',
  sessionTimeoutMs: 'number',
  heartbeatIntervalMs: 'numeric',
  rebalanceTimeoutMs: 'number',
  autoCommit: 'truthy',
  autoCommitIntervalMs: 'numeric',
  mayCreateTopics: 'truthy',
  minBytes: 'number',
  maxWaitMs: 'number',
  fetchMaxBytes: 'numeric',
  partitionMaxBytes: 'numeric',
  metadataMaxAgeMs: 'number',
  onPassedOver: 'function',
  onTopicReplaced: 'function',
  onAssigned: 'function',
  onRevoked: 'function',
  onLost: 'function',
};

/** A part of a partition that has no records for the consumer. */
export interface PassedOver extends TopicPartition {
  readonly firstOffset: number;
  /** The first offset after the range that the consumer has skipped. */
  readonly nextOffset: number;
  readonly highWatermark: number;
}

/** Where a consumer begins if no offset is committed. With 'none', it fails with `NoOffset`. */
export type ResetPolicy = StartingAt | 'none';

const DEFAULTS = {
  from: 'latest' as NonNullable<ConsumerOptions['from']>,
  isolation: 'read_committed' as 'read_committed' | 'read_uncommitted',
  rackId: '',
  rebalanceTimeoutMs: 300_000,
  autoCommit: true,
  autoCommitIntervalMs: 5000,
  mayCreateTopics: false,
  minBytes: 1,
  maxWaitMs: 500,
  fetchMaxBytes: 50 * 1024 * 1024,
  partitionMaxBytes: 1024 * 1024,
  metadataMaxAgeMs: 300_000,
};

export type ConsumerSettings = Omit<ConsumerOptions, keyof typeof DEFAULTS> & typeof DEFAULTS;

export function settingsOf(options: ConsumerOptions): ConsumerSettings {
  const settings: ConsumerSettings = withDefaults(DEFAULTS, options);
  if (new Set(settings.assignors?.map(isCooperative)).size > 1)
    throw new RangeError('cooperative assignors cannot be mixed with eager ones');
  return settings;
}

/** Decides by the name, because a page loads the assignors themselves only for a consumer with a group. */
const isCooperative = (each: AssignorName | Assignor): boolean =>
  typeof each === 'string' ? each === 'cooperative-sticky' : each.isCooperative;
