/** What Produce and InitProducerId need from the part `transactions`. */
import type { ProducerIdentity } from '@odradek/coordinator';
import { ErrorCode, type Body, type produceRequest } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';

type Request = Body<typeof produceRequest>;

export interface TransactionalProducers {
  /** Gives a producer the id of its transactional id, and fences its earlier instances. */
  init(
    transactionalId: string,
    timeoutMs: number,
    known: ProducerIdentity | undefined,
  ): Promise<ProducerIdentity & { readonly errorCode: ErrorCode }>;
  /** Calls `append` when the coordinator has confirmed the partitions of the request. */
  admit<Answer>(
    request: Request,
    apiVersion: number,
    append: (request: Request, refusals: Refusals) => Answer | Promise<Answer>,
  ): Answer | Promise<Answer>;
}

/** Error codes of the partitions that the coordinator did not confirm. */
export type Refusals = ReadonlyMap<PartitionReplica, ErrorCode>;

/** The part that a request waits for. */
export const partOfProducer = ({
  transactionalId,
}: {
  readonly transactionalId: string | null;
}): string | undefined => (transactionalId === null ? undefined : 'transactions');

/** Since this version requests identify topics by id (KIP-516). */
export const TOPIC_ID_VERSION = 13;

/** The attributes of a batch are the int16 at byte 21. Bit 4 marks transactional batches. */
export const isTransactional = (records: Uint8Array): boolean => (records[22]! & 16) !== 0;

/**
 * The error code for a producer whose batch was not admitted. It replaces codes that the producer does not support. All
 * clients repeat a request that fails with `retriableError`, as with Apache Kafka.
 */
export const producerErrorOf = (
  errorCode: ErrorCode,
  supportsAbortable: boolean,
  retriableError: ErrorCode,
): ErrorCode => {
  switch (errorCode) {
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH;
    case ErrorCode.TRANSACTION_ABORTABLE:
      return supportsAbortable ? errorCode : ErrorCode.INVALID_TXN_STATE;
    case ErrorCode.CONCURRENT_TRANSACTIONS:
    case ErrorCode.NETWORK_EXCEPTION:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.NOT_COORDINATOR:
    // The coordinator refused another partition of the same request.
    case ErrorCode.OPERATION_NOT_ATTEMPTED:
      return retriableError;
    default:
      return errorCode;
  }
};
