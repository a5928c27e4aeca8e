/** Asks a page for the digests of its copy, and makes it drop the ranges of offsets in which that differs. */
import { BOUNDS_MAX } from '../../wire/messages.ts';
import { RANGES_MAX, differingRanges, type Range, type Sides } from './differing-ranges.ts';
import type { Attempt, ReadParts } from './room-read.ts';

/** In the heap, with its bounds, its digests and the range that it is part of. */
const RANGE_BYTES = 200;
const ANSWER_MS_MAX = 30_000;

/** The server's side. */
export interface ComparedRows extends Omit<Sides, 'ask'> {
  readonly all: Range;
  /** Called when the page has dropped these ranges, and everything behind `all`. */
  replace(ranges: readonly Range[]): Promise<void> | void;
}

export class CopyComparison {
  readonly #parts: ReadParts;
  readonly #attempt: Attempt;
  #onDigests: ((digests: readonly number[]) => void) | undefined;
  #unanswered: number;

  /** The page may still answer a question of the request's `earlier` comparison. */
  constructor(parts: ReadParts, attempt: Attempt, earlier?: CopyComparison) {
    this.#unanswered = earlier ? earlier.#unanswered : 0;
    this.#parts = parts;
    this.#attempt = attempt;
  }

  /** Resolves with false if the page needs all rows. */
  async run({ all, replace, ...side }: ComparedRows): Promise<boolean> {
    const { account } = this.#parts.membership.page;
    const bytes = RANGE_BYTES * Math.min(RANGES_MAX, 2 * all.rows + 1);
    // As much again stays free for the user's other requests.
    if (account.whyFull(2 * bytes) !== undefined) return false;
    account.heldBytes += bytes;
    try {
      const sides: Sides = { ...side, ask: (bounds) => this.#ask(bounds) };
      const ranges = all.rows === 0 ? [all] : await differingRanges(all, sides);
      if (ranges === undefined) return false;
      const bounds = ranges.flatMap(({ from, to }) => [from, to]);
      bounds.push(all.to, Number.MAX_SAFE_INTEGER);
      while (bounds.length > 0) await this.#send('drop', bounds.splice(0, BOUNDS_MAX));
      await replace(ranges.filter(({ rows }) => rows > 0));
      return true;
    } finally {
      account.heldBytes -= bytes;
    }
  }

  takeDigests(digests: readonly number[]): void {
    if (this.#unanswered > 0 && --this.#unanswered === 0) this.#onDigests?.(digests);
  }

  async #ask(all: readonly number[]): Promise<number[] | undefined> {
    const digests: number[] = [];
    while (digests.length < all.length) {
      const bounds = all.slice(digests.length, digests.length + BOUNDS_MAX);
      let answer: readonly number[] | undefined;
      await this.#send('compare', bounds, (given) => {
        answer = given.length === bounds.length ? given : [];
        this.#parts.membership.page.changes.notify();
      });
      await this.#attempt.until(() => answer !== undefined, ANSWER_MS_MAX);
      this.#onDigests = undefined;
      if (!answer?.length) return undefined;
      digests.push(...answer);
    }
    return digests;
  }

  async #send(
    type: 'compare' | 'drop',
    bounds: readonly number[],
    onDigests?: (digests: readonly number[]) => void,
  ): Promise<void> {
    const { id, membership } = this.#parts;
    await this.#attempt.until(() => membership.maySend);
    await this.#attempt.whenAllowed(() => {
      if (onDigests) this.#unanswered++;
      this.#onDigests = onDigests;
      membership.page.output.send({ type, id, bounds });
    });
  }
}
