/**
 * A journal that speeds up appends when a broker stores its files in IndexedDB. Appending directly to a file
 * (extents.ts) takes several IndexedDB requests, whereas appending to the journal takes only one. When the journal is
 * full, a single transaction moves its contents to the files. Until then, reads use a copy of the journal in memory.
 */
import { appendBytes, concat } from './extents.ts';
import { ignoreRejection, type WriteTransaction } from './schema.ts';

/** The journal is emptied before it gets larger. The next owner reads at most this much when it opens the database. */
export const JOURNAL_BYTES_MAX = 4 * 1024 * 1024;

export interface JournalEntry {
  readonly name: string;
  readonly position: number;
  /** In a buffer of its own, which does not change any more. */
  readonly bytes: Uint8Array;
}

/** The bytes [start, end) at the end of a file, which are still in the journal. */
export interface JournalTail {
  readonly start: number;
  readonly end: number;
  /** May contain more values, which begin at `end` or later. */
  readonly values: readonly Uint8Array[];
}

/** This owner's part of the journal, in memory. */
export class Journal {
  readonly #files = new Map<string, { start: number; end: number; values: Uint8Array[] }>();
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns a snapshot, which later changes of the journal do not affect. */
  tailOf(name: string): JournalTail | undefined {
    const tail = this.#files.get(name);
    return tail && { ...tail };
  }

  /** Returns the size of each file that has bytes in the journal. */
  sizes(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.#files, ([name, { end }]) => [name, end]));
  }

  add(entries: readonly JournalEntry[]): void {
    for (const { name, position, bytes } of entries) {
      const end = position + bytes.length;
      const known = this.#files.get(name);
      if (known === undefined) this.#files.set(name, { start: position, end, values: [bytes] });
      else {
        known.values.push(bytes);
        known.end = end;
      }
      this.#sizeBytes += bytes.length;
    }
  }

  forget(name: string): void {
    const tail = this.#files.get(name);
    if (tail === undefined) return;
    this.#files.delete(name);
    this.#sizeBytes -= tail.end - tail.start;
  }

  clear(): void {
    this.#files.clear();
    this.#sizeBytes = 0;
  }

  /**
   * Moves all bytes to the extents in large values, followed by `entries`, which are not in the journal. Separate
   * appends to the extents would need several requests each.
   */
  async moveToFiles(
    transaction: WriteTransaction,
    owner: number,
    entries: readonly JournalEntry[],
  ): Promise<void> {
    const files = new Map(Array.from(this.#files, ([name, tail]) => [name, { ...tail }]));
    for (const { name, position, bytes } of entries) {
      const { start, values } = files.get(name) ?? { start: position, values: [] };
      files.set(name, { start, end: position + bytes.length, values: [...values, bytes] });
    }
    ignoreRejection(transaction.objectStore('journal').delete(journalKeys(owner)));
    await moveToExtents(transaction, files);
  }
}

/**
 * The keys of an owner's part of the journal, or of one file in it. Each owner of the volume has its own part, which is
 * identified by the owner's number.
 */
export const journalKeys = (owner: number, name?: string): IDBKeyRange =>
  name === undefined
    ? IDBKeyRange.bound([owner], [owner, []])
    : IDBKeyRange.bound([owner, name], [owner, name, []]);

/** Returns up to `length` bytes from `position` on, which must be at least `start`. They belong to the caller. */
export function readTail({ start, end, values }: JournalTail, position: number, length: number) {
  const bytes = new Uint8Array(Math.max(0, Math.min(length, end - position)));
  let at = start - position;
  for (const value of values) {
    if (at >= bytes.length) break;
    const from = Math.max(0, -at);
    if (from < value.length) bytes.set(value.subarray(from, bytes.length - at), at + from);
    at += value.length;
  }
  return bytes;
}

/**
 * Moves the bytes of the previous owner to the extents, and empties the whole journal. The same transaction stores the
 * number of the new owner.
 *
 * If the previous owner only hangs, it may append more bytes later. These bytes are ignored, and deleted when the owner
 * changes again.
 */
export async function recoverJournal(
  transaction: WriteTransaction,
  predecessor: number,
): Promise<void> {
  const store = transaction.objectStore('journal');
  const part = journalKeys(predecessor);
  const [keys, values] = await Promise.all([store.getAllKeys(part), store.getAll(part)]);
  const journal = new Journal();
  journal.add(keys.map(([, name, position], i) => ({ name, position, bytes: values[i]! })));
  ignoreRejection(store.clear());
  await journal.moveToFiles(transaction, predecessor, []);
}

async function moveToExtents(
  transaction: WriteTransaction,
  files: ReadonlyMap<string, JournalTail>,
): Promise<void> {
  for (const [name, { start, end, values }] of files) {
    ignoreRejection(transaction.objectStore('files').put(end, name));
    const bytes = values.length === 1 ? values[0]! : concat(values, end - start);
    await appendBytes(transaction, name, start, bytes);
  }
}
