/**
 * Tests when the producer may send the next batch from a partition's queue. A broker detects duplicates only among a
 * producer's last five batches for a partition, so a new batch sometimes has to wait until an older one is
 * acknowledged.
 */
import { describe, expect, it } from 'vitest';
import { NEVER, PartitionQueue } from './partition-queue.ts';
import type { Batch } from './partition-queue.ts';

const IDENTITY = { producerId: 1, producerEpoch: 0 };
const sink = { delivered() {}, failed() {} };

/** Each record is a batch. */
function queueOf(count: number): PartitionQueue {
  const queue = new PartitionQueue('t', 0, {
    batchBytes: 1,
    lingerMs: 0,
    deliveryTimeoutMs: 60_000,
    inFlightMax: 5,
  });
  for (let n = 0; n < count; n++) queue.append({ timestampMs: 0 }, 1, sink, 0);
  return queue;
}

const acknowledged = (queue: PartitionQueue, batch: Batch): void => {
  queue.returned(batch);
  queue.acknowledged(batch);
};

describe('a partition’s queue', () => {
  it('sends no new batch while the broker could forget the numbers of an unacknowledged one', () => {
    const queue = queueOf(12);
    const take = (): Batch => queue.take(IDENTITY, true)!;
    acknowledged(queue, take());
    const [first, ...others] = Array.from({ length: 5 }, take);
    // The response for the first batch is lost. The four batches after it are in the log.
    queue.returned(first!);
    for (const batch of others) acknowledged(queue, batch);
    expect(take()).toBe(first);
    expect(queue.readyAtMs(0, true)).toBe(NEVER);
    // The same happens again.
    queue.returned(first!);
    first!.notBeforeMs = 7;
    expect(queue.readyAtMs(0, true)).toBe(7);
    expect(take()).toBe(first);
    acknowledged(queue, first!);
    expect(queue.readyAtMs(0, true)).toBe(0);
    expect(take().baseSequence).toBe(6);
  });

  it('sends at most five batches from the oldest unacknowledged one on', () => {
    const queue = queueOf(12);
    const take = (): Batch => queue.take(IDENTITY, true)!;
    acknowledged(queue, take());
    const [first, second] = Array.from({ length: 5 }, take);
    acknowledged(queue, second!);
    expect(queue.readyAtMs(0, true)).toBe(NEVER);
    acknowledged(queue, first!);
    expect(queue.readyAtMs(0, true)).toBe(0);
  });
});
