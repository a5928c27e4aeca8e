/** Defines which topics of another cluster, called the source, a broker copies, and how much of each. */

export interface TopicSelection {
  /** Names of the topics. With `null` the mirror requests all topics and selects them with `isWanted`. */
  readonly topics: readonly string[] | null;
  /**
   * With `topics: null`, topics that are also requested by name. The list of all topics leaves out those that the client
   * may not see, so only a topic with a known name can get the state `refused` for that reason.
   */
  readonly names?: readonly string[] | undefined;
  /** Selects the topics that are mirrored, also among `topics`. The mirror does not change any other topic. */
  readonly isWanted: (topic: string) => boolean;
  /**
   * A mirror starts with records that are at most this old, and its `retention.ms` is this value. If undefined, it
   * starts with all records of the source. A function gives each topic its own window. The window has no effect unless
   * the topic's `cleanup.policy` contains `delete`.
   */
  readonly windowMs?: number | ((topic: string) => number | undefined) | undefined;
}

export const windowOf = ({ windowMs }: TopicSelection, topic: string): number | undefined =>
  typeof windowMs === 'function' ? windowMs(topic) : windowMs;
