/**
 * A page shows the rows of a table only when they are a state that the room has had. An answer normally sends the latest
 * version of each row, and reaches such a state when it has caught up. A page that is slower than the writes never does.
 *
 * For such a page the answer takes a snapshot: it picks the present moment, and brings the page to exactly that state. The
 * store keeps only latest versions. So the snapshot notes the offsets of the records that are replaced before their turn,
 * and these are read from the log.
 */
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS } from '../../users/accounts.ts';
import type { Outlet, PastState, SnapshotTools } from './answer.ts';
import { positionOf } from './made-records.ts';

const OFFSETS_PER_READ = 500;

export class TableSnapshot implements PastState {
  readonly position: Position;
  readonly ownSequence: number | undefined;
  readonly deletedAt: number;
  /** Of the page's rows. The answer keeps it up to date. */
  digest: number;
  readonly close: () => void;
  readonly #tools: SnapshotTools;
  /** Those of replaced records that the page has yet to get. */
  #offsets: number[] = [];
  /** The result of the last read of the log, by offset. */
  #fetched = new Map<number, LogRecord>();
  #fetchedBytes = 0;
  /** Tombstones that the log does not have, by offset. */
  readonly #made = new Map<number, LogRecord>();
  #madeBytes = 0;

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
    this.#tools = tools;
    this.deletedAt = store.rooms.get(outlet.room).deletedAt;
    this.digest = digest;
    this.close = store.rows.watch(outlet.room, (offset, isTombstone) => {
      if (isTombstone && this.includes(offset) && isDue(offset)) this.keep(offset);
    });
  }

  get bytes(): number {
    return 8 * this.#offsets.length + this.#fetchedBytes + this.#madeBytes;
  }

  /** All its records in front of this offset are in the store or at hand. */
  get readableTo(): number {
    this.#sort();
    return this.#offsets.find((offset) => !this.#atHand(offset)) ?? this.position.offset + 1;
  }

  includes(offset: number): boolean {
    return offset <= this.position.offset;
  }

  /** The record at this offset has left the store before the page has got it. */
  keep(offset: number): void {
    this.#offsets.push(offset);
  }

  keepTombstone(tombstone: LogRecord): void {
    this.keep(tombstone.offset);
    this.#made.set(tombstone.offset, tombstone);
    this.#madeBytes += bytesOfMade(tombstone);
  }

  /** Reads the next replaced records, unless they are at hand. Resolves with false if compaction has removed one. */
  async fetch(): Promise<boolean> {
    this.#sort();
    if (this.#offsets.length === 0 || this.#atHand(this.#offsets[0]!)) return true;
    const offsets = this.#offsets.slice(0, OFFSETS_PER_READ).filter((it) => !this.#made.has(it));
    const { records, count } = await this.#tools.read(offsets);
    this.#fetched = new Map(records.map((record) => [record.offset, record]));
    this.#fetchedBytes = records.reduce((sum, record) => sum + record.sizeBytes, 0);
    return offsets.slice(0, count).every((offset) => this.#fetched.has(offset));
  }

  /** Removes and returns the replaced records up to an offset, which is in front of `readableTo`. */
  take(upTo: number): LogRecord[] {
    const taken = this.#offsets.filter((offset) => offset <= upTo);
    this.#offsets = this.#offsets.filter((offset) => offset > upTo);
    return taken.map((offset) => {
      const record = this.#atHand(offset)!;
      if (this.#made.delete(offset)) this.#madeBytes -= bytesOfMade(record);
      else if (this.#fetched.delete(offset)) this.#fetchedBytes -= record.sizeBytes;
      return record;
    });
  }

  #atHand(offset: number): LogRecord | undefined {
    return this.#made.get(offset) ?? this.#fetched.get(offset);
  }

  #sort(): void {
    this.#offsets.sort((one, other) => one - other);
  }
}

const bytesOfMade = ({ key }: LogRecord): number => COSTS.windowRow + 2 * key!.length;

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
