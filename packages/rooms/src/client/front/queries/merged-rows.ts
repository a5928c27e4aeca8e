/** Decides which version of a row a tab shows, when its answers and its searches differ in age. */
import { QUERY_ROWS_MAX } from '../../../queries/selection.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { isSameRecord } from '../../store/same-record.ts';
import type { Answer } from './answer.ts';
import type { Floors } from './floors.ts';
import type { Disprover } from './proofs.ts';
import type { Found, Version } from './search.ts';

export interface Merged extends Version {
  /** It contains the effects of this browser's writes up to this one. */
  readonly ownSequence: number;
}

/** The state of one render. */
export interface Sources {
  readonly answers: readonly Answer[];
  readonly found: readonly Found[];
  /** Made when they are first needed. */
  proofs(): readonly Disprover[];
  /** The offset up to which the tab has heard. */
  readonly lastOffset: number;
  /** The rank that the live answers have now, for the time when they are gone. It is above that of all other sources. */
  readonly liveRank: number;
  /** By key, the first write that is still predicted, so that a version which contains it would get it twice. */
  readonly pending: ReadonlyMap<string, number>;
  /** What a live answer has had of a row in the last render. */
  lastLive(key: string): Merged | undefined;
  /** Whether the tab may show a version that no source has any more. */
  mayKeep(row: CopiedRecord): boolean;
  /** Whether a query that is not live may show this row. */
  isAwaited(row: CopiedRecord): boolean;
  /** The tab stops showing a version that nothing has disproved. */
  onDropped(row: CopiedRecord): void;
}

export class MergedRows {
  /**
   * What the tab shows of each row that no live answer has. It counts like one more source. So an older source does not bring its
   * version back when a later one is closed, and a list keeps the rows that it has borrowed from other answers until it has its own.
   */
  readonly #shown = new Map<string, Merged>();
  /** The keys of the rows that only `#shown` has in that version, each with whether a source has another version. */
  readonly #kept = new Map<string, boolean>();
  readonly #floors: Floors;

  constructor(floors: Floors) {
    this.#floors = floors;
  }

  get isEmpty(): boolean {
    return this.#shown.size === 0;
  }

  keys(): Iterable<string> {
    return this.#shown.keys();
  }

  /** The rank of the version that the tab shows. It is Infinity if a live answer has the row, or no source. */
  rankOf(key: string): number {
    return this.#shown.get(key)?.rank ?? Infinity;
  }

  /** Takes the prediction of an accepted write, which stands for the row until a source has the server's version. */
  accept(key: string, version: Merged): void {
    if (version.rank <= (this.#shown.get(key)?.rank ?? -1)) return;
    this.#shown.set(key, version);
    this.#kept.delete(key);
  }

  /** Returns the row to show. `onDisproved` gets a version that is known to be outdated from now on. */
  rowOf(
    key: string,
    sources: Sources,
    onDisproved: (row: CopiedRecord) => void,
  ): Merged | undefined {
    const floors = this.#floors;
    const offered = latestOf(key, sources);
    const shown = this.#shown.get(key) ?? sources.lastLive(key);
    this.#shown.delete(key);
    this.#kept.delete(key);
    if (offered?.rank === Infinity) {
      floors.show(offered.row!, sources.lastOffset);
      return offered;
    }
    const best = shown && shown.rank > (offered?.rank ?? -1) ? shown : offered;
    if (best === undefined) return undefined;
    let { row, rank } = best;
    for (const proofs of row ? sources.proofs() : []) {
      const against = proofs.against(row!, rank);
      if (against === undefined) continue;
      onDisproved(row!);
      row = undefined;
      rank = Math.max(rank, against < Infinity ? against : sources.liveRank);
      break;
    }
    if (row && floors.rejects(row, rank)) {
      // The floors end with the tab, so the storage has to hear of this, too.
      onDisproved(row);
      row = undefined;
    }
    if (row) floors.show(row, Math.floor(rank));
    if (row && !isSameRecord(row, offered?.row)) {
      const hasRoom = !!offered || this.#kept.size < QUERY_ROWS_MAX;
      if (hasRoom && stays(row, !!offered, sources)) this.#kept.set(key, !!offered);
      else {
        sources.onDropped(row);
        row = undefined;
      }
    }
    if (!row && !offered) return undefined;
    const merged = { row, rank, ownSequence: best.ownSequence };
    this.#shown.set(key, merged);
    return merged;
  }

  /** The kept rows that have to go. */
  keysToDrop(sources: Sources): string[] {
    return [...this.#kept].flatMap(([key, hasSource]) =>
      stays(this.#shown.get(key)!.row!, hasSource, sources) ? [] : key,
    );
  }

  /** The rows that only an older source vouches for, which a new answer may disprove. */
  keysAgainst(proofs: Disprover): string[] {
    return [...this.#shown].flatMap(([key, { row, rank }]) =>
      row && proofs.against(row, rank) !== undefined ? key : [],
    );
  }

  clear(): void {
    this.#shown.clear();
    this.#kept.clear();
  }
}

const stays = (row: CopiedRecord, hasSource: boolean, sources: Sources): boolean =>
  sources.mayKeep(row) && (hasSource || sources.isAwaited(row));

function latestOf(key: string, { answers, found, pending }: Sources): Merged | undefined {
  let latest: Merged | undefined;
  const offer = (version: Merged | undefined): void => {
    if (!version || version.ownSequence >= (pending.get(key) ?? Infinity)) return;
    const isLater =
      latest?.rank === version.rank && (version.row?.offset ?? -1) > (latest.row?.offset ?? -1);
    if (!latest || version.rank > latest.rank || isLater) latest = version;
  };
  for (const { rows, rank, marks } of answers) {
    const row = rows.get(key);
    // A stored answer has the device's latest version of each row, which can be later than the answer.
    if (row) offer({ row, rank: Math.max(rank, row.offset), ownSequence: marks.ownSequence });
  }
  for (const { rows } of found) offer(rows.get(key));
  return latest;
}
