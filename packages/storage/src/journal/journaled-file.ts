/** An open file whose syncs use the journal if it has all the bytes that are not durable yet. */
import type { AppendFile } from '@odradek/ports';
import { closedError, countError, growthError } from '../volume-errors.ts';
import type { Commit } from './block-writer.ts';
import { Changes } from './changes.ts';
import type { BlockFile } from './journal-disk.ts';
import type { Journal } from './journal.ts';
import { LaggingEnd, type SpareBlocks } from './lagging-end.ts';

const APPENDED = Promise.resolve();

/** What the file needs from its volume. */
export interface FileHost {
  readonly journal: Journal;
  readonly removals: Changes;
  readonly spareBlocks: SpareBlocks;
  /** As `JournalFiles.allocationBytes`. 0 while no file may lag behind the journal. */
  blockBytes(): number;
  closed(name: string): void;
}

export class JournaledFile implements AppendFile {
  readonly name: string;
  readonly end: LaggingEnd;
  readonly #file: AppendFile;
  readonly #host: FileHost;
  /** Appends without an entry, and failures, which the next sync has to report. */
  readonly #bypasses = new Changes();
  /** A crash could undo an unsynced truncation, and a replay would then mix old and new bytes. */
  readonly #truncations = new Changes();
  /** Of the latest entry. Commits become durable in their order. */
  #commit: Commit | undefined;
  /** The latest append that may still get an entry. */
  #appending: Promise<void> | undefined;
  /**
   * Set while a truncation waits for the journal to be drained. Later calls wait behind it. If the drain fails, the
   * size becomes undefined, and they fail until the next truncation.
   */
  #held: { sizeBytes: number | undefined; last: Promise<unknown> } | undefined;
  /** The syncs and reads that may still call the file. */
  #calls = 0;
  #whenIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(file: BlockFile, host: FileHost) {
    this.name = file.name;
    this.end = new LaggingEnd(file, host.spareBlocks, (cause) =>
      host.journal.fail(file.name, cause),
    );
    this.#file = file;
    this.#host = host;
  }

  get sizeBytes(): number {
    return this.#held?.sizeBytes ?? this.#file.sizeBytes + this.end.length;
  }

  append(chunks: readonly Uint8Array[], mayJournal = false): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(closedError(this.name, this.name));
    if (this.#held === undefined)
      return mayJournal && this.#appendToJournalOnly(chunks)
        ? APPENDED
        : this.#appendToFile(chunks, mayJournal);
    if (this.#held.sizeBytes !== undefined)
      for (const chunk of chunks) this.#held.sizeBytes += chunk.length;
    return this.#behindHeld(() => this.#appendToFile(chunks, false));
  }

  read(position: number, length: number): Promise<Uint8Array> {
    if (this.#closing !== undefined) return Promise.reject(closedError(this.name, this.name));
    const writing = this.end.write();
    if (writing === undefined) return this.#file.read(position, length);
    return this.#counted(writing.then(() => this.#file.read(position, length)));
  }

  truncate(sizeBytes: number): Promise<void> {
    const { name } = this;
    const error =
      this.#closing === undefined
        ? (countError(name, name, 'size', sizeBytes) ??
          growthError(name, name, this.sizeBytes, sizeBytes))
        : closedError(name, name);
    if (error !== undefined) return Promise.reject(error);
    const { journal } = this.#host;
    // From now on, an append in progress gets no entry.
    this.#truncations.add();
    this.end.reachedBytes = 0;
    if (this.#held === undefined && journal.entriesOf(name) === undefined)
      return this.#file.truncate(sizeBytes);
    if (this.#held?.sizeBytes === undefined) this.#held = { sizeBytes, last: journal.drain() };
    else this.#held.sizeBytes = sizeBytes;
    return this.#behindHeld(() => {
      this.#truncations.add();
      return this.#file.truncate(sizeBytes);
    });
  }

  sync(): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(closedError(this.name, this.name));
    if (this.#held !== undefined) return this.#behindHeld(() => this.#flush());
    if (this.#appending !== undefined)
      return this.#counted(this.#appending.then(() => this.#sync()));
    return this.#sync();
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  #appendToFile(chunks: readonly Uint8Array[], mayJournal: boolean): Promise<void> {
    void this.end.write();
    if (!mayJournal || this.#truncations.areUnsynced) {
      this.#bypasses.add();
      return this.#file.append(chunks);
    }
    const position = this.#file.sizeBytes;
    const truncations = this.#truncations.count;
    const written = this.#file.append(chunks);
    const length = this.#file.sizeBytes - position;
    const appending: Promise<void> = written.then(
      () => {
        if (this.#appending === appending) this.#appending = undefined;
        const { journal, removals } = this.#host;
        const commit =
          removals.areUnsynced || this.#truncations.count !== truncations
            ? undefined
            : journal.appended(this.name, position, chunks, length);
        if (commit === undefined) this.#bypasses.add();
        else this.#commit = commit;
      },
      (error: unknown) => {
        if (this.#appending === appending) this.#appending = undefined;
        this.#bypasses.add();
        throw error;
      },
    );
    return (this.#appending = appending);
  }

  /** Returns false if the bytes cannot lag, or the journal refuses them. */
  #appendToJournalOnly(chunks: readonly Uint8Array[]): boolean {
    if (this.#appending !== undefined || !this.#isInJournal) return false;
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    const blockBytes = this.#host.blockBytes();
    const position = this.end.positionFor(length, blockBytes);
    if (position === undefined) return false;
    const commit = this.#host.journal.appendedIfOpen(this.name, position, chunks, length);
    if (commit === undefined) return false;
    this.#commit = commit;
    this.end.add(chunks, position + length, blockBytes);
    return true;
  }

  /** Whether the journal has all changes that have ended and are not durable. */
  get #isInJournal(): boolean {
    return (
      !this.#bypasses.areUnsynced &&
      !this.#truncations.areUnsynced &&
      !this.#host.removals.areUnsynced
    );
  }

  /** Makes the appends that have ended durable: by the journal if it has them all, and otherwise by a flush. */
  #sync(): Promise<void> {
    if (!this.#isInJournal || this.#commit === undefined) return this.#counted(this.#flush());
    this.#calls += 1;
    return this.#commit.durable().then(this.#committed);
  }

  readonly #committed = (isDurable: boolean): Promise<void> | undefined => {
    const flushed = isDurable ? undefined : this.#counted(this.#flush());
    if (--this.#calls === 0) this.#whenIdle?.();
    return flushed;
  };

  /** Keeps the file open until the call has ended. */
  async #counted<T>(call: Promise<T>): Promise<T> {
    this.#calls += 1;
    try {
      return await call;
    } finally {
      if (--this.#calls === 0) this.#whenIdle?.();
    }
  }

  async #flush(): Promise<void> {
    const { removals } = this.#host;
    // If the flush fails, the next sync comes here again.
    const bypasses = this.#bypasses.add();
    const truncations = this.#held === undefined ? this.#truncations.count : 0;
    const removed = removals.count;
    void this.end.write();
    await this.#file.sync();
    this.#bypasses.synced(bypasses);
    this.#truncations.synced(truncations);
    removals.synced(removed);
  }

  /** Makes the call when the journal is drained. */
  #behindHeld(call: () => Promise<void>): Promise<void> {
    const held = this.#held!;
    // In an array, so that the next call does not wait for the end of this one.
    const last: Promise<Promise<void>[]> = held.last.then(
      () => {
        if (held.last === last) this.#held = undefined;
        return [call()];
      },
      (error: unknown) => {
        held.sizeBytes = undefined;
        throw error;
      },
    );
    held.last = last;
    return last.then(([done]) => done);
  }

  async #close(): Promise<void> {
    if (this.#held !== undefined || this.#appending !== undefined)
      await Promise.allSettled([this.#held?.last, this.#appending]);
    if (this.#calls > 0) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    try {
      if (!this.end.isWritten) await this.end.write();
      await this.#host.journal.closing(this.name);
    } finally {
      await this.#file.close().finally(() => this.#host.closed(this.name));
    }
  }
}
