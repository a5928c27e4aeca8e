/**
 * Tests the checker that the simulator uses for the coordination tree, Odradek's equivalent of ZooKeeper's znodes. The
 * checker must detect stale reads, and locks that have two holders at once.
 */
import { describe, expect, it } from 'vitest';
import { Scheduler } from '../time/scheduler.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { Trace } from '../trace.ts';
import { History } from './history.ts';
import { TreeCheck } from './tree.ts';

const rule = (act: (check: TreeCheck) => void): string | undefined => {
  const history = new History(new Scheduler(new Trace(), hostJobs()));
  act(new TreeCheck(history, 'c'));
  return history.violation?.rule;
};

/** Two writes of one path, with the positions 10 and 20, which end at 1 and at 2 ms. */
const twoWrites = (check: TreeCheck): void => {
  for (const [value, offset, atMs] of [
    ['a', 10, 1],
    ['b', 20, 2],
  ] as const) {
    check.writeInvoked('/x', value);
    check.wrote('/x', value, offset, atMs - 0.5, atMs);
  }
};

describe('the check of the coordination tree', () => {
  it('accepts reads that see all earlier writes', () => {
    expect(
      rule((check) => {
        twoWrites(check);
        check.read('/x', 'b', 20, 25, 3, 4);
        check.read('/y', undefined, -1, 26, 4.5, 5);
      }),
    ).toBe(undefined);
  });

  it('accepts a read that returns the state of any time during the read', () => {
    expect(
      rule((check) => {
        twoWrites(check);
        check.read('/x', 'a', 10, 15, 1.2, 4);
      }),
    ).toBe(undefined);
  });

  it('finds a read that misses a write which ended before the read began', () => {
    expect(
      rule((check) => {
        twoWrites(check);
        check.read('/x', 'a', 10, 15, 3, 4);
      }),
    ).toBe('stale-tree');
  });

  it('finds a read that misses a write with a lower offset, even if the read ends before the write', () => {
    expect(
      rule((check) => {
        twoWrites(check);
        check.read('/x', 'a', 10, 25, 1.2, 4);
      }),
    ).toBe('stale-tree');
    expect(
      rule((check) => {
        check.writeInvoked('/x', 'a');
        check.read('/x', undefined, -1, 15, 1, 2);
        check.wrote('/x', 'a', 10, 1, 3);
      }),
    ).toBe('stale-tree');
  });

  it('accepts the value of a write with an unknown result, but no value that was never written', () => {
    const reads = (value: string) =>
      rule((check) => {
        check.writeInvoked('/x', 'a');
        check.read('/x', value, 10, 15, 3, 4);
      });
    expect(reads('a')).toBe(undefined);
    expect(reads('z')).toBe('stale-tree');
  });

  it('finds two holders of a lock, and fencing tokens that do not grow', () => {
    const taken = (isHeld: boolean, fence: number) =>
      rule((check) => {
        check.lockAcquired('one', 5, () => isHeld);
        check.lockAcquired('two', fence, () => true);
      });
    expect(taken(false, 6)).toBe(undefined);
    expect(taken(true, 6)).toBe('two-holders');
    expect(taken(false, 5)).toBe('two-holders');
    expect(
      rule((check) => {
        check.lockAcquired('one', 5, () => true);
        check.lockReleased('one');
        check.lockAcquired('two', 6, () => true);
      }),
    ).toBe(undefined);
  });
});
