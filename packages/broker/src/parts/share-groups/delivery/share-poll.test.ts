import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, type Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import type { ServedPartition, TakenRecords } from './served-partition.ts';
import { SharePoll } from './share-poll.ts';

const taken = (firstOffset: number): TakenRecords => ({
  errorCode: ErrorCode.NONE,
  acquired: [{ firstOffset, lastOffset: firstOffset, deliveryCount: 1, startRule: 0 }],
  records: [],
  count: 1,
  sizeBytes: 10,
});

const partitionWith = (take: () => TakenRecords | Promise<TakenRecords>): ServedPartition =>
  ({ take, wait() {}, stopWaiting() {}, hasEnded: false }) as unknown as ServedPartition;

it('a poll returns all acquired records, even if a partition gets more while another one is read', async () => {
  let nextOffset = 0;
  const inMemory = partitionWith(() => taken(nextOffset++));
  const onDisk = partitionWith(async () => {
    await undefined;
    poll.wake(inMemory);
    return taken(7);
  });
  const partitions = [inMemory, onDisk];
  const topicId = '1'.repeat(32) as Uuid;
  const poll = new SharePoll(
    {
      partitions: partitions.map((_, partition) => ({ topicId, partition })),
      memberId: 'ann',
      maxRecords: 10,
      maxBytes: 1000,
      minBytes: 1,
      maxWaitMs: 500,
      isExact: false,
      batchSize: 10,
      isolation: 'readUncommitted',
    },
    {
      clock: new ManualClock(),
      open: ({ partition }) => partitions[partition]!,
      reserveResponse: (bytes) => bytes,
      releaseResponse() {},
    },
  );
  const offsets = (await poll.run()).map((it) =>
    it.taken?.acquired.map((some) => some.firstOffset),
  );
  expect([offsets, nextOffset]).toEqual([[[0], [7]], 1]);
});
