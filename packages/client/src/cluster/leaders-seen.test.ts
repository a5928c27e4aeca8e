import { describe, expect, it } from 'vitest';
import type { MetadataResponse } from '@odradek/protocol';
import { LeadersSeen } from './leaders-seen.ts';

type TopicMetadata = MetadataResponse['topics'][number];

const topic = (leaderId: number, leaderEpoch: number, topicId = 'a'): TopicMetadata =>
  ({
    name: 't',
    topicId,
    errorCode: 0,
    partitions: [{ partitionIndex: 0, leaderId, leaderEpoch, errorCode: 0 }],
  }) as unknown as TopicMetadata;
const leaderOf = ({ partitions }: TopicMetadata): number => partitions[0]!.leaderId;

describe('known leader epochs', () => {
  it('are not replaced by older ones', () => {
    const seen = new LeadersSeen(60_000);
    expect(leaderOf(seen.update(topic(2, 3), 0))).toBe(2);
    expect(leaderOf(seen.update(topic(1, 2), 1_000))).toBe(-1);
    expect(leaderOf(seen.update(topic(3, 3), 2_000))).toBe(3);
    expect(leaderOf(seen.update(topic(1, 6), 4_000))).toBe(1);
  });

  it('start again with a new topic of the same name', () => {
    const seen = new LeadersSeen(60_000);
    seen.update(topic(2, 3), 0);
    expect(leaderOf(seen.update(topic(1, 0, 'b'), 0))).toBe(1);
  });

  it('are forgotten when all brokers report older ones for long, as after a restored backup', () => {
    const seen = new LeadersSeen(60_000);
    seen.update(topic(2, 9), 0);
    expect(leaderOf(seen.update(topic(1, 4), 1_000))).toBe(-1);
    expect(leaderOf(seen.update(topic(1, 4), 60_000))).toBe(-1);
    expect(leaderOf(seen.update(topic(1, 4), 61_000))).toBe(1);
    expect(leaderOf(seen.update(topic(1, 4), 61_001))).toBe(1);
  });

  it('are forgotten even if the metadata of other topics is up to date', () => {
    const seen = new LeadersSeen(60_000);
    const other = { ...topic(1, 1, 'b'), name: 'other' };
    seen.update(topic(2, 9), 0);
    for (const nowMs of [1_000, 30_000, 60_000]) {
      expect(leaderOf(seen.update(topic(1, 4), nowMs))).toBe(-1);
      seen.update(other, nowMs);
    }
    expect(leaderOf(seen.update(topic(1, 4), 61_000))).toBe(1);
  });
});
