/**
 * Computes the election, fetch and request timeouts of a member of the metadata quorum. The timeouts are extended while
 * the member's disk is slow, so callers must read the current value each time they start a timer.
 */
import {
  ELECTION_TIMEOUT_MS,
  FETCH_TIMEOUT_MS,
  SLOW_WRITE_FACTOR,
  SLOW_WRITE_EXTENSION_MS_MAX,
  SLOW_WRITE_MS,
} from '../limits.ts';
import type { QuorumMemberOptions } from './quorum-member.types.ts';

export class Timeouts {
  readonly #options: QuorumMemberOptions;
  /** How long the disk has taken for this member's last epoch or vote. */
  voteWriteMs = 0;

  constructor(options: QuorumMemberOptions) {
    this.#options = options;
  }

  get electionMs(): number {
    return (this.#options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS) + this.#extensionMs;
  }

  get fetchMs(): number {
    return (this.#options.fetchTimeoutMs ?? FETCH_TIMEOUT_MS) + this.#extensionMs;
  }

  /** For one request to another member. */
  get requestMs(): number {
    const { requestTimeoutMs } = this.#options;
    return requestTimeoutMs === undefined ? this.fetchMs : requestTimeoutMs + this.#extensionMs;
  }

  /**
   * A member writes to its disk before it responds. If the timeouts were shorter than such a write, the members would
   * elect leaders again and again. This member's own write time serves as the estimate: if its disk is slow, the disks
   * of the others may be slow, too. A disk of normal speed does not change the timeouts.
   */
  get #extensionMs(): number {
    if (this.voteWriteMs < SLOW_WRITE_MS) return 0;
    return Math.min(SLOW_WRITE_EXTENSION_MS_MAX, SLOW_WRITE_FACTOR * this.voteWriteMs);
  }
}
