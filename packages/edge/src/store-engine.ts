/** Keeps the store of rooms in the object's own SQLite (docs/internals/edge.md#the-store-of-rooms). */
import { assertFileName } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { DamagedStore, NoSpaceForStore, SCAN_BYTES } from '@odradek/rooms/store';
import type { Engine, Entry, Put, Scan, Table } from '@odradek/rooms/store';
import type { DurableObjectStorageLike } from '@odradek/storage/durable-object';

/** A larger entry would get a page of 4 KiB for itself, and be read whole whenever a search compares its key. */
const INLINE_BYTES_MAX = 960;
/** Cloudflare accepts rows of up to 2 MB. */
const PIECE_BYTES = 1024 * 1024;
const SCAN_STEP = 256;
const PREFIX = 'odradek_store/';
/**
 * A version from before the store would erase records and leave their copies here. It removes this file at its start,
 * as an unused index, and a trigger then empties the tables.
 */
const ROLLBACK_FILE = '~derived/store';

type Row = Readonly<Record<string, unknown>>;

/**
 * @param storage - a volume must have been opened on it before
 * @param quotaBytes - a write fails if it makes the whole database grow beyond this
 * @param reserveOf - by how many bytes the store with this name may exceed the quota
 */
export function openObjectEngine(
  storage: DurableObjectStorageLike,
  quotaBytes: number,
  reserveOf: (name: string) => number = () => 0,
): Engine {
  const query = `SELECT name FROM sqlite_master WHERE name GLOB '${PREFIX}*'`;
  const schema = (): string[] =>
    Array.from(storage.sql.exec(query).toArray(), ({ name }) => String(name).split('/')[1]!);
  let found = schema();
  return {
    async open(name) {
      const id = idOf(name);
      const parts = found.filter((each) => each === id).length;
      const table = new ObjectTable(storage, id, quotaBytes + reserveOf(name), parts > 0);
      // An export can have left out one of the two tables, or the trigger.
      if (parts < 3) await table.clear();
      return table;
    },
    async keepOnly(names) {
      const kept = new Set(names.map(idOf));
      found = found.filter((id) => kept.has(id));
      for (const id of new Set(schema()))
        if (!kept.has(id)) await new ObjectTable(storage, id, quotaBytes, true).clear();
    },
    async close() {},
  };
}

/** SQL ignores the case of names. */
function idOf(name: string): string {
  assertFileName(name);
  return name.replaceAll(/[A-Z]/g, '^$&');
}

/** An entry has its value in `bytes`, or in the pieces from `first` to `last`. */
class ObjectTable implements Table {
  readonly #storage: DurableObjectStorageLike;
  readonly #quotaBytes: number;
  readonly #entries: string;
  readonly #pieces: string;
  readonly #trigger: string;
  /** The first write creates it, so that reading writes no row. */
  #exists: boolean;

  constructor(storage: DurableObjectStorageLike, id: string, quotaBytes: number, exists: boolean) {
    this.#storage = storage;
    this.#quotaBytes = quotaBytes;
    this.#entries = `"${PREFIX}${id}/entries"`;
    this.#pieces = `"${PREFIX}${id}/pieces"`;
    this.#trigger = `"${PREFIX}${id}/rollback"`;
    this.#exists = exists;
  }

