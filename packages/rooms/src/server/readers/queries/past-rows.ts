/**
 * The rows of a snapshot (see table-snapshot.ts) for which it relies on the log. It reads those that the page has yet to get,
 * and makes sure that the user may still see all of them when the page shows the snapshot.
 *
 * A row is *lost* if it is erased, if one of its ancestors is hidden, or if the view no longer shows it in the same way. The
 * snapshot then goes on without it. A lost row does not come back in the same snapshot, so the work only ever shrinks.
 *
 * A row that the page has is *doubted* if an event may have hidden it. It is then read again, and the present view decides.
 * An answer that persists (persistence.ts) leaves that to the audit.
 */
import { digestTimeOf } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { View } from '../../admission/views.ts';
import { erasedBefore, erasedRows } from '../../log/change-marks.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS } from '../../users/accounts.ts';
import type { AncestorNews } from './child-queries.ts';
import type { Lineage } from './lineage.ts';

const OFFSETS_PER_READ = 500;

/** Reads the first `count` of these ascending offsets from the log, when the page may get records. */
export type ReadLog = (
  offsets: readonly number[],
) => Promise<{ readonly records: readonly LogRecord[]; readonly count: number }>;

export interface PastRowsTools {
  /** Undefined unless the rows have parents. */
  readonly lineage: Lineage | undefined;
  /** As in `Persistence`. */
  readonly survives: () => boolean;
}

export interface PastRow extends Position {
  readonly key: string;
  /** The result of `digestTimeOf` for the row as the snapshot shows it. */
  readonly digestTime: number;
}

/** What tells whether an event concerns a row. */
interface Origin {
  readonly author: string | null;
  readonly parentKey: string | undefined;
}

interface Entry {
  readonly row: PastRow;
  /** Undefined until the record has been read. */
  origin: Origin | undefined;
}

export const bytesOfKey = (key: string): number => COSTS.windowRow + 2 * key.length;

export class PastRows {
  /** Set if the snapshot can no longer be completed, as when compaction has removed one of its records. */
  isBroken = false;
  hasLostRows = false;
  readonly #lineage: Lineage | undefined;
  readonly #survives: PastRowsTools['survives'];
  readonly #onLost: (row: PastRow) => void;
  /** By offset. */
  readonly #entries = new Map<number, Entry>();
  /** The offsets of the records that the page has yet to get. Those of tombstones have no entry. */
  #due: number[] = [];
  readonly #doubted = new Set<number>();
  /** The result of the last read of the log, by offset. */
  #fetched = new Map<number, LogRecord>();
  /** For each author who has been erased since the snapshot's moment, the offset in front of which the records are gone. */
  readonly #erasedAuthors = new Map<string, number>();
  /** The same for each purged key, if there are unlisted rows. */
  readonly #purgedKeys = new Map<string, number>();
  /** The keys of the ancestors that have been hidden since that moment. */
  readonly #hiddenAncestors = new Set<string>();
  #keyBytes = 0;
  #hasUnlistedRows = false;

  constructor({ lineage, survives }: PastRowsTools, onLost: (row: PastRow) => void) {
    this.#lineage = lineage;
    this.#survives = survives;
    this.#onLost = onLost;
  }

  get size(): number {
    return this.#entries.size;
  }

  get bytes(): number {
    let bytes = this.#keyBytes + 8 * (this.#due.length + this.#doubted.size);
    for (const record of this.#fetched.values()) bytes += record.sizeBytes;
    return bytes;
  }

  /** Whether the page has been sent all rows, and none of them is in doubt. */
  get isSettled(): boolean {
    return !this.isBroken && this.#due.length === 0 && this.#doubted.size === 0;
  }

  /** The offset of the first due record that is not at hand. */
  get firstUnread(): number | undefined {
    return this.#sortedDue().find((offset) => !this.#fetched.has(offset));
  }

  /** Lists a row of the snapshot. `record` is the whole row, if the caller has it. */
  add(row: PastRow, record?: LogRecord): void {
    this.#entries.set(row.offset, { row, origin: record && this.#originOf(record) });
    this.#keyBytes += bytesOfKey(row.key);
  }

  /** The snapshot has a row that is not listed. So each event that could hide or erase a row is a setback. */
  addUnlisted(): void {
    this.#hasUnlistedRows = true;
  }

  /** The page has yet to get the record at this offset. */
  makeDue(offset: number): void {
    this.#due.push(offset);
  }

  /** The view may have changed. */
  doubt(): void {
    if (!this.#survives()) this.#review(() => 'doubted');
  }

  onErasure(mark: LogRecord): void {
    const { author } = mark;
    if (author !== null) {
      const earlier = this.#erasedAuthors.get(author);
      if (earlier === undefined) this.#keyBytes += bytesOfKey(author);
      this.#erasedAuthors.set(author, Math.max(earlier ?? 0, erasedBefore(mark)));
    }
    const purged = new Map(erasedRows(mark));
    if (this.#hasUnlistedRows) this.#notePurged(purged);
    this.#review(({ row, origin }) => {
      if (row.offset < (purged.get(row.key) ?? 0)) return 'lost';
      if (origin === undefined) return 'doubted';
      return this.#isErased(row, origin) ? 'lost' : undefined;
    });
  }

  onAncestorsChange({ hidden, changed }: AncestorNews): void {
    for (const key of hidden) {
      if (!this.#hiddenAncestors.has(key)) this.#keyBytes += bytesOfKey(key);
      this.#hiddenAncestors.add(key);
    }
    const byParent = new Map<string | undefined, string[]>();
    const doubtsRows = changed.size > 0 && !this.#survives();
    this.#review(({ origin }) => {
      if (origin === undefined) return 'doubted';
      const ancestors = byParent.get(origin.parentKey) ?? this.#ancestorsOf(origin);
      byParent.set(origin.parentKey, ancestors);
      if (ancestors.some((key) => hidden.has(key))) return 'lost';
      return doubtsRows && ancestors.some((key) => changed.has(key)) ? 'doubted' : undefined;
    });
  }

