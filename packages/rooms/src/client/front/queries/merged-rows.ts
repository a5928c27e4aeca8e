/** Decides which version of a row a tab shows, when its answers and its searches differ in age. */
import type { CopiedRecord } from '../../storage/format.ts';
import { isSameRecord } from '../../store/same-record.ts';
import type { Answer } from './answer.ts';
import type { Disprover } from './proofs.ts';
import type { Found, Version } from './search.ts';

/** Of so many rows the tab remembers the offset, also when no source has them any more. */
const OFFSETS_MAX = 10_000;

/** The state of one render. */
export interface Sources {
  readonly answers: readonly Answer[];
  readonly found: readonly Found[];
  readonly borrowed: ReadonlyMap<string, Version>;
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

  /**
   * By key, the least recent first: the versions in front of `offset` are older than what the tab has shown, unless a source of at
   * least this rank has them. A search may find those when no answer has the row any more.
   */
  readonly #offsets = new Map<string, { readonly offset: number; readonly rank: number }>();

  /** After a restore, a lower offset need not be an earlier one. */
  forgetOffsets(): void {
    this.#offsets.clear();
  }

  /** The server has taken back a copy with this row, perhaps because a view hides it. */
  forget(key: string): void {
    this.#shown.delete(key);
  }

  /** Returns the row to show. `onDisproved` gets a version that is known to be outdated from now on. */
  rowOf(
    key: string,
    { answers, found, borrowed, proofs, liveRank, isOnline }: Sources,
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
    offer(borrowed.get(key));
    this.unchecked.delete(key);
    if (!hasOlderSource) {
      this.#shown.delete(key);
      this.#noteOffset(best?.row);
      return best;
    }
    const shown = this.#shown.get(key);
    if (shown && shown.rank > best!.rank) {
      const isUnchecked = shown.row !== undefined && !isSameRecord(shown.row, best!.row);
      best = isUnchecked && isOnline ? { row: undefined, rank: shown.rank } : shown;
      if (isUnchecked && !isOnline) this.unchecked.add(key);
    }
    let { row, rank } = best!;
    const floor = this.#offsets.get(key);
    if (row && floor && row.offset >= 0 && row.offset < floor.offset && rank < floor.rank)
      row = undefined;
    for (const each of row && rank < Infinity ? proofs() : []) {
      const against = each.against(row!, rank);
      if (against === undefined) continue;
      onDisproved(row!);
      row = undefined;
      rank = against;
      break;
    }
    this.#shown.set(key, { row, rank: rank < Infinity ? rank : liveRank });
    this.#noteOffset(row);
    return { row, rank };
  }

  #noteOffset(row: CopiedRecord | undefined): void {
    if (row && row.offset >= 0) this.raiseFloor(row.key!, row.offset, row.offset);
  }

  raiseFloor(key: string, offset: number, rank: number): void {
    const offsets = this.#offsets;
    offsets.delete(key);
    offsets.set(key, { offset, rank });
    if (offsets.size <= OFFSETS_MAX) return;
    for (const oldest of offsets.keys()) if (offsets.size > OFFSETS_MAX / 2) offsets.delete(oldest);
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
