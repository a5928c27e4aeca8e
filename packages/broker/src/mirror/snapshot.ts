/**
 * The status of a broker's mirrors, as plain data. A mirror is a broker's copy of a topic from another cluster, and
 * that cluster is called the source.
 */
export interface MirrorSnapshot {
  /**
   * - `connecting`: the source has not answered yet.
   * - `following`: the source has answered, and the broker copies its records.
   * - `away`: the source is unreachable.
   * - `refused`: the stored copies were made from one cluster, but the source is now a different cluster.
   * - `full`: copying is paused, because the storage that holds the copies is nearly full.
   */
  readonly state: 'connecting' | 'following' | 'away' | 'refused' | 'full';
  /** The wall time at which the source became unreachable. */
  readonly awaySinceMs?: number;
  /** Why the source is `away` or `refused`. */
  readonly reason?: string;
  readonly topics: readonly MirroredTopic[];
  /** The latest reports that records disappeared from a mirror, oldest first. */
  readonly notices: readonly MirrorNotice[];
}

/** The status of one topic that a broker copies from another cluster, the source. */
export interface MirroredTopic {
  readonly topic: string;
  /** `missing`: the source cluster does not have the topic. If it was copied earlier, the copy can still be read. */
  readonly state: 'mirrored' | 'missing' | 'refused';
  /**
   * How many offsets the copy is behind the source. This is the difference between their high watermarks, summed over
   * the partitions, as of the source's last response.
   */
  readonly lag?: number;
  /** Why the topic cannot be mirrored. */
  readonly reason?: string;
}

/** Reports that records disappeared from a mirror. */
export type MirrorNotice =
  | { readonly kind: 'topicRecreated'; readonly topic: string }
  | {
      /**
       * `historyChanged`: an unclean election at the source removed records. `retentionOvertook`: the source deleted
       * records before they were copied.
       */
      readonly kind: 'historyChanged' | 'retentionOvertook';
      readonly topic: string;
      readonly partition: number;
      /** The log end offset of the mirror before the change. */
      readonly heldUpTo: number;
      /** The offset at which the mirror continues. */
      readonly goesOnAt: number;
    };
