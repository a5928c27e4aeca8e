/**
 * Writes a broker's files to IndexedDB, one transaction at a time. Appends that arrive during a transaction are queued,
 * and the next transaction writes them together (group commit). This pays off because a commit takes about a
 * millisecond, almost regardless of its size.
 */
import type { Database } from './database.ts';
import { volumeError } from './errors.ts';
import { EXTENT_BYTES, EXTENT_VALUES_MAX, appendBytes, concat, truncateBytes } from './extents.ts';
import {
  JOURNAL_BYTES_MAX,
  Journal,
  journalKeys,
  readTail,
  type JournalEntry,
  type JournalTail,
} from './journal.ts';
import { ignoreRejection } from './schema.ts';
import type {
  Append,
  Change,
  Sync,
  Truncate,
  WritableFile,
  Write,
  WriteRequest,
} from './write-requests.ts';

/** A transaction accepts appends up to this size. A larger append gets a transaction of its own. */
const GROUP_BYTES_MAX = 1024 * 1024;
/**
 * A group of at least this size is written to the extents directly and not to the journal, because values of this size
 * need no sealing later.
 */
const DIRECT_BYTES_MIN = EXTENT_BYTES / EXTENT_VALUES_MAX;

export class GroupWriter {
  readonly #database: Database;
  readonly #journal = new Journal();
  #queue: Write[] = [];
  #running: Promise<void> | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  run(request: WriteRequest): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ ...request, resolve, reject });
      this.#running ??= this.#drain();
    });
  }

  /** Resolves when the queue is empty. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Returns the bytes at the end of a file that are still in the journal. */
  tailOf(name: string): JournalTail | undefined {
    return this.#journal.tailOf(name);
  }

  /** Returns the sizes of the files that have bytes in the journal. */
  journalledSizes(): ReadonlyMap<string, number> {
    return this.#journal.sizes();
  }

  async #drain(): Promise<void> {
    // Further calls of the same synchronous code share the transaction.
    await undefined;
    while (this.#queue.length > 0) {
      const [head] = this.#queue;
      if (head!.kind === 'truncate') {
        this.#queue.shift();
        await this.#truncate(head!);
      } else if (head!.kind === 'change') {
        this.#queue.shift();
        await this.#change(head!);
      } else await this.#writeGroup(this.#takeGroup());
    }
    this.#running = undefined;
  }

  /** Takes appends and syncs from the queue, up to the next truncate or change or the size limit of a transaction. */
  #takeGroup(): (Append | Sync)[] {
    const group: (Append | Sync)[] = [];
    let bytes = 0;
    for (const write of this.#queue) {
      if (write.kind === 'truncate' || write.kind === 'change') break;
      if (write.kind === 'append') {
        bytes += write.length;
        if (bytes > GROUP_BYTES_MAX && bytes > write.length) break;
      }
      group.push(write);
    }
    this.#queue = this.#queue.slice(group.length);
    return group;
  }

  /**
   * If a transaction with several files fails, each file is written again in a transaction of its own. So if there is
   * no space for the data of one file, the other files can still be written. The appends of one file in one transaction
   * are written together or not at all.
   */
  async #writeGroup(group: readonly (Append | Sync)[]): Promise<void> {
    const byFile = new Map<WritableFile, Append[]>();
    for (const write of group) {
      if (write.kind === 'sync' || write.file.writeError(write.epoch) !== undefined) continue;
      const appends = byFile.get(write.file);
      if (appends === undefined) byFile.set(write.file, [write]);
      else appends.push(write);
    }
    const parts = [...byFile.values()];
    if (parts.length > 0) {
      const failure = await this.#commit(parts);
      if (failure !== undefined && parts.length > 1) {
        for (const part of parts) this.#failed(part, await this.#commit([part]));
      } else for (const part of parts) this.#failed(part, failure);
    }
    // The promises settle in the order of the calls.
    for (const { file, epoch, resolve, reject } of group) {
      const error = file.writeError(epoch);
      if (error === undefined) resolve();
      else reject(error);
    }
  }

  /** Writes the appends in one transaction. Returns the error if it fails. */
  async #commit(parts: readonly (readonly Append[])[]): Promise<unknown> {
    const entries = parts.map(entryOf);
    const sizeBytes = entries.reduce((sum, { bytes }) => sum + bytes.length, 0);
    const journal = this.#journal;
    try {
      if (sizeBytes < DIRECT_BYTES_MIN && journal.sizeBytes + sizeBytes <= JOURNAL_BYTES_MAX) {
        await this.#database.writeJournal(entries);
        journal.add(entries);
      } else {
        await this.#database.change((transaction, owner) =>
          journal.moveToFiles(transaction, owner, entries),
        );
        journal.clear();
      }
    } catch (error) {
      return error;
    }
    return undefined;
  }

  #failed(appends: readonly Append[], failure: unknown): void {
    if (failure === undefined) return;
    const { file, epoch, position } = appends[0]!;
    file.failEpoch(epoch, position, volumeError(failure, `append to ${file.name}`, file.name));
  }

  async #truncate({
    file,
    epoch,
    sizeBytes,
    previousSizeBytes,
    resolve,
    reject,
  }: Truncate): Promise<void> {
    try {
      const error = file.truncateError(sizeBytes, previousSizeBytes);
      if (error !== undefined) throw error;
      const tail = this.#journal.tailOf(file.name);
      await this.#database.change(async (transaction, owner) => {
        ignoreRejection(transaction.objectStore('files').put(sizeBytes, file.name));
        ignoreRejection(transaction.objectStore('journal').delete(journalKeys(owner, file.name)));
        if (tail !== undefined && sizeBytes > tail.start) {
          const kept = readTail(tail, tail.start, sizeBytes - tail.start);
          await appendBytes(transaction, file.name, tail.start, kept);
        } else await truncateBytes(transaction, file.name, sizeBytes);
      });
    } catch (error) {
      const cause = volumeError(error, `truncate of ${file.name}`, file.name);
      file.failEpoch(epoch, previousSizeBytes, cause);
      return reject(cause);
    }
    this.#journal.forget(file.name);
    file.truncated();
    resolve();
  }

  async #change({ what, name, work, resolve, reject }: Change): Promise<void> {
    try {
      await this.#database.change(async (transaction, owner) => {
        ignoreRejection(transaction.objectStore('journal').delete(journalKeys(owner, name)));
        await work(transaction);
      });
    } catch (error) {
      return reject(volumeError(error, what, name));
    }
    this.#journal.forget(name);
    resolve();
  }
}

function entryOf(appends: readonly Append[]): JournalEntry {
  const { file, position } = appends[0]!;
  const chunks = appends.flatMap((append) => append.chunks);
  const length = appends.reduce((sum, append) => sum + append.length, 0);
  return { name: file.name, position, bytes: concat(chunks, length) };
}
