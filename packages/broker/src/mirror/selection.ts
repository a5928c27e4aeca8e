/** Defines which topics of another cluster, called the source, a broker copies, and how much of each. */

export interface TopicSelection {
  /** Names of the topics. With `null` the mirror requests all topics and selects them with `isWanted`. */
  readonly topics: readonly string[] | null;
  /** Selects the topics that are mirrored, also among `topics`. The mirror does not change any other topic. */
  readonly isWanted: (topic: string) => boolean;
  /**
   * A mirror starts with records that are at most this old, and its `retention.ms` is at most this value. If
   * undefined, it starts with all records of the source. A function gives each topic its own window.
   */
  readonly windowMs?: number | ((topic: string) => number | undefined) | undefined;
}

export const windowOf = ({ windowMs }: TopicSelection, topic: string): number | undefined =>
  typeof windowMs === 'function' ? windowMs(topic) : windowMs;
