/**
 * Tests how the metadata quorum detects that a follower's log has diverged from the leader's, and how the follower
 * chooses the offset to truncate to.
 */
import { leaderEpoch, offset } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { alignmentOf, truncationOffset } from './alignment.ts';
import type { QuorumLog } from './quorum-log.ts';

const epoch = leaderEpoch;

/** Returns a log with the given leader epochs and their start offsets, and with the given end and start of the log. */
function logOf(
  starts: readonly (readonly [epoch: number, start: number])[],
  end: number,
  start = 0,
) {
  const latest = starts.at(-1)?.[0] ?? -1;
  return {
    logStartOffset: offset(start),
    logEndOffset: offset(end),
    epochAt: (at: number) => {
      const found = starts.findLast(([, from]) => from <= at)?.[0];
      return found === undefined ? undefined : epoch(found);
    },
    endOffsetForEpoch: (requested: number) => {
      if (requested === latest) return { epoch: epoch(requested), endOffset: offset(end) };
      const next = starts.findIndex(([it]) => it > requested);
      if (next < 0) return { epoch: epoch(-1), endOffset: offset(-1) };
      const floor = starts[next - 1]?.[0] ?? requested;
      return { epoch: epoch(floor), endOffset: offset(starts[next]![1]) };
    },
  } as unknown as QuorumLog;
}

describe('the comparison of a follower’s log with the leader’s', () => {
  const leader = logOf(
    [
      [1, 0],
      [3, 10],
      [5, 20],
    ],
    30,
  );
  const alignment = (log: QuorumLog, endOffset: number, lastEpoch: number, snapshots = [[0, 0]]) =>
    alignmentOf(
      log,
      { endOffset: offset(endOffset), lastEpoch: epoch(lastEpoch) },
      snapshots.map(([next, last]) => ({ nextOffset: offset(next!), epoch: epoch(last!) })),
    );

  it('uses the last epoch and the end offset', () => {
    expect(alignment(leader, 0, 0)).toEqual({ status: 'aligned' });
    for (const [end, last] of [
      [5, 1],
      [10, 1],
      [11, 3],
      [30, 5],
    ])
      expect(alignment(leader, end!, last!)).toEqual({ status: 'aligned' });
    expect(alignment(leader, 12, 1)).toEqual({ status: 'diverging', epoch: 1, endOffset: 10 });
    expect(alignment(leader, 25, 3)).toEqual({ status: 'diverging', epoch: 3, endOffset: 20 });
    expect(alignment(leader, 40, 5)).toEqual({ status: 'diverging', epoch: 5, endOffset: 30 });
    // For an epoch that the leader never had, the result is the largest epoch below.
    expect(alignment(leader, 15, 2)).toEqual({ status: 'diverging', epoch: 1, endOffset: 10 });
    expect(alignment(leader, 25, 4)).toEqual({ status: 'diverging', epoch: 3, endOffset: 20 });
  });

  it('does not guess epochs that the leader has dropped after a snapshot', () => {
    // A crash has brought back the start of the log, but not its epochs.
    const withoutOldEpochs = logOf(
      [
        [3, 12],
        [5, 20],
      ],
      30,
    );
    expect(alignment(withoutOldEpochs, 5, 1)).toEqual({ status: 'tooOld' });
    expect(alignment(withoutOldEpochs, 15, 1)).toEqual({ status: 'tooOld' });
    expect(alignment(withoutOldEpochs, 15, 3)).toEqual({ status: 'aligned' });
    const cut = logOf([[5, 20]], 30, 20);
    expect(alignment(cut, 19, 3)).toEqual({ status: 'tooOld' });
    expect(alignment(cut, 20, 3, [[20, 3]])).toEqual({ status: 'aligned' });
    expect(alignment(cut, 20, 2, [[20, 3]])).toEqual({ status: 'tooOld' });
    expect(alignment(cut, 0, 0)).toEqual({ status: 'tooOld' });
  });

  it('uses the snapshot if the log has no older records', () => {
    const cut = logOf([[5, 20]], 30, 20);
    const cutAt20 = { status: 'diverging', epoch: 3, endOffset: 20 };
    expect(alignment(cut, 25, 3, [[20, 3]])).toEqual(cutAt20);
    expect(alignment(cut, 40, 4, [[20, 3]])).toEqual(cutAt20);
    expect(alignment(cut, 25, 2, [[20, 3]])).toEqual({ status: 'tooOld' });
    expect(alignment(cut, 25, 3, [[28, 5]])).toEqual({ status: 'tooOld' });
  });

  it('truncates the follower’s log to the lower end of the epoch', () => {
    const follower = logOf(
      [
        [1, 0],
        [2, 8],
      ],
      15,
    );
    const to = (at: number, endOffset: number) =>
      truncationOffset(follower, { epoch: epoch(at), endOffset: offset(endOffset) });
    expect(to(1, 10)).toBe(8);
    expect(to(1, 6)).toBe(6);
    expect(to(2, 12)).toBe(12);
  });
});
