/**
 * Reads the batches of a partition exactly as they are stored, up to its high watermark. Tests use these batches to
 * compare a mirror (a copy of a topic) with the original topic.
 */
import { listOffsets } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { batchesIn, fetchRequest, fetchResponse } from '@odradek/protocol';

const EARLIEST = -2;
const fetchApi = { request: fetchRequest, response: fetchResponse, maxVersion: 12 };

/** Each batch in hexadecimal digits. */
export async function rawBatches(
  cluster: Cluster,
  topic: string,
  partition: number,
): Promise<readonly string[]> {
  await cluster.metadata({ topics: [topic] });
  const leader = cluster.leaderOf(topic, partition);
  if (leader === undefined) throw new Error(`${topic}-${partition} has no leader`);
  let next = (await listOffsets(cluster, topic, [partition], EARLIEST)).get(partition)!;
  const batches: string[] = [];
  for (;;) {
    const { responses } = await cluster.ask(leader, fetchApi, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 10_000_000,
      topics: [
        { topic, partitions: [{ partition, fetchOffset: next, partitionMaxBytes: 10_000_000 }] },
      ],
      forgottenTopicsData: [],
    });
    const { errorCode, highWatermark, records } = responses[0]!.partitions[0]!;
    if (errorCode !== 0) throw new Error(`${topic}-${partition}: code ${errorCode} at ${next}`);
    for (const batch of batchesIn(records ?? new Uint8Array())) {
      const { start, sizeBytes } = batch;
      batches.push(hexOf(batch.bytes.subarray(start, start + sizeBytes)));
      next = batch.nextOffset;
    }
    if (next >= highWatermark) return batches;
  }
}

const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
