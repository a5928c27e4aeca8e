import { nodeId, type NodeId } from '@odradek/protocol';
import { elrOf, offlineOf, type PartitionAssignment } from '@odradek/replication';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { partitionOf, type Partition } from '../testing/image-of.ts';
import { changePartition, type PartitionUpdate } from './partition-change.ts';

const change = (
  known: Partition,
  update: {
    [Key in keyof PartitionUpdate]: Key extends 'isr' | 'replicas' | 'adding' | 'removing'
      ? readonly number[]
      : PartitionUpdate[Key];
  },
  {
    up = [1, 2, 3],
    min = 2,
    hidden = [],
  }: { up?: readonly number[]; min?: number; hidden?: readonly number[] } = {},
) =>
  changePartition(partitionOf(known), update as PartitionUpdate, {
    canLead: (it) => up.includes(it),
    isHidden: (it) => hidden.includes(it),
    minInsyncReplicas: min,
  });

describe('an election', () => {
  it('keeps a leader that can lead, and changes nothing', () => {
    expect(change({ leader: 2 }, {})).toBeNull();
  });

  it('takes the first replica of the list that is in sync and up', () => {
    expect(change({ isr: [3, 2] }, { isr: [3, 2] }, { up: [2, 3] })).toMatchObject({
      leader: 2,
      leaderEpoch: 6,
      partitionEpoch: 11,
    });
  });

  it('of the preferred leader moves the leadership back', () => {
    expect(change({ leader: 2 }, { election: 'preferred' })).toMatchObject({
      leader: 1,
      isr: [1, 2, 3],
    });
    expect(change({ leader: 2, isr: [2, 3] }, { election: 'preferred' })).toBeNull();
  });

  it('takes no out-of-sync replica, unless an unclean election is allowed', () => {
    const gone = change({ isr: [1], leader: 1 }, { isr: [] }, { up: [2, 3], min: 1 });
    expect(gone).toMatchObject({ leader: -1, isr: [], elr: [1], lastKnownLeader: 1 });
    expect(
      change({ isr: [1] }, { isr: [], election: 'unclean' }, { up: [3], min: 1 }),
    ).toMatchObject({ leader: 3, isr: [3], isRecovering: true, leaderEpoch: 6 });
  });
});

describe('a replica without listeners', () => {
  const tab = { hidden: [1] };

  it('does not lead while another in-sync replica can', () => {
    expect(change({ leader: 3 }, { isr: [1, 2] }, { up: [1, 2], ...tab })).toMatchObject({
      leader: 2,
    });
    expect(change({ leader: 2 }, { election: 'preferred' }, tab)).toBeNull();
    expect(change({ leader: 3 }, { election: 'preferred' }, tab)).toMatchObject({ leader: 2 });
  });

  it('leads while no other replica is in sync', () => {
    const last = change({ leader: 2, isr: [1, 2] }, { isr: [1] }, { min: 1, ...tab })!;
    expect(last).toMatchObject({ leader: 1, isr: [1], leaderEpoch: 6 });
    expect(change(last, {}, tab)).toBeNull();
    expect(change(last, { isr: [1, 3] }, tab)).toMatchObject({ leader: 3, isr: [1, 3] });
  });
});

describe('replicas that leave an ISR that is too small', () => {
  it('are eligible, and lead when the ISR is empty', () => {
    const one = change({ isr: [1, 2] }, { isr: [2] }, { up: [2] })!;
    expect(one).toMatchObject({ isr: [2], elr: [1], leader: 2 });
    const none = changePartition(one, { isr: [] }, { canLead: () => false, minInsyncReplicas: 2 })!;
    expect(none).toMatchObject({ isr: [], elr: [1, 2], leader: -1, lastKnownLeader: 2 });
    const back = changePartition(none, {}, { canLead: (it) => it === 1, minInsyncReplicas: 2 })!;
    expect(back).toMatchObject({ isr: [1], elr: [2], leader: 1 });
    expect(back).not.toHaveProperty('lastKnownLeader');
    expect(back).not.toHaveProperty('isRecovering');
  });

  it('are no longer eligible when enough replicas are in sync, or when they have lost the end of their log', () => {
    expect(change({ isr: [1], elr: [2] }, { isr: [1, 3] })).not.toHaveProperty('elr');
    expect(change({ isr: [1], elr: [2, 3] }, { uncleanReplica: nodeId(2) })).toMatchObject({
      isr: [1],
      elr: [3],
      leader: 1,
    });
  });

  it('wait for an unclean recovery if all of them have lost the end of their log', () => {
    const leaderless = change(
      { isr: [3], leader: 3 },
      { isr: [], uncleanReplica: nodeId(3) },
      { up: [] },
    )!;
    expect(leaderless).toMatchObject({
      leader: -1,
      isr: [],
      lastKnownLeader: 3,
      lastKnownElr: [3],
    });
    const context = { minInsyncReplicas: 2 };
    expect(changePartition(leaderless, {}, { ...context, canLead: () => true })).toBeNull();
    const longestLog = { longestLogReplica: nodeId(3) };
    expect(
      changePartition(leaderless, longestLog, { ...context, canLead: (it) => it !== 3 }),
    ).toBeNull();
    expect(
      changePartition(leaderless, longestLog, { ...context, canLead: () => true }),
    ).toMatchObject({
      leader: 3,
      isr: [3],
      isRecovering: true,
    });
  });

  it('do not wait for a last leader that came back without records', () => {
    const leaderless = change(
      { isr: [3], leader: 3 },
      { isr: [], uncleanReplica: nodeId(3), emptyReplica: nodeId(3) },
      { up: [] },
    )!;
    expect(leaderless).not.toHaveProperty('lastKnownLeader');
  });
});

