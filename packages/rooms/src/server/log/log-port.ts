/**
 * How a server reaches one partition: with Kafka's requests (kafka-port.ts), or by calls to the leader in its own
 * process (direct-port.ts). Both store the same records. Each call is tried once, and rejects with a `BrokerError`.
 */
import { BrokerError } from '@odradek/client';
import type { Crc32c, LocalRead } from '@odradek/ports';
import { ErrorCode, SHARED_PRODUCER_ID, buildBatch, type RecordWithTexts } from '@odradek/protocol';

export interface Place {
  readonly topic: string;
  readonly partition: number;
}

export interface FetchedData extends Omit<LocalRead, 'errorCode' | 'records'> {
  /** Batches. The last may be cut off. */
  readonly records: Uint8Array | null;
}

/** The fields of a `BatchView` that tell where the log has come to. */
export interface BatchHeader {
  readonly baseOffset: number;
  readonly lastOffsetDelta: number;
  readonly producerId: number;
  readonly baseSequence: number;
  readonly recordCount: number;
  readonly maxTimestampMs: number;
}

export interface LogPort {
  /**
   * Resolves with the offset of the batch when it is committed. With `sequence`, it is appended only if it continues the
   * batches of all servers. The offset can then also be that of another server's batch, which the broker has taken this
   * one to be a duplicate of.
   */
  append(records: readonly RecordWithTexts[], sequence?: number): Promise<number>;
  /** Returns at least the committed batch at the offset, if there is one. Undefined if the offset is not in the log. */
  read(offset: number, maxBytes: number): Promise<FetchedData | undefined>;
  /** As `read`, but waits up to `waitMs` for a commit. One call at a time. */
  follow(offset: number, maxBytes: number, waitMs: number): Promise<FetchedData | undefined>;
  /** The start of the log, or its high watermark. */
  offsetAt(end: 'start' | 'end'): Promise<number>;
}

/** How long an append waits for its commit. */
export const APPEND_TIMEOUT_MS = 10_000;

export const batchOf = (
  records: readonly RecordWithTexts[],
  sequence: number | undefined,
  crc32c: Crc32c,
  scratch?: Uint8Array,
): Uint8Array =>
  buildBatch(
    sequence === undefined
      ? { records, crc32c, scratch }
      : {
          records,
          crc32c,
          scratch,
          producerId: SHARED_PRODUCER_ID,
          producerEpoch: 0,
          baseSequence: sequence,
        },
  );

export const errorAt = (
  { topic, partition }: Place,
  code: number,
  detail: string | null = null,
  batchBytes?: number,
): BrokerError => new BrokerError(code, { topic, partition, detail, batchBytes });

/** Whether the topic's `max.message.bytes` forbids the batch. */
export const isTooLarge = (error: unknown): error is BrokerError =>
  error instanceof BrokerError &&
  (error.code === ErrorCode.MESSAGE_TOO_LARGE || error.code === ErrorCode.RECORD_LIST_TOO_LARGE);
