/**
 * The settings of a consumer group. Settings whose names begin with `consumer.` can differ between groups. Settings
 * whose names begin with `group.consumer.` are the same for all groups.
 */
export interface ConsumerGroupConfig {
  /** consumer.session.timeout.ms */
  readonly sessionTimeoutMs: number;
  /** consumer.heartbeat.interval.ms */
  readonly heartbeatIntervalMs: number;
  /** consumer.assignment.interval.ms */
  readonly assignmentIntervalMs: number;
  /** group.consumer.max.size */
  readonly membersMax: number;
  /** group.consumer.assignors */
  readonly assignors: readonly string[];
}
