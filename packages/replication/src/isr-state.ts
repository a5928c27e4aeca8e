/**
 * A leader's view of the ISR: the ISR that the controller has committed, and at most one change that the leader has
 * proposed. Until the controller answers, the leader cannot know whether that change has taken effect. The high
 * watermark therefore waits for every replica that might be in the ISR (the `maximal` ISR).
 */
import type { NodeId } from '@odradek/protocol';

export interface IsrChange {
  readonly kind: 'expanding' | 'shrinking' | 'retracting';
  readonly proposed: readonly NodeId[];
}

export interface IsrState {
  readonly committed: readonly NodeId[];
  /**
   * All replicas that are members, or become members if the proposal is committed. The high watermark waits for all of
   * them. Otherwise the controller could elect a replica that lacks acknowledged records (docs/internals/cluster.md,
   * replication rule 4).
   */
  readonly maximal: readonly NodeId[];
  readonly change: IsrChange | null;
}

export const committedIsr = (isr: readonly NodeId[]): IsrState => ({
  committed: isr,
  maximal: isr,
  change: null,
});

export const expanding = ({ committed }: IsrState, added: NodeId): IsrState => {
  const proposed = [...committed, added];
  return { committed, maximal: proposed, change: { kind: 'expanding', proposed } };
};

export const shrinking = ({ committed }: IsrState, removed: ReadonlySet<NodeId>): IsrState => ({
  committed,
  maximal: committed,
  change: { kind: 'shrinking', proposed: committed.filter((it) => !removed.has(it)) },
});

/**
 * Proposes the ISR that is already committed. This is needed when the answer to a proposal was lost, the leader sent
 * the proposal again, and the controller refused this second request. The controller may still receive and commit the
 * first request later.
 *
 * The new proposal increments the partition epoch. From then on, the controller refuses the first request.
 */
export const retracting = ({ committed, maximal }: IsrState): IsrState => ({
  committed,
  maximal,
  change: { kind: 'retracting', proposed: committed },
});
