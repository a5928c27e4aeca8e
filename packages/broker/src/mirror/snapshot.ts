/**
 * The status of a broker's mirrors, as plain data. A mirror is a broker's copy of a topic from another cluster, and
 * that cluster is called the source.
 */
export interface MirrorSnapshot {
  /**
   * - `connecting`: the source has not answered yet.
   * - `following`: the source has answered, and the broker copies its records.
   * - `away`: the source is unreachable, or the requests for records fail.
   * - `refused`: the source rejects the login (`reason` begins with "AuthenticationFailed"), or the stored copies were
   *   made from one cluster, but the source is now a different cluster (`reason` begins with "OtherCluster").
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
  /**
   * `missing`: the source cluster does not have the topic. `refused`: the topic cannot be copied, for example because
   * the user may not read it. In both cases, a copy that was made earlier can still be read.
   */
  readonly state: 'mirrored' | 'missing' | 'refused';
  /**
   * How many offsets the copy is behind the source. This is the difference between their high watermarks, summed over
   * the partitions, as of the source's last response. Undefined until the copy is verified against the source, so 0
   * means that it has what the source has.
   */
  readonly lag?: number;
  /** Why the topic cannot be mirrored, or why its copy makes no progress. */
  readonly reason?: string;
  /** Set if the refusal is not about this topic or the user's rights, but about a login or a request that has failed. */
  readonly isTemporary?: boolean;
}

/** Why a mirror is deleted and copied again. */
export type RestartCause = Exclude<MirrorNotice['kind'], 'topicRecreated' | 'retentionOvertook'>;

/** Reports that records disappeared from a mirror. */
export type MirrorNotice =
  | { readonly kind: 'topicRecreated'; readonly topic: string }
  | {
      /**
       * `historyChanged`: a restore or an unclean election at the source removed records. `retentionOvertook`: the
       * source deleted records before they were copied. `deletionsMissed`: the source removed tombstones before they
       * were copied. `olderRecordsMissed`: the source has older records that the mirror should have.
       * `tombstonesExpired`: the mirror is copied again to free the space of old tombstones.
       */
      readonly kind:
        | 'historyChanged'
        | 'retentionOvertook'
        | 'deletionsMissed'
        | 'olderRecordsMissed'
        | 'tombstonesExpired';
      readonly topic: string;
      readonly partition: number;
      /** The log end offset of the mirror before the change. */
      readonly heldUpTo: number;
      /** The offset at which the mirror continues. 0 if the whole topic is copied again. */
      readonly goesOnAt: number;
    };
