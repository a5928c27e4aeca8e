/**
 * Loads a coordinator's state by replaying one partition of its internal topic, such as __consumer_offsets, from the
 * beginning.
 */
import { batchesIn, MalformedFrame, parseEndTxnMarker, recordsIn } from '@odradek/protocol';
import type { BatchView, EndTxnMarker } from '@odradek/protocol';
import type { Compression, Logger } from '@odradek/ports';
import type { UnknownRecord } from './record-bytes.ts';

/** Maximum size of one batch after decompression. It is enough for the offsets of thousands of partitions. */
const DECOMPRESSED_BATCH_BYTES_MAX = 64 * 1024 * 1024;

export interface RecordReader<Written extends { readonly type: string }> {
  /** Returns a promise if the record with this key cannot be decoded yet. Reading waits for it. */
  prepare?(key: Uint8Array): Promise<void> | undefined;
  /** Throws MalformedFrame. */
  decode(key: Uint8Array, value: Uint8Array | null): Written | UnknownRecord;
  /** A record of a transactional batch may take effect only after its transaction is committed. */
  replay(record: Written, batch: BatchView): void;
  /** The transaction of the producer has ended in this partition. */
  endTransaction?(producerId: number, marker: EndTxnMarker): void;
}

export interface LoadOptions<
  Written extends { readonly type: string },
> extends RecordReader<Written> {
  readonly compression: Compression;
  readonly logger: Logger;
  /** Called for each element of `batches`, after each wait, and at the end. If it returns false, reading stops. */
  isWanted(): boolean;
}

/**
 * Returns true if the log was read to its end. Records of unknown types, which a newer version of Kafka may have
 * written, are skipped and counted.
 */
export async function replayLog<Written extends { readonly type: string }>(
  batches: AsyncIterable<Uint8Array>,
  options: LoadOptions<Written>,
): Promise<boolean> {
  const skipped = new Map<string, number>();
  for await (const bytes of batches) {
    if (!options.isWanted()) return false;
    for (const batch of batchesIn(bytes))
      for (const prepared of replayBatch(batch, options, skipped)) {
        await prepared;
        if (!options.isWanted()) return false;
      }
  }
  for (const [reason, records] of skipped)
    options.logger.warn('skipped records', { reason, records });
  return options.isWanted();
}

/** Yields where it has to wait, so that a batch without a wait costs no promise. */
function* replayBatch<Written extends { readonly type: string }>(
  batch: BatchView,
  { compression, logger, prepare, decode, replay, endTransaction }: LoadOptions<Written>,
  skipped: Map<string, number>,
): Generator<Promise<void>, void, undefined> {
  const pass = (reason: string): void => void skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
  const decompress = (
    codec: Parameters<Compression['decompress']>[0],
    bytes: Uint8Array,
    limitBytes: number,
  ): Uint8Array => compression.decompress(codec, bytes, limitBytes);
  for (const { key, value, offset } of recordsIn(batch, decompress, DECOMPRESSED_BATCH_BYTES_MAX)) {
    if (batch.isControl) {
      const marker = parseEndTxnMarker({ key, value });
      if (marker !== undefined) endTransaction?.(batch.producerId, marker);
      continue;
    }
    if (key === null) {
      pass('no key');
      continue;
    }
    const prepared = prepare?.(key);
    if (prepared !== undefined) yield prepared;
    try {
      const record = decode(key, value);
      if (isUnknown(record)) pass(record.reason);
      else replay(record, batch);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      logger.error('skipped a record that cannot be decoded', { offset, error });
    }
  }
}

const isUnknown = (record: { readonly type: string }): record is UnknownRecord =>
  record.type === 'unknown';
