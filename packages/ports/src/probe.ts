/**
 * A probe observes the internal events of a broker. The simulator uses probes to check a cluster's invariants, for
 * example that no acknowledged record is lost. A probe cannot be enabled through configuration, so brokers in
 * production have none.
 */

/** A partition and the node that reports about it. The metadata log is a partition, too. */
export interface ReplicaFacts {
  readonly nodeId: number;
  readonly topic: string;
  readonly partition: number;
}

/** Facts that a leader or follower reports in an epoch. */
export interface RoleFacts extends ReplicaFacts {
  readonly leaderEpoch: number;
}

/** Each method is called at the moment of the change, before another node can notice the change. */
export interface BrokerObserver {
  /** A log was opened. The offsets are the result of its recovery. */
  logOpened?(
    facts: ReplicaFacts & { readonly logStartOffset: number; readonly logEndOffset: number },
  ): void;
  /** A batch was appended in memory. `batch` has its final base offset and epoch, and is valid only during the call. */
  logAppended?(
    facts: ReplicaFacts & {
      readonly baseOffset: number;
      readonly nextOffset: number;
      readonly batch: Uint8Array;
    },
  ): void;
  /** All records below `flushedOffset` are as durable as the log's flush policy promises. */
  logFlushed?(facts: ReplicaFacts & { readonly flushedOffset: number }): void;
  /** All records from `toOffset` on were deleted permanently. `highWatermark` is the value before the truncation. */
  logTruncated?(
    facts: ReplicaFacts & { readonly toOffset: number; readonly highWatermark: number },
  ): void;
  /** All records were deleted, and the log starts again at `atOffset`. */
  logReset?(facts: ReplicaFacts & { readonly atOffset: number }): void;
  /** This node has become the leader, according to the metadata or to an election of the metadata quorum. */
  leaderBecame?(facts: RoleFacts & { readonly logEndOffset: number }): void;
  highWatermarkMoved?(
    facts: RoleFacts & { readonly highWatermark: number; readonly isLeader: boolean },
  ): void;
  /** This node answers a client's fetch. The response contains only records below `belowOffset`. */
  clientReads?(facts: ReplicaFacts & { readonly belowOffset: number }): void;
  /**
   * The leader asks the controller to add this follower to the ISR. `endOffset` is the end of the follower's log as the
   * leader knows it.
   */
  joinProposed?(
    facts: RoleFacts & {
      readonly followerId: number;
      /** The broker epoch in the follower's fetch; -1 if the fetch contained none. */
      readonly brokerEpoch: number;
      readonly endOffset: number;
    },
  ): void;
  /**
   * A produce request with acks=all was answered without an error. `nextOffset` is the offset after its last record.
   */
  acknowledged?(
    facts: RoleFacts & {
      readonly nextOffset: number;
      readonly isr: readonly number[];
      readonly minInsyncReplicas: number;
    },
  ): void;
  /** This node's metadata contains a new committed state of the partition. */
  isrChanged?(
    facts: RoleFacts & {
      readonly partitionEpoch: number;
      /** -1 if the partition has no leader. */
      readonly leader: number;
      /** The first replica is the preferred leader. */
      readonly replicas: readonly number[];
      readonly isr: readonly number[];
      /** The broker epochs of the ISR members in this metadata. */
      readonly isrBrokerEpochs: readonly number[];
      readonly elr: readonly number[];
      /** The leader was elected although it may lack committed records (unclean election). */
      readonly isUnclean: boolean;
    },
  ): void;
  /** This node has applied all metadata records below `offset`. */
  metadataApplied?(facts: { readonly nodeId: number; readonly offset: number }): void;
  topicDeleted?(facts: { readonly nodeId: number; readonly topic: string }): void;
  /** A vote is on the disk. */
  voteGranted?(facts: {
    readonly nodeId: number;
    readonly directoryId: string;
    readonly epoch: number;
    readonly candidateId: number;
  }): void;
  /**
   * A linearizable read of the metadata has started at the leader. `readIndex` is the leader's high watermark. The
   * returned function is called when the read is answered with this offset, but not if the member finds that it no
   * longer leads.
   */
  readIndexTaken?(facts: RoleFacts & { readonly readIndex: number }): (() => void) | undefined;
  /** A member of the metadata quorum has started with this epoch and vote from its disk. */
  voteRecovered?(facts: {
    readonly nodeId: number;
    readonly directoryId: string;
    readonly epoch: number;
    /** -1 if the member has not voted in this epoch. */
    readonly candidateId: number;
  }): void;
}

export interface Probe {
  readonly observer?: BrokerObserver;
}

/** The events of one log. `observerOfLog` adds the node and the partition. */
export interface LogObserver {
  opened(logStartOffset: number, logEndOffset: number): void;
  appended(baseOffset: number, nextOffset: number, batch: Uint8Array): void;
  flushed(flushedOffset: number): void;
  truncated(toOffset: number, highWatermark: number): void;
  reset(atOffset: number): void;
}

export const observerOfLog = (observer: BrokerObserver, of: ReplicaFacts): LogObserver => {
  const { nodeId, topic, partition } = of;
  return {
    opened: (logStartOffset, logEndOffset) =>
      observer.logOpened?.({ nodeId, topic, partition, logStartOffset, logEndOffset }),
    appended: (baseOffset, nextOffset, batch) =>
      observer.logAppended?.({ nodeId, topic, partition, baseOffset, nextOffset, batch }),
    flushed: (flushedOffset) => observer.logFlushed?.({ nodeId, topic, partition, flushedOffset }),
    truncated: (toOffset, highWatermark) =>
      observer.logTruncated?.({ nodeId, topic, partition, toOffset, highWatermark }),
    reset: (atOffset) => observer.logReset?.({ nodeId, topic, partition, atOffset }),
  };
};
