/**
 * The index from rooms to the offsets of their records. It is derived from the log, so losing it loses nothing. It
 * contains no names, keys or values, only hashes of them.
 */

/** The indexes of one server. They share a volume and a budget of memory. */
export interface IndexStore {
  /**
   * Opens the index of a partition as it was at its last checkpoint. It is empty if it is missing or damaged.
   *
   * @param name - a valid segment of a file name
   */
  open(name: string): Promise<PartitionIndex>;
  /** Removes the files of all indexes that are not open. */
  removeOthers(): Promise<void>;
  /** Stores and closes all indexes. The volume stays open. */
  close(): Promise<void>;
}

/** A query has found damaged or missing bytes. The owner calls `clear`, and adds the log again. */
export class DamagedIndex extends Error {
  override readonly name = 'DamagedIndex';
}

/** Offsets between two that are not included. */
export interface Between {
  readonly after: number;
  readonly before: number;
}

export interface RowsOfRoom {
  /** The offsets of the latest record of each row, as far as they were asked for, in ascending order. */
  readonly offsets: ArrayLike<number>;
  /** Of all rows that exist (`toggleRow`). */
  readonly digest: number;
}

export interface Sizes {
  /** In ascending order. */
  readonly offsets: Float64Array;
  readonly bytes: number;
}

/** 'passed': the write is not in the log, but a later one of the same writer in the same room is. */
export type EarlierWrite = { readonly offset: number } | 'refused' | 'passed' | undefined;

/** What an edit, a removal or an erasure applies to. */
export type Change =
  | { readonly type: 'edited' | 'removed'; readonly offset: number; readonly timestampMs: number }
  | { readonly type: 'erased'; readonly author: string };

/** The offsets of a room's last change of any type, and of its last erasure. -1 if there is none. */
export interface LastChanges {
  readonly changedAt: number;
  readonly erasedAt: number;
}

export interface IndexedRoom {
  /** The offset of its latest event or existing row. That record has the room's name. */
  readonly lastOffset: number;
  /** Its events, or its existing rows. */
  readonly count: number;
}

/**
 * A partition has either events or rows. Records are added in the order of their offsets. A query sees exactly what was
 * added before the call, whatever is added while it runs. Queries ignore events and rows that are below the start of
 * the log or in front of a deletion of their room. Writes are remembered across both.
 */
export interface PartitionIndex {
  /** What the last `advance` before the stored state has passed. Undefined for an empty index. */
  readonly checkpoint: unknown;

  addEvent(room: string, offset: number, timestampMs: number, author: string | null): void;
  addRow(room: string, key: string, offset: number, timestampMs: number, isDeleted: boolean): void;
  /** Sequences mostly increase for a writer, but need not. */
  addWrite(
    room: string,
    writer: string,
    sequence: number,
    offset: number,
    isRefused: boolean,
  ): void;
  deleteRoom(room: string, offset: number): void;
  /** Queries leave out removed and erased events from now on, except `hasEvent`. */
  addChange(room: string, offset: number, timestampMs: number, change: Change): void;
  /** Notes that a record counts for an owner. With `row`, it replaces the owner's last one of that name. 0 bytes remove it. */
  addSize(owner: string, offset: number, bytes: number, row: string | undefined): void;
  deleteSizes(owner: string, offset: number): void;
  setLogStart(offset: number): void;
  /**
   * Says that everything up to `checkpoint` (small, JSON) has been added, from `logBytes` more bytes of the log. The
   * index stores itself only at such points. The caller awaits the result before it adds more. While the index cannot
   * be stored and its memory is used up, that takes until storing works again.
   */
  advance(checkpoint: unknown, logBytes: number): Promise<void> | undefined;
  /** Forgets everything. */
  clear(): Promise<void>;

  /** The oldest or the newest `count` offsets, in ascending order. */
  events(room: string, range: Between, count: number, end: 'oldest' | 'newest'): Promise<number[]>;
  /** The oldest `count` offsets of changes, in ascending order. */
  changes(room: string, range: Between, count: number): Promise<number[]>;
  /** The offset of the last edit of each edited event in the range, by the event's offset. */
  edits(room: string, range: Between): Promise<ReadonlyMap<number, number>>;
  /** With `author`, only erasures of that author count for `erasedAt`. */
  lastChanges(room: string, author?: string): Promise<LastChanges>;
  /** Also finds a change. Only 32 bits of the timestamp count. */
  hasEvent(room: string, offset: number, timestampMs: number): Promise<boolean>;
  /** The number of events behind `after` that are not by `exceptAuthor`, but at most `countMax`. */
  countEvents(room: string, after: number, exceptAuthor: string, countMax: number): Promise<number>;
  /** The offset of the row. Undefined if it is missing, or deleted unless `orTombstone` is set. */
  row(room: string, key: string, orTombstone?: boolean): Promise<number | undefined>;
  /** With `after` -1 only existing rows, otherwise also the records that have deleted rows. */
  rows(room: string, after: number): Promise<RowsOfRoom>;
  /** The lowest `count` offsets of the existing rows of all rooms, in ascending order. It reads the whole index. */
  allRows(range: Between, count: number): Promise<Float64Array>;
  write(room: string, writer: string, sequence: number): Promise<EarlierWrite>;
  /** The highest sequence of the writer in the room, or -1. */
  lastWrite(room: string, writer: string): Promise<number>;
  /** The offset of the room's last deletion, or -1. */
  deletedAt(room: string): Promise<number>;
  sizes(owner: string): Promise<Sizes>;
  /** Rooms that have records, in no particular order. `next` continues the list. */
  rooms(
    after: string | undefined,
    count: number,
  ): Promise<{ readonly rooms: readonly IndexedRoom[]; readonly next: string | undefined }>;
}
