/**
 * Stores files in the SQLite database of a Durable Object. One table holds the size of each file, and another holds the
 * contents, in pieces of up to 1 MiB. Each change is one transaction.
 */
import type { FileEntry } from '@odradek/ports';
import type { DurableObjectStorageLike } from './sql-storage.ts';

/** The SQLite of a Durable Object accepts values of up to 2 MB. */
const PIECE_BYTES_MAX = 1024 * 1024;
/** Sorts after all characters that are allowed in names. */
const LAST = '\u007f';

export class FileTables {
  readonly #storage: DurableObjectStorageLike;

  constructor(storage: DurableObjectStorageLike) {
    this.#storage = storage;
    this.#run(
      'CREATE TABLE IF NOT EXISTS odradek_files (name TEXT PRIMARY KEY, size INTEGER NOT NULL) WITHOUT ROWID',
    );
    this.#run(
      'CREATE TABLE IF NOT EXISTS odradek_pieces (name TEXT NOT NULL, position INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (name, position))',
    );
  }

  sizeOf(name: string): number | undefined {
    const [row] = this.#run('SELECT size FROM odradek_files WHERE name = ?', name);
    return row === undefined ? undefined : Number(row['size']);
  }

  list(prefix: string): readonly FileEntry[] {
    return this.#run(
      'SELECT name, size FROM odradek_files WHERE name >= ? AND name < ? ORDER BY name',
      prefix,
      prefix + LAST,
    ).map((row) => ({ name: String(row['name']), sizeBytes: Number(row['size']) }));
  }

  create(name: string): void {
    this.#setSize(name, 0);
  }

  /** Returns the new size. */
  append(name: string, sizeBytes: number, chunks: readonly Uint8Array[]): number {
    return this.#storage.transactionSync(() => {
      let position = sizeBytes;
      for (const piece of inPieces(chunks)) {
        this.#run('INSERT INTO odradek_pieces VALUES (?, ?, ?)', name, position, piece);
        position += piece.length;
      }
      this.#setSize(name, position);
      return position;
    });
  }

  read(name: string, position: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    const rows = this.#run(
      `SELECT position, bytes FROM odradek_pieces WHERE name = ?1 AND position < ?3 AND position >=
        (SELECT max(position) FROM odradek_pieces WHERE name = ?1 AND position <= ?2) ORDER BY position`,
      name,
      position,
      position + length,
    );
    for (const row of rows) {
      const piece = bytesOf(row['bytes']);
      const at = Number(row['position']) - position;
      const wanted = piece.subarray(Math.max(0, -at), Math.min(piece.length, length - at));
      bytes.set(wanted, Math.max(0, at));
    }
    return bytes;
  }

  truncate(name: string, sizeBytes: number): void {
    this.#storage.transactionSync(() => {
      const [last] = this.#run(
        'SELECT position, bytes FROM odradek_pieces WHERE name = ? AND position < ? ORDER BY position DESC LIMIT 1',
        name,
        sizeBytes,
      );
      this.#run('DELETE FROM odradek_pieces WHERE name = ? AND position >= ?', name, sizeBytes);
      if (last !== undefined) {
        const position = Number(last['position']);
        const kept = bytesOf(last['bytes']).slice(0, sizeBytes - position);
        this.#run(
          'UPDATE odradek_pieces SET bytes = ? WHERE name = ? AND position = ?',
          kept,
          name,
          position,
        );
      }
      this.#setSize(name, sizeBytes);
    });
  }

  replace(name: string, bytes: Uint8Array): void {
    this.#storage.transactionSync(() => {
      this.#removeRows(name);
      this.append(name, 0, [bytes]);
    });
  }

  remove(name: string): void {
    this.#storage.transactionSync(() => this.#removeRows(name));
  }

  #removeRows(name: string): void {
    this.#run('DELETE FROM odradek_pieces WHERE name = ?', name);
    this.#run('DELETE FROM odradek_files WHERE name = ?', name);
  }

  #setSize(name: string, sizeBytes: number): void {
    this.#run('INSERT OR REPLACE INTO odradek_files VALUES (?, ?)', name, sizeBytes);
  }

  #run(query: string, ...bindings: readonly unknown[]) {
    return this.#storage.sql.exec(query, ...bindings).toArray();
  }
}

const bytesOf = (value: unknown): Uint8Array =>
  value instanceof Uint8Array ? value : new Uint8Array(value as ArrayBuffer);

/** Joins the chunks to as few pieces as possible. The bytes are copied, because the caller may change them later. */
function* inPieces(chunks: readonly Uint8Array[]): Generator<Uint8Array> {
  let leftBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  let piece = new Uint8Array(Math.min(leftBytes, PIECE_BYTES_MAX));
  let filled = 0;
  for (const chunk of chunks)
    for (let from = 0; from < chunk.length;) {
      const part = chunk.subarray(from, from + piece.length - filled);
      piece.set(part, filled);
      filled += part.length;
      from += part.length;
      if (filled < piece.length) continue;
      leftBytes -= filled;
      yield piece;
      piece = new Uint8Array(Math.min(leftBytes, PIECE_BYTES_MAX));
      filled = 0;
    }
}
