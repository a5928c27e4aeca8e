/** Decides which version of a row a tab shows, when its answers and its searches differ in age. */
import type { CopiedRecord } from '../../storage/format.ts';
import { isSameRecord } from '../../store/same-record.ts';
import type { Answer } from './answer.ts';
import type { Disprover } from './proofs.ts';
import type { Found, Version } from './search.ts';

/** The state of one render. */
export interface Sources {
  readonly answers: readonly Answer[];
  readonly found: readonly Found[];
  /** Made when they are first needed. */
  proofs(): readonly Disprover[];
  /** The rank that the live answers have now, for the time when they are gone. It is above that of all other sources. */
  readonly liveRank: number;
  readonly isOnline: boolean;
}

export class MergedRows {
  /**
   * What the tab has last shown of each row that an older source has, too. That source must not bring its version back when the
   * later one is closed, or when the row leaves it.
   */
  readonly #shown = new Map<string, Version>();
  /** The keys of the rows that only `#shown` has in that version. No view can take those back, so they are shown only offline. */
  readonly unchecked = new Set<string>();

  /** The server has taken back a copy with this row, perhaps because a view hides it. */
  forget(key: string): void {
    this.#shown.delete(key);
  }

  /** Returns the row to show. `onDisproved` gets a version that is known to be outdated from now on. */
  rowOf(
    key: string,
    { answers, found, proofs, liveRank, isOnline }: Sources,
    onDisproved: (row: CopiedRecord) => void,
  ): Version | undefined {
    let best: Version | undefined;
    let hasOlderSource = false;
    const offer = (version: Version | undefined): void => {
      if (version === undefined) return;
      hasOlderSource ||= version.rank < Infinity;
      if (best === undefined || version.rank > best.rank) best = version;
    };
    for (const { rows, rank } of answers) {
      const row = rows.get(key);
      // A stored answer has the device's latest version of each row, which can be later than the answer.
      if (row) offer({ row, rank: Math.max(rank, row.offset) });
    }
    for (const { rows } of found) offer(rows.get(key));
    this.unchecked.delete(key);
    if (!hasOlderSource) {
      this.#shown.delete(key);
      return best;
    }
    const shown = this.#shown.get(key);
    if (shown && shown.rank > best!.rank) {
      const isUnchecked = shown.row !== undefined && !isSameRecord(shown.row, best!.row);
      best = isUnchecked && isOnline ? { row: undefined, rank: shown.rank } : shown;
      if (isUnchecked && !isOnline) this.unchecked.add(key);
    }
    let { row, rank } = best!;
    for (const each of row && rank < Infinity ? proofs() : []) {
      const against = each.against(row!, rank);
      if (against === undefined) continue;
      onDisproved(row!);
      row = undefined;
      rank = against;
      break;
    }
    this.#shown.set(key, { row, rank: rank < Infinity ? rank : liveRank });
    return { row, rank };
  }

  /** The rows that only an older source vouches for, which a new answer may disprove. */
  keysAgainst(proofs: Disprover): string[] {
    return [...this.#shown].flatMap(([key, { row, rank }]) =>
      row && proofs.against(row, rank) !== undefined ? key : [],
    );
  }

  get isEmpty(): boolean {
    return this.#shown.size === 0;
  }
}