describe('a reassignment', () => {
  it('is complete when the new replicas are in sync: the old ones leave, and a new epoch begins', () => {
    const moving = {
      replicas: [4, 2, 3, 1],
      isr: [1, 2, 3],
      leader: 1,
      addingReplicas: [4],
      removingReplicas: [1],
    };
    const up = { up: [1, 2, 3, 4] };
    expect(change(moving, { isr: [2, 3] }, up)).toMatchObject({ addingReplicas: [4], leader: 2 });
    const done = change(moving, { isr: [1, 2, 3, 4] }, up)!;
    expect(done).toMatchObject({ replicas: [4, 2, 3], isr: [2, 3, 4], leader: 4, leaderEpoch: 6 });
    expect(done).not.toHaveProperty('addingReplicas');
    expect(done).not.toHaveProperty('removingReplicas');
  });
  it('does not wait for a remaining replica that is down, unless fewer replicas than before would have the records', () => {
    const up = { up: [1, 3, 4] };
    const moving = { replicas: [1, 2, 4, 3], isr: [1, 3], addingReplicas: [4] };
    const isr = [1, 3, 4];
    const done = { replicas: [1, 2, 4], isr: [1, 4] };
    expect(change({ ...moving, removingReplicas: [3] }, { isr }, up)).toMatchObject(done);
    const fewer = { replicas: [1, 2, 4, 3, 5], removingReplicas: [3, 5] };
    expect(change({ ...moving, ...fewer }, { isr }, up)).toMatchObject({ isr, ...fewer });
  });
});

describe('a partition with random changes', () => {
  interface World {
    readonly up: Set<number>;
    /** The replicas that have every committed record. */
    readonly whole: Set<number>;
  }
  const step = fc.record({
    what: fc.constantFrom(
      'down',
      'up',
      'unclean',
      'offline',
      'online',
      'longestLog',
      'shrink',
      'grow',
      'preferred',
    ),
    node: fc.constantFrom(1, 2, 3),
  });

  it('never elects a leader without every committed record, except in an unclean recovery', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 40 }),
        fc.constantFrom(1, 2, 3),
        fc.subarray([1, 2, 3]),
        (steps, min, hidden) => {
          let known: PartitionAssignment = partitionOf();
          const world: World = {
            up: new Set([1, 2, 3]),
            whole: new Set([1, 2, 3]),
          };
          const become = (update: PartitionUpdate): void => {
            const next = changePartition(known, update, {
              canLead: (it) => world.up.has(it),
              isHidden: (it) => hidden.includes(it),
              minInsyncReplicas: min,
            });
            known = next ?? known;
            if (known.leader < 0) return;
            if (known.isRecovering) {
              // After an unclean recovery the leader's records are all that exist.
              world.whole.clear();
              world.whole.add(known.leader);
            }
            expect([...world.whole]).toContain(known.leader);
            // A replica that leaves an ISR that is large enough lacks what is committed from then on.
            if (known.isr.length >= min) {
              for (const it of [...world.whole])
                if (!known.isr.includes(nodeId(it))) world.whole.delete(it);
            }
          };
          for (const { what, node } of steps) {
            const id = nodeId(node);
            const without = (isr: readonly NodeId[]): readonly NodeId[] =>
              isr.filter((it) => it !== id);
            switch (what) {
              case 'down':
                world.up.delete(node);
                become({ isr: without(known.isr) });
                break;
              case 'up':
                world.up.add(node);
                become({});
                break;
              case 'unclean':
                world.up.delete(node);
                world.whole.delete(node);
                become({ isr: without(known.isr), uncleanReplica: id });
                break;
              case 'offline':
                world.whole.delete(node);
                become({ offlineReplica: id });
                expect([known.leader, ...known.isr]).not.toContain(id);
                break;
              case 'online':
                become({ onlineReplica: id, emptyReplica: id, isNewEpoch: true });
                break;
              case 'longestLog':
                become({ longestLogReplica: id });
                break;
              case 'shrink':
                if (known.leader >= 0 && known.leader !== id) become({ isr: without(known.isr) });
                break;
              case 'grow':
                if (known.leader < 0 || known.isr.includes(id) || !world.up.has(node)) break;
                if (offlineOf(known).includes(id)) break;
                world.whole.add(node);
                become({ isr: [...known.isr, id], isRecovered: true });
                break;
              case 'preferred':
                become({ election: 'preferred' });
            }
            expect(known.isr.some((it) => elrOf(known).includes(it))).toBe(false);
          }
        },
      ),
      { numRuns: 300 },
    );
  });
});
