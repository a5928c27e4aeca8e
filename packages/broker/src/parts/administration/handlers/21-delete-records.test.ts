/**
 * Tests that the broker delays its response to DeleteRecords until the followers have deleted the records. If the
 * request times out first, the broker stops waiting and responds.
 */
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, type Body, type deleteRecordsResponse } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { WORDS, imageOf } from '../../../testing/image-of.ts';
import { openReplica } from '../../../testing/open-replica.ts';
import { settle } from '../../../testing/turns.ts';
import { deleteRecords } from './21-delete-records.ts';

/**
 * Sends DeleteRecords to the leader of a partition, which deletes its records at once. The test decides when the
 * follower has deleted them, by changing the follower's log start offset.
 */
const deleting = async (timeoutMs: number) => {
  const clock = new ManualClock();
  const { replica, append } = await openReplica(WORDS, clock);
  await append('a');
  const follower = { logStartOffset: 0 };
  Object.defineProperty(replica, 'lowWatermark', { get: () => follower.logStartOffset });
  const broker = {
    clock,
    image: imageOf([{}]),
    replicas: { get: () => replica, checkpointLogStarts: async () => {} },
  };
  const listeners = new Set<() => void>();
  const context = {
    onClosed: (listener: () => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const request = {
    topics: [{ name: WORDS, partitions: [{ partitionIndex: 0, offset: 1 }] }],
    timeoutMs,
  };
  let errorCode: number | undefined;
  const answer = deleteRecords.handle(broker as never, request as never, context as never);
  void (answer as Promise<Body<typeof deleteRecordsResponse>>).then(({ topics }) => {
    errorCode = topics[0]!.partitions[0]!.errorCode;
  });
  await settle();
  return {
    follower,
    listeners,
    errorAfter: async (afterMs = 0): Promise<number | undefined> => {
      clock.advance(afterMs);
      await settle();
      return errorCode;
    },
  };
};

it('DeleteRecords returns when the followers have deleted the records, or after its timeout', async () => {
  const { follower, errorAfter, listeners } = await deleting(1_000);
  expect(await errorAfter(500)).toBeUndefined();
  follower.logStartOffset = 1;
  expect(await errorAfter(100)).toBe(ErrorCode.NONE);
  expect(listeners.size).toBe(0);
  expect(await (await deleting(1_000)).errorAfter(1_100)).toBe(ErrorCode.REQUEST_TIMED_OUT);
  expect(await (await deleting(0)).errorAfter()).toBe(ErrorCode.REQUEST_TIMED_OUT);
});

it('DeleteRecords blocks neither the shutdown of the broker nor other requests', async () => {
  const { errorAfter, listeners } = await deleting(3_600_000);
  for (const end of listeners) end();
  expect(await errorAfter(100)).toBe(ErrorCode.REQUEST_TIMED_OUT);
  expect(deleteRecords.isLongPoll).toBe(true);
});
