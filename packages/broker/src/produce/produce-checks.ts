/** Validates the batches of a produce request before they are appended to the log, as Kafka does. */
import { ErrorCode } from '@odradek/protocol';
import type { FoundPartition } from '../handlers/partitions.ts';
import { producerErrorOf, isTransactional, type Refusals } from './transactional-producers.ts';

type Found = Extract<FoundPartition, { readonly ok: true }>;

/** The first version that accepts zstd batches. Clients that use this version can also read them (KIP-110). */
const ZSTD_VERSION_MIN = 7;
/** Clients support TRANSACTION_ABORTABLE since this version. */
const ABORTABLE_VERSION_MIN = 11;

/** `refusals` is undefined when the request has no transactional id. */
export const produceProblem = (
  found: Found,
  records: Uint8Array | null,
  apiVersion: number,
  refusals: Refusals | undefined,
): { readonly errorCode: ErrorCode; readonly message: string } | null => {
  if (records === null || records.byteLength === 0) {
    return {
      errorCode: ErrorCode.INVALID_RECORD,
      message: 'a produce request must contain a record batch for each partition',
    };
  }
  if (found.topic.isInternal) {
    return {
      errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION,
      message: `topic "${found.topic.name}" is internal: clients cannot write to it`,
    };
  }
  if (apiVersion < ZSTD_VERSION_MIN && isZstd(records)) {
    const message = `zstd compression needs Produce version ${ZSTD_VERSION_MIN} or later`;
    return { errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message };
  }
  if (!isTransactional(records)) return null;
  // Without a transactional id no coordinator would end the transaction, and the last stable offset would never
  // advance.
  if (refusals === undefined) {
    const message = 'the batch belongs to a transaction, but the request has no transactional id';
    return { errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, message };
  }
  const refusal = refusals.get(found.replica);
  return refusal === undefined
    ? null
    : {
        errorCode: producerErrorOf(
          refusal,
          apiVersion >= ABORTABLE_VERSION_MIN,
          ErrorCode.NOT_ENOUGH_REPLICAS,
        ),
        message:
          'the transaction coordinator did not confirm that the partition belongs to the transaction',
      };
};

/** The attributes of a batch are the int16 at byte 21. Bits 0 to 2 contain the codec. */
const isZstd = (records: Uint8Array): boolean => (records[22]! & 7) === 4;
