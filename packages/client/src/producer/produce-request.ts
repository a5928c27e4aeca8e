/** Encodes the producer's record batches, and builds Produce requests from them. */
import { buildBatch } from '@odradek/protocol/core';
import type { CompressionName, Input, produceRequest } from '@odradek/protocol';
import { addTo } from '../support/add-to.ts';
import { SchemaMismatch, asError } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { Batch, PartitionQueue } from './partition-queue.ts';

/** The batches of a request, each with its queue. */
export type Taken = readonly (readonly [PartitionQueue, Batch])[];

/**
 * Encodes a batch, including its producer id and sequence numbers. The caller keeps the result, so each batch is
 * encoded only once. Throws `SchemaMismatch` for records that cannot be encoded.
 */
export function bytesOf(
  { topic, partition }: PartitionQueue,
  { records, identity, baseSequence }: Batch,
  { compression, crc32c }: ClientHost,
  codec: CompressionName | undefined,
): Uint8Array {
  try {
    return buildBatch({
      records,
      ...(identity !== undefined && { ...identity, baseSequence }),
      ...(codec && {
        compress: { codec, compress: (name, bytes) => compression.compress(name, bytes) },
      }),
      crc32c,
    });
  } catch (cause) {
    throw new SchemaMismatch(
      `${topic}-${partition}: the records cannot be encoded: ${asError(cause).message}`,
      { cause },
    );
  }
}

export function produceBody(
  taken: Taken,
  acks: 'all' | 1 | 0,
  timeoutMs: number,
): Input<typeof produceRequest> {
  const byTopic = new Map<string, { index: number; records: Uint8Array }[]>();
  for (const [{ topic, partition }, batch] of taken)
    addTo(byTopic, topic, { index: partition, records: batch.bytes! });
  return {
    acks: acks === 'all' ? -1 : acks,
    timeoutMs,
    topicData: [...byTopic].map(([name, partitionData]) => ({ name, partitionData })),
  };
}
