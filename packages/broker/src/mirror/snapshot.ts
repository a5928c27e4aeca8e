/**
 * A mirror is a broker's copy of a topic from another cluster, and that cluster is called the source. The types in this
 * file describe the status of a broker's mirrors as plain data.
 */
export interface MirrorSnapshot {
  /**
   * `connecting`: the source has not answered yet. `away`: the source is unreachable. `refused`: the mirrors here
   * belong to another cluster than the current source. `full`: the host has no storage space for more records.
   */
  readonly state: 'connecting' | 'following' | 'away' | 'refused' | 'full';
  /** The wall time at which the source became unreachable. */
  readonly awaySinceMs?: number;
  /** Why the source is `away` or `refused`. */
  readonly reason?: string;
  readonly topics: readonly MirroredTopic[];
  /** The latest notices, oldest first. */
  readonly notices: readonly MirrorNotice[];
}

export interface MirroredTopic {
  readonly topic: string;
  /** `missing`: the source does not have the topic, or has it no longer. The copy can still be read. */
  readonly state: 'mirrored' | 'missing' | 'refused';
  /**
   * Number of offsets that are committed at the source and cannot be read here yet, as of the last response of the
   * source.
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
