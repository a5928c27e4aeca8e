/**
 * Computes the high watermark: the smallest log end offset among the in-sync replicas. The high watermark never moves
 * back (docs/internals/cluster.md, replication rule 2).
 */
import type { NodeId, Offset } from '@odradek/protocol';

/**
 * The next high watermark of a leader. It is `current` as long as a member of the ISR has not fetched in this epoch.
 *
 * For the leader itself, `endOf` must return the flushed offset. Otherwise consumers could read a record that is not on
 * any disk yet.
 */
export const nextHighWatermark = (
  current: Offset,
  isr: readonly NodeId[],
  endOf: (nodeId: NodeId) => Offset | undefined,
): Offset => {
  let smallest = Infinity;
  for (const member of isr) {
    const end = endOf(member);
    if (end === undefined) return current;
    if (end < smallest) smallest = end;
  }
  return smallest === Infinity || smallest <= current ? current : (smallest as Offset);
};
