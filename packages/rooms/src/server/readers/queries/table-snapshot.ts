/**
 * A page shows the rows of a table only when they are a state that the room has had. An answer normally sends the latest
 * version of each row, and reaches such a state when it has caught up. A page that is slower than the writes never does.
 *
 * For such a page the answer takes a snapshot: it picks the present moment, and brings the page to exactly that state. The
 * store keeps only latest versions. So the snapshot notes the offsets of the records that are replaced before their turn,
 * and these are read from the log.
 *
 * A snapshot leaves out the rows that are erased or hidden before the page shows it (past-rows.ts). It also *withholds* the
 * rows that a parent shows or hides meanwhile, until it has ended. Otherwise a parent that changes often could add work
 * faster than the page takes it.
 */
import { digestTimeOf, toggleRow } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { Outlet, PastState, SnapshotTools } from './answer.ts';
import { positionOf, tombstoneOf } from './made-records.ts';
import { PastRows, bytesOfKey, type PastRow } from './past-rows.ts';

/** Of further replaced rows only the offsets are kept, so that a snapshot does not use up its user's memory. */
const LISTED_ROWS_MAX = 25_000;

const pastRowOf = (shown: LogRecord): PastRow => ({
  key: shown.key!,
  offset: shown.offset,
  timestampMs: shown.timestampMs,
  digestTime: digestTimeOf(shown),
});

export class TableSnapshot implements PastState {
  readonly position: Position;
  readonly ownSequence: number | undefined;
  readonly deletedAt: number;
  /** Of the rows that the page has, or is going to get from the log. The answer keeps it up to date. */
  digest: number;
  /** Those that have been replaced since the snapshot's moment. */
  readonly rows: PastRows;
  readonly close: () => void;
  readonly #knowsViews: boolean;
  readonly #withheld = new Set<string>();
  /** Those that the page has yet to get, and that the log does not have. */
  #tombstones: LogRecord[] = [];
  #keyBytes = 0;

  /** `isDue` tells whether the page would have got the stored tombstone at an offset. Close it. */
  constructor(
    outlet: Outlet,
    tools: SnapshotTools,
    store: RoomStore,
    digest: number,
    isDue: (offset: number) => boolean,
  ) {
    this.position = positionOf(outlet.partition);
    this.ownSequence = tools.ownSequenceIn(store);
    this.deletedAt = store.rooms.get(outlet.room).deletedAt;
    this.digest = digest;
    this.#knowsViews = !!outlet.wishes.views;
    this.rows = new PastRows(tools, (row) => {
      this.#toggle(row);
      this.keepTombstone(tombstoneOf(row.key, row));
    });
    this.close = store.rows.watch(outlet.room, (offset, isTombstone) => {
      if (isTombstone && this.includes(offset) && isDue(offset)) this.rows.makeDue(offset);
    });
  }

  get bytes(): number {
    return this.rows.bytes + this.#keyBytes;
  }

  get hasGaps(): boolean {
    return this.rows.hasLostRows || this.#withheld.size > 0;
  }

  /** All its records in front of this offset are in the store or at hand. */
  get readableTo(): number {
    return this.rows.firstUnread ?? this.position.offset + 1;
  }

  get withheldKeys(): ReadonlySet<string> {
    return this.#withheld;
  }

  includes(offset: number): boolean {
    return offset <= this.position.offset;
  }

  /** Whether it can be shown when the page has been sent the store's rows up to this offset. */
  isSentAt(upTo: number): boolean {
    return !this.includes(upTo + 1) && this.rows.isSettled && this.#tombstones.length === 0;
  }

  /** Adds a row to the digest, or removes it again. */
  toggle(shown: LogRecord): void {
    this.#toggle(pastRowOf(shown));
  }

  /** One of its rows has left the store. `isDue` says that the page has not got it yet. */
  keep(row: LogRecord, shown: LogRecord, isDue: boolean): void {
    if (this.rows.size < LISTED_ROWS_MAX) this.rows.add(pastRowOf(shown), row);
    else this.rows.addUnlisted();
    if (isDue) this.rows.makeDue(row.offset);
  }

  keepTombstone(tombstone: LogRecord): void {
    this.#tombstones.push(tombstone);
    this.#keyBytes += bytesOfKey(tombstone.key!);
  }

  /** Takes a key that it does not withhold yet. */
  withhold(key: string): void {
    this.#withheld.add(key);
    this.#keyBytes += bytesOfKey(key);
  }

  /** As `PastRows.take`, and with the tombstones that it has made. */
  take(view: View, upTo: number): ReturnType<PastRows['take']> {
    const { records, count } = this.rows.take(view, upTo);
    const tombstones = this.#tombstones.filter(({ offset }) => offset <= upTo);
    this.#tombstones = this.#tombstones.filter(({ offset }) => offset > upTo);
    for (const { key } of tombstones) this.#keyBytes -= bytesOfKey(key!);
    return { records: [...records, ...tombstones], count: count + tombstones.length };
  }

  #toggle({ offset, timestampMs, digestTime }: PastRow): void {
    this.digest = toggleRow(this.digest, offset, this.#knowsViews ? digestTime : timestampMs);
  }
}

/** Finds out whether a page gains on the writes. A lap ends where the log ended when it began. */
export class Laps {
  #from = 0;
  #to = 0;

  /** The page has the offsets up to `reached`, and the log those in front of `end`. */
  constructor(reached: number, end: number) {
    this.begin(reached, end);
  }

  /** True if a lap has ended, and the next is not much shorter. The caller then begins that one. */
  isLosing(reached: number, end: number): boolean {
    if (reached + 1 < this.#to) return false;
    if (2 * (end - reached - 1) >= this.#to - this.#from) return true;
    this.begin(reached, end);
    return false;
  }

  begin(reached: number, end: number): void {
    this.#from = reached + 1;
    this.#to = end;
  }
}
