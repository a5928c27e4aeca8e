/** What the store of rooms needs from a database: bytes by ordered keys. All of it can be built again from the log. */

/** The tables of one server. They share a budget of memory. */
export interface Engine {
  /** Set if the tables end with the process. */
  readonly isVolatile?: boolean;
  /**
   * Opens a table with the result of some `write`, not necessarily the last. It is empty if it is missing, damaged or
   * doubtful. A name is opened once, unless its table was removed since.
   *
   * @param name - a valid segment of a file name
   * @param onDamage - called if the engine finds damage by itself, after the table was opened
   */
  open(name: string, onDamage?: (error: DamagedStore) => void): Promise<Table>;
  /** Removes all other tables, open or not, and leaves none of their bytes. None of them is being written. */
  keepOnly(names: readonly string[]): Promise<void>;
  /** No table is being written. */
  close(): Promise<void>;
}

/** The code units of a key are U+0001 to U+D7FF, which JavaScript and UTF-8 put in the same order. */
export type Entry = readonly [key: string, value: Uint8Array];

/** Without a value it deletes the key, which need not exist. */
export type Put = readonly [key: string, value: Uint8Array | undefined];

export interface Scan {
  /** Included. */
  readonly from: string;
  /** Not included. */
  readonly to: string;
  /** Begins with the highest key. */
  readonly isBackward?: boolean | undefined;
  /** The most entries. At least 1. */
  readonly count: number;
}

/** A scan may end with the entry by which its values have this size. */
export const SCAN_BYTES: number = 256 * 1024;

/** Values can be as large as a record. Nobody changes one that a read has returned. */
export interface Table {
  get(key: string): Uint8Array | undefined;
  /** With fewer than `count` entries, and less than `SCAN_BYTES`, the range has no more. */
  scan(scan: Scan): Entry[];
  /**
   * Writes all or nothing, also across a crash, and holds the thread only briefly at a time. Until it settles, reads may
   * see any part of it, and no other call changes the table.
   *
   * @param puts - in the order of their keys. Each is encoded when it is taken, and its bytes may change after the write.
   * @param hasTime - while it holds, nobody waits, and the write should leave the processor to others
   */
  write(puts: Iterable<Put>, hasTime?: () => boolean): Promise<void>;
  /** Resolves when no file has a key or a value that was deleted or replaced. It does not cost by the size of the table. */
  erase(): Promise<void>;
  /** Empties the table, even a damaged one, and leaves none of its bytes. Nothing is read meanwhile. */
  clear(): Promise<void>;
}

/** A table has damaged or missing bytes. Its owner clears it, and applies the log again. */
export class DamagedStore extends Error {
  override readonly name = 'DamagedStore';
}

/** A write has failed because the storage that the table shares with the log is full. Only a smaller log makes space. */
export class NoSpaceForStore extends Error {}
