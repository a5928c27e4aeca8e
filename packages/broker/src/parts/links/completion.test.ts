/**
 * A link copies topics from another cluster, called the source. This file tests how a link detects that it has copied
 * all records.
 */
import type { Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { testClock } from '../../testing/test-broker.ts';
import { untilComplete, type CompletionOptions } from './completion.ts';

const TOPIC_ID = '00000000000000000000000000000001' as Uuid;

/**
 * Waits for a link with one topic, which has one partition. The copy has 10 offsets. `ends` returns the end offset of
 * the partition at the source, for one check after the other.
 */
const completion = (
  ends: () => number,
  own: object = { mirrorOf: { topicId: TOPIC_ID } },
  isVerified = true,
) => {
  const topic = { name: 'orders', topicId: TOPIC_ID, isInternal: false, partitions: [{}] };
  const log = { highWatermark: 10, lastStableOffset: 10 };
  return untilComplete({
    services: {
      clock: testClock(1_000),
      image: { topics: new Map([['orders', { name: 'orders', partitions: [{}], ...own }]]) },
      replicas: { get: () => ({ log }) },
    },
    source: {
      describe: async () => ({ clusterId: 'source', topics: [topic] }),
      endsOf: async () => [ends()],
    },
    topics: null,
    isWanted: () => true,
    isVerified: () => isVerified,
    onMissing: () => {},
    onIncomplete: () => {},
    isStopped: () => false,
  } as unknown as CompletionOptions);
};

describe('a link that ends', () => {
  it('waits until the source has had the same end twice', async () => {
    const ends = [12, 10, 9, 10, 10];
    await completion(() => ends.shift()!);
    expect(ends).toEqual([]);
  });

  it('does not take equal offsets for equal records', async () => {
    await expect(completion(() => 10, undefined, false)).rejects.toThrow('is not compared');
  });

  it('fails while a producer still writes to the source', async () => {
    let end = 0;
    await expect(completion(() => end++ % 10)).rejects.toThrow('stop its producers');
  });

  it('fails without progress, and says what is missing', async () => {
    await expect(completion(() => 12)).rejects.toThrow('orders-0 is 2 offsets behind');
    await expect(
      completion(() => {
        throw new Error('nobody there');
      }),
    ).rejects.toThrow('the source does not answer (nobody there)');
  });

  it('fails at once for a topic that cannot be copied', async () => {
    await expect(completion(() => 0, {})).rejects.toThrow('a topic with this name exists here');
  });
});