  get(key: string): Uint8Array | undefined {
    if (!this.#exists) return undefined;
    const [row] = this.#run(`SELECT bytes, first, last FROM ${this.#entries} WHERE key = ?`, key);
    return row && this.#valueOf(row);
  }

  scan({ from, to, isBackward, count }: Scan): Entry[] {
    if (!this.#exists) return [];
    const query = `SELECT * FROM ${this.#entries} WHERE key >= ? AND key < ? ORDER BY key ${isBackward ? 'DESC' : ''} LIMIT ?`;
    const entries: Entry[] = [];
    for (let bytes = 0; ;) {
      const rows = this.#run(query, from, to, Math.min(SCAN_STEP, count - entries.length));
      for (const row of rows) {
        const value = this.#valueOf(row);
        entries.push([row['key'] as string, value]);
        bytes += value.length;
        if (entries.length === count || bytes >= SCAN_BYTES) return entries;
      }
      if (rows.length < SCAN_STEP) return entries;
      if (isBackward) to = entries.at(-1)![0];
      else from = `${entries.at(-1)![0]}\u0001`;
    }
  }

  async write(puts: Iterable<Put>): Promise<void> {
    const { sql } = this.#storage;
    this.#storage.transactionSync(() => {
      const limitBytes = Math.max(this.#quotaBytes, sql.databaseSize ?? 0);
      if (!this.#exists) this.#create();
      this.#run('INSERT OR IGNORE INTO odradek_files VALUES (?, 0)', ROLLBACK_FILE);
      for (const [key, value] of puts) this.#put(key, value);
      if ((sql.databaseSize ?? 0) > limitBytes)
        throw new NoSpaceForStore(
          "the object's storage is full: it has no room for the store of rooms",
        );
    });
    this.#exists = true;
  }

  /** The database's file is Cloudflare's, so this can do no more than the log's erasure does. */
  erase(): Promise<void> {
    return this.#storage.sync();
  }

  /** Deleting would be billed by the row. */
  async clear(): Promise<void> {
    if (!this.#exists) return;
    this.#storage.transactionSync(() => {
      this.#run(`DROP TRIGGER IF EXISTS ${this.#trigger}`);
      for (const table of [this.#entries, this.#pieces]) this.#run(`DROP TABLE IF EXISTS ${table}`);
    });
    this.#exists = false;
  }

  /** Neither table has an index, whose rows would be billed too. */
  #create(): void {
    this.#run(
      `CREATE TABLE ${this.#entries} (key TEXT PRIMARY KEY, bytes BLOB, first INTEGER, last INTEGER) WITHOUT ROWID`,
    );
    this.#run(`CREATE TABLE ${this.#pieces} (id INTEGER PRIMARY KEY, bytes BLOB)`);
    this.#run(
      `CREATE TRIGGER ${this.#trigger} AFTER DELETE ON odradek_files WHEN old.name = '${ROLLBACK_FILE}'
        BEGIN DELETE FROM ${this.#entries}; DELETE FROM ${this.#pieces}; END`,
    );
  }

  #put(key: string, value: Uint8Array | undefined): void {
    const [old] = this.#run(`SELECT first, last FROM ${this.#entries} WHERE key = ?`, key);
    if (old?.['first'])
      this.#run(`DELETE FROM ${this.#pieces} WHERE id BETWEEN ? AND ?`, old['first'], old['last']);
    if (value === undefined)
      return void this.#run(`DELETE FROM ${this.#entries} WHERE key = ?`, key);
    const insert = `INSERT OR REPLACE INTO ${this.#entries} VALUES`;
    if (value.length <= Math.max(0, INLINE_BYTES_MAX - key.length))
      return void this.#run(`${insert} (?, ?, NULL, NULL)`, key, value);
    for (let at = 0; at < value.length; at += PIECE_BYTES)
      this.#run(
        `INSERT INTO ${this.#pieces} VALUES (NULL, ?)`,
        value.subarray(at, at + PIECE_BYTES),
      );
    const further = Math.ceil(value.length / PIECE_BYTES) - 1;
    this.#run(`${insert} (?, NULL, last_insert_rowid() - ?, last_insert_rowid())`, key, further);
  }

  #valueOf(row: Row): Uint8Array {
    const { first, last } = row;
    if (first === null) return bytesOf(row);
    const query = `SELECT bytes FROM ${this.#pieces} WHERE id BETWEEN ? AND ? ORDER BY id`;
    const pieces = this.#run(query, first, last);
    if (pieces.length <= Number(last) - Number(first))
      throw new DamagedStore(`${this.#pieces} lacks a piece of a value`);
    return joined(pieces.map(bytesOf));
  }

  #run(query: string, ...bindings: readonly unknown[]): readonly Row[] {
    try {
      return this.#storage.sql.exec(query, ...bindings).toArray();
    } catch (cause) {
      if (!/no such table|SQLITE_CORRUPT/.test(String(cause))) throw cause;
      throw new DamagedStore(String(cause), { cause });
    }
  }
}

const bytesOf = ({ bytes }: Row): Uint8Array => new Uint8Array(bytes as ArrayBuffer);