  /**
   * Reads the next due records, unless they are at hand. With `isAtEnd` and nothing due, it reads the doubted rows. These
   * wait until then, because each further recheck would doubt them again.
   */
  async fetch(read: ReadLog, isAtEnd: boolean): Promise<void> {
    const wanted =
      this.#due.length === 0 && isAtEnd ? [...this.#doubted].sort(ascending) : this.#sortedDue();
    if (wanted.length === 0 || this.#fetched.has(wanted[0]!)) return;
    const offsets = wanted.slice(0, OFFSETS_PER_READ);
    const listed = new Set(offsets.filter((offset) => this.#entries.has(offset)));
    const { records, count } = await read(offsets);
    this.#fetched = new Map(records.map((record) => [record.offset, record]));
    const missing = offsets.slice(0, count).filter((offset) => !this.#fetched.has(offset));
    const mayBeErased = (offset: number): boolean =>
      this.#erasedAuthors.size > 0 && (listed.has(offset) || this.#survives());
    if (missing.every(mayBeErased)) this.#lose(missing);
    else this.isBroken = true;
  }

  /**
   * Judges the records at hand. Removes the due ones up to an offset, and returns them as the view shows them. `count` is
   * the number of the records that it has judged.
   */
  take(view: View, upTo: number): { readonly records: LogRecord[]; readonly count: number } {
    const due = this.#sortedDue();
    const end = due.findIndex((offset) => offset > upTo || !this.#fetched.has(offset));
    const taken = new Set(due.splice(0, end < 0 ? due.length : end));
    const doubted = due.length > 0 ? [] : [...this.#fetched.keys()];
    const judged = new Set([...taken, ...doubted.filter((offset) => this.#doubted.has(offset))]);
    const records: LogRecord[] = [];
    const lost: number[] = [];
    for (const offset of judged) {
      const shown = this.#judge(this.#fetched.get(offset)!, view);
      this.#fetched.delete(offset);
      this.#doubted.delete(offset);
      if (shown === undefined) lost.push(offset);
      else if (taken.has(offset)) records.push(shown);
    }
    this.#lose(lost);
    return { records, count: judged.size };
  }

  /** Returns undefined if the row is lost. */
  #judge(record: LogRecord, view: View): LogRecord | undefined {
    const entry = this.#entries.get(record.offset);
    const shown = view(record);
    if (entry === undefined) {
      if (record.value === null) return record;
      const isPurged = record.offset < (this.#purgedKeys.get(record.key!) ?? 0);
      if (shown && !isPurged && !this.#isErased(record, record)) return shown;
      if (!this.#survives()) this.isBroken = true;
      return undefined;
    }
    if (shown === undefined || digestTimeOf(shown) !== entry.row.digestTime) return undefined;
    if (entry.origin !== undefined) return shown;
    // The events so far could not tell whether they concern this row.
    entry.origin = this.#originOf(record);
    if (this.#isErased(entry.row, entry.origin)) return undefined;
    if (this.#hiddenAncestors.size === 0) return shown;
    const wasHidden = this.#ancestorsOf(entry.origin).some((key) => this.#hiddenAncestors.has(key));
    return wasHidden ? undefined : shown;
  }

  #review(verdictOf: (entry: Entry) => 'lost' | 'doubted' | undefined): void {
    if (this.#hasUnlistedRows && !this.#survives()) this.isBroken = true;
    const lost: number[] = [];
    for (const [offset, entry] of this.#entries) {
      const verdict = verdictOf(entry);
      if (verdict === 'lost') lost.push(offset);
      else if (verdict === 'doubted') this.#doubted.add(offset);
    }
    this.#lose(lost);
  }

  #lose(offsets: readonly number[]): void {
    if (offsets.length === 0) return;
    this.hasLostRows = true;
    const lost = new Set(offsets);
    this.#due = this.#due.filter((offset) => !lost.has(offset));
    for (const offset of offsets) {
      const row = this.#entries.get(offset)?.row;
      if (row === undefined) continue;
      this.#entries.delete(offset);
      this.#doubted.delete(offset);
      this.#fetched.delete(offset);
      this.#keyBytes -= bytesOfKey(row.key);
      this.#onLost(row);
    }
  }

  #notePurged(purged: ReadonlyMap<string, number>): void {
    for (const [key, before] of purged) {
      if (!this.#purgedKeys.has(key)) this.#keyBytes += bytesOfKey(key);
      this.#purgedKeys.set(key, before);
    }
  }

  #originOf(record: LogRecord): Origin {
    return { author: record.author, parentKey: this.#lineage?.parentKeyOf(record) };
  }

  #ancestorsOf({ parentKey }: Origin): string[] {
    return parentKey === undefined ? [] : this.#lineage!.keysFrom(parentKey);
  }

  #isErased({ offset }: Position, { author }: Pick<Origin, 'author'>): boolean {
    return author !== null && offset < (this.#erasedAuthors.get(author) ?? 0);
  }

  #sortedDue(): number[] {
    return this.#due.sort(ascending);
  }
}

const ascending = (one: number, other: number): number => one - other;
