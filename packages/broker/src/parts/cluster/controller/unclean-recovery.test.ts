/**
 * Tests which replica becomes the leader when every in-sync replica of a partition may have lost the end of its log.
 */
import { nodeId } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import {
  applyOps,
  imageOf,
  policyOf,
  WORDS,
  WORDS_ID,
  type Partition,
} from '../../../testing/image-of.ts';
import { decideUncleanRecovery, replicaLogKey, type ReplicaLogInfo } from './unclean-recovery.ts';

type Report = Partial<Omit<ReplicaLogInfo, 'nodeId'>> & { readonly id: number };

/**
 * A partition without a leader. Replicas 2 and 3 were the last ones in sync, and replica 3 was the last leader. Both
 * may have lost the end of their log.
 */
const LEADERLESS: Partition = {
  isr: [],
  leader: -1,
  lastKnownElr: [2, 3],
  lastKnownLeader: 3,
};

/** The leader that results from these reports. */
const leaderBy = (
  reports: readonly Report[],
  {
    known = LEADERLESS,
    fenced = [],
    leaving = [],
  }: {
    known?: Partition;
    fenced?: readonly number[];
    /** Brokers in controlled shutdown. */
    leaving?: readonly number[];
  } = {},
): number | undefined => {
  const image = imageOf(
    [known],
    [1, 2, 3].map((id) => ({
      id,
      fenced: fenced.includes(id),
      ...(leaving.includes(id) && { inControlledShutdown: true }),
    })),
  );
  const infos = reports.map(({ id, ...over }): ReplicaLogInfo => ({
    nodeId: nodeId(id),
    brokerEpoch: id * 100,
    lastEpoch: 5,
    logEndOffset: 100,
    isDamaged: false,
    isFlushed: false,
    isWhole: false,
    ...over,
  }));
  const ops = decideUncleanRecovery(
    new Map([[replicaLogKey(WORDS_ID, 0), infos]]),
    image,
    policyOf(),
  );
  applyOps(image, ops);
  const next = image.partition(WORDS, 0)!;
  if (next.leader < 0) return undefined;
  expect(next).toMatchObject({ isr: [next.leader], leaderEpoch: 6, isRecovering: true });
  expect(next).not.toHaveProperty('lastKnownElr');
  return next.leader;
};

describe('a partition whose replicas have all lost the end of their log', () => {
  it('is led at once by the longest complete log among the last in-sync replicas', () => {
    expect(leaderBy([{ id: 2, isWhole: true }])).toBe(2);
    expect(
      leaderBy([
        { id: 3, isWhole: true },
        { id: 2, isWhole: true, logEndOffset: 101 },
      ]),
    ).toBe(2);
    // This replica was out of sync before, and may lack committed records.
    expect(leaderBy([{ id: 1, isWhole: true }])).toBeUndefined();
  });

  it('waits for all reports if no log is complete, and is led by the longest log, by epoch first', () => {
    expect(leaderBy([{ id: 2 }, { id: 3 }])).toBeUndefined();
    expect(leaderBy([{ id: 1, logEndOffset: 90 }, { id: 2 }, { id: 3, logEndOffset: 80 }])).toBe(2);
    expect(
      leaderBy([
        { id: 1, lastEpoch: 4, logEndOffset: 900 },
        { id: 2 },
        { id: 3, logEndOffset: 80 },
      ]),
    ).toBe(2);
  });

  it('is not led by a damaged log, and has no leader if only that log may have some records', () => {
    const damaged = { id: 3, isDamaged: true };
    expect(leaderBy([{ id: 1 }, { id: 2 }, damaged])).toBe(1);
    expect(leaderBy([{ id: 1 }, { id: 2 }, { ...damaged, logEndOffset: 101 }])).toBeUndefined();
    expect(leaderBy([{ id: 1 }, { id: 2 }, { ...damaged, logEndOffset: -1 }])).toBeUndefined();
    // But one of the last in-sync replicas with a complete log has everything that could be committed.
    expect(
      leaderBy([
        { id: 2, isWhole: true },
        { ...damaged, logEndOffset: -1 },
      ]),
    ).toBe(2);
    // A replica that flushed what it acknowledged has only lost a torn write.
    const further = { ...damaged, logEndOffset: 101 };
    expect(leaderBy([{ id: 1 }, { id: 2, isFlushed: true }, further])).toBe(1);
    expect(leaderBy([{ id: 1, isFlushed: true }, { id: 2 }, further])).toBeUndefined();
    expect(leaderBy([{ id: 2, isFlushed: true }, further])).toBeUndefined();
    // A damaged replica that was out of sync had no record that matters.
    expect(leaderBy([{ id: 1, isDamaged: true, logEndOffset: -1 }, { id: 2 }, { id: 3 }])).toBe(2);
  });

  it('waits for a broker that shuts down if its log is longer than all others', () => {
    const leaving = { id: 3, logEndOffset: 101 };
    expect(leaderBy([{ id: 1 }, { id: 2 }, leaving], { leaving: [3] })).toBeUndefined();
    expect(leaderBy([{ id: 1 }, { id: 2 }, { id: 3 }], { leaving: [3] })).toBe(1);
  });

  it('ignores reports of an older broker epoch, and does not elect a broker that is down', () => {
    expect(leaderBy([{ id: 2, isWhole: true, brokerEpoch: 199 }])).toBeUndefined();
    expect(leaderBy([{ id: 2, isWhole: true }], { fenced: [2] })).toBeUndefined();
  });

  it('has no unclean recovery while a replica is eligible, or if the last leader came back without records', () => {
    const all = [{ id: 1 }, { id: 2, isWhole: true }, { id: 3 }];
    expect(leaderBy(all, { known: { ...LEADERLESS, elr: [1] } })).toBeUndefined();
    expect(leaderBy(all, { known: { isr: [], leader: -1 } })).toBeUndefined();
  });
});
