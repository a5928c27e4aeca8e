/** The topic settings that the controller needs when it elects the leader of a partition. */
export interface TopicPolicy {
  /** `min.insync.replicas` */
  minInsyncReplicas(topic: string): number;
  /** `unclean.leader.election.enable` */
  isUncleanElectionEnabled(topic: string): boolean;
}

/** Kafka's defaults. */
export const DEFAULT_TOPIC_POLICY: TopicPolicy = {
  minInsyncReplicas: () => 1,
  isUncleanElectionEnabled: () => false,
};
