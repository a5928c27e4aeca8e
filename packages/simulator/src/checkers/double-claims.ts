/**
 * Detects a double claim: two members of a group own the same partition (consumer group) or the same message (share
 * group) at the same time. A double claim alone is not an error, because a member that was removed from the group may
 * not know it yet. It becomes an error if the broker goes on to accept new requests from both members.
 */
import type { History, Rule } from './history.ts';

interface DoubleClaim {
  readonly rule: Rule;
  readonly text: string;
  readonly sinceMs: number;
  /** The broker that has given the thing to both. */
  readonly nodeId: number;
  /** The memberships or sessions that have not proved their claim yet. */
  readonly unproved: Set<string>;
}

export class DoubleClaims {
  readonly #history: History;
  #open: DoubleClaim[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  found(claim: Omit<DoubleClaim, 'unproved'>, by: readonly string[]): void {
    this.#open.push({ ...claim, unproved: new Set(by) });
  }

  /** The broker has accepted a request that was sent at `sentMs`. */
  proved(by: string, nodeId: number, sentMs: number): void {
    for (const claim of this.#open) {
      if (sentMs < claim.sinceMs || nodeId !== claim.nodeId || !claim.unproved.delete(by)) continue;
      if (claim.unproved.size === 0) this.#history.violate(claim.rule, claim.text);
    }
  }

  /** The membership or session has ended, perhaps before the other member got the same thing. */
  ended(by: string): void {
    if (this.#open.length > 0) this.#open = this.#open.filter((it) => !it.unproved.has(by));
  }
}
