/**
 * Remembers which rows a loop has been sent, without their values. Under a view the server cannot name a row that has left
 * while the loop was away, because it does not know whether the loop was shown its key. So it compares digests, as it does
 * with a stored copy, and names only ranges of offsets. The keys in those ranges come from here.
 */
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../records/digest.ts';
import type { RoomRecord } from '../../records/room-record.ts';

/** A loop that has more rows stops remembering them. */
const ROWS_MAX = 250_000;

interface KnownRow {
  readonly offset: number;
  /** A result of `digestTimeOf`. */
  readonly time: number;
  /** The server has dropped it. It has left, unless it comes again before the loop has caught up. */
  isDropped: boolean;
}

export class KnownRows {
  readonly #rows = new Map<string, KnownRow>();
  /** Until then, a loop without a view also gets the tombstones of rows that it never had. */
  #wasRepaired = false;

  get isFull(): boolean {
    return this.#rows.size > ROWS_MAX;
  }

  /** Leaves out the dropped rows. */
  get digest(): number {
    let digest = EMPTY_DIGEST;
    for (const { offset, time, isDropped } of this.#rows.values())
      if (!isDropped) digest = toggleRow(digest, offset, time);
    return digest;
  }

  /** Returns false if the loop has the row already, with the same fields. */
  add(row: RoomRecord): boolean {
    const known = this.#rows.get(row.key!);
    const time = digestTimeOf(row);
    this.#rows.set(row.key!, { offset: row.offset, time, isDropped: false });
    return known?.offset !== row.offset || known.time !== time;
  }

  hasVersionUpTo(key: string, offset: number): boolean {
    return (this.#rows.get(key)?.offset ?? Infinity) <= offset;
  }

  /** Returns false for a row that has entered the view and left it again within a repair, so that the loop never got it. */
  delete(key: string): boolean {
    return this.#rows.delete(key) || !this.#wasRepaired;
  }

  /** Answers the server's `compare`. */
  digestsBefore(bounds: readonly number[]): number[] {
    let digest = EMPTY_DIGEST;
    return this.#split(bounds).map((rows) => {
      for (const { offset, time } of rows) digest = toggleRow(digest, offset, time);
      return digest;
    });
  }

  /** Obeys the server's `drop`: each pair of bounds is a range of offsets. */
  drop(bounds: readonly number[]): void {
    this.#wasRepaired = true;
    for (const [at, rows] of this.#split(bounds).entries())
      if (at % 2 === 1) for (const row of rows) row.isDropped = true;
  }

  /** Forgets the rows that were dropped and have not come again, and returns their keys. */
  takeDropped(): string[] {
    const keys: string[] = [];
    for (const [key, { isDropped }] of this.#rows) if (isDropped) keys.push(key);
    for (const key of keys) this.#rows.delete(key);
    return keys;
  }

  /** Returns for each bound the rows between the previous bound and it. */
  #split(bounds: readonly number[]): KnownRow[][] {
    const rows = [...this.#rows.values()]
      .filter(({ isDropped }) => !isDropped)
      .sort((one, other) => one.offset - other.offset);
    let end = 0;
    return bounds.map((bound) => {
      const start = end;
      while (end < rows.length && rows[end]!.offset < bound) end++;
      return rows.slice(start, end);
    });
  }
}
