/**
 * The state that the transaction coordinator keeps for each transactional id, with the same field names as in Kafka.
 * Each record in the transaction log contains the complete state after a change.
 */

/**
 * Empty -> Ongoing -> PrepareCommit -> CompleteCommit -> Ongoing ..., or with PrepareAbort and CompleteAbort. As soon
 * as a Prepare status is in the log, the outcome is decided. Only the markers must still be written to the partitions.
 */
export type TransactionStatus =
  | 'Empty'
  | 'Ongoing'
  | 'PrepareCommit'
  | 'PrepareAbort'
  | 'CompleteCommit'
  | 'CompleteAbort';

export interface TransactionPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface ProducerIdentity {
  readonly producerId: number;
  /** int16 */
  readonly producerEpoch: number;
}

/**
 * How the client ends transactions. 0: its epoch stays the same for its whole session. 2: the end of each transaction
 * raises the epoch, so that delayed records cannot become part of the next transaction (KIP-890).
 */
export type TransactionVersion = 0 | 2;

export interface TransactionMetadata extends ProducerIdentity {
  readonly status: TransactionStatus;
  readonly partitions: readonly TransactionPartition[];
  readonly timeoutMs: number;
  /** -1 if no transaction has started. */
  readonly startTimestampMs: number;
  readonly lastUpdateTimestampMs: number;
  readonly version: TransactionVersion;
  /**
   * The previous epoch of the same producer. A producer that repeats its request with this epoch did not receive the
   * response. -1 if another producer took over.
   */
  readonly lastProducerEpoch: number;
  /** The producer id whose epochs were exhausted; -1 if there is none. */
  readonly previousProducerId: number;
  /** The producer id after the end of this transaction; -1 if it stays the same. */
  readonly nextProducerId: number;
}

export const NONE = -1;
const PRODUCER_EPOCH_MAX = 0x7fff;

/** The last epoch is reserved for a coordinator that must fence the producer. */
export const isExhausted = (producerEpoch: number): boolean =>
  producerEpoch >= PRODUCER_EPOCH_MAX - 1;

/** The outcome is decided, but not all markers are written. */
export const isEnding = ({ status }: TransactionMetadata): boolean =>
  status === 'PrepareCommit' || status === 'PrepareAbort';

export const partitionKey = ({ topic, partition }: TransactionPartition): string =>
  `${topic}\n${partition}`;
