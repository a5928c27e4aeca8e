/**
 * Limits the number of open files, because a broker can have more segments than file handles. A file is opened when it
 * is needed, and closed when another file needs its handle. If all handles are in use, a caller has to wait before it
 * can open another file.
 *
 * Invariants:
 *
 * - A file has at most one handle, and is closed only while no operation is using the file.
 * - Written bytes are synced on the handle that wrote them, because a sync on another handle might not report a write
 *   error. So a file with unsynced bytes is synced before it is closed.
 */
import type { AppendFile, FilePatch, Volume } from '@odradek/ports';
import { BrokenInvariantError, LogClosedError } from './errors.ts';

/**
 * An entry in a circular list of files. Each write moves an entry. A Set would then replace its table again and again,
 * and these tables would fill the old heap.
 */
class Entry {
  readonly file: LogFile | undefined;
  older: Entry = this;
  newer: Entry = this;

  constructor(file: LogFile | undefined) {
    this.file = file;
  }

  /** Takes the entry out of its list, and puts it in front of `next` if there is one. */
  moveBefore(next: Entry | undefined): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
    this.older = next?.older ?? this;
    this.newer = next ?? this;
    this.older.newer = this;
    this.newer.older = this;
  }
}

export class OpenFiles {
  readonly #openMax: number;
  /** Marks both ends of the list of open files. The least recently used file follows it. */
  readonly #ends = new Entry(undefined);
  /** Number of files that are open or opening. */
  #handles = 0;
  /** Callers that wait for a handle, in the order of their calls. */
  readonly #waiting: (() => void)[] = [];

  constructor(openMax: number) {
    this.#openMax = Math.max(1, openMax);
  }

  get count(): number {
    return this.#handles;
  }

  /** Waits for a free handle. Closes the least recently used file if necessary. */
  async acquireHandle(): Promise<void> {
    while (this.#handles >= this.#openMax) {
      const idle = this.#firstUnused();
      // A failed sync or close is reported to the next user of the file, because the volume remembers the error.
      if (idle !== undefined) await idle.yieldHandle().catch(() => {});
      else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    this.#handles++;
  }

  releaseHandle(): void {
    this.#handles--;
    this.#wakeNext();
  }

  /** Must be called when an open file has lost its last user. */
  used(entry: Entry): void {
    entry.moveBefore(this.#ends);
    if (this.#waiting.length > 0) this.#wakeNext();
  }

  /** One with unsynced bytes only if there is no other. */
  #firstUnused(): LogFile | undefined {
    let unsynced: LogFile | undefined;
    for (let entry = this.#ends.newer; entry.file !== undefined; entry = entry.newer)
      if (entry.file.isIdle) return entry.file;
      else if (entry.file.isUnused) unsynced ??= entry.file;
    return unsynced;
  }

  /** One handle is enough for one caller. */
  #wakeNext(): void {
    this.#waiting.shift()?.();
  }
}

export class LogFile {
  readonly name: string;
  readonly #volume: Volume;
  readonly #openFiles: OpenFiles;
  readonly #entry: Entry = new Entry(this);
  /**
   * The promise is kept while the file is open. All users await it in call order, so that a sync never overtakes an
   * append.
   */
  #file: Promise<AppendFile> | undefined;
  /** What `#file` has resolved to. */
  #opened: AppendFile | undefined;
  #closing: Promise<void> | undefined;
  #overwriting: Promise<void> | undefined;
  #users = 0;
  #pins = 0;
  #isGone = false;
  #whenUnused: (() => void)[] = [];

  constructor(name: string, volume: Volume, openFiles: OpenFiles) {
    this.name = name;
    this.#volume = volume;
    this.#openFiles = openFiles;
  }

  get isUnused(): boolean {
    return this.#users === 0 && this.#file !== undefined;
  }

  /** The file has no users and no unsynced bytes. */
  get isIdle(): boolean {
    return this.#pins === 0 && this.isUnused;
  }

  /**
   * Runs `work` with the open file. The file stays open until `work` is done. Creates the file if it does not exist.
   */
  async use<T>(work: (file: AppendFile) => Promise<T>): Promise<T> {
    while (this.#overwriting !== undefined) await this.#overwriting;
    if (this.#isGone) throw new LogClosedError(this.name);
    this.#users++;
    try {
      return await work((this.#opened = await (this.#file ??= this.#open())));
    } finally {
      this.#leave();
    }
  }

  append(chunks: readonly Uint8Array[], mayJournal?: boolean): Promise<void> {
    const file = this.#enterAtOnce();
    if (file === undefined) return this.use((opened) => opened.append(chunks, mayJournal));
    return this.#leaveAfter(file.append(chunks, mayJournal));
  }

  sync(): Promise<void> {
    const file = this.#enterAtOnce();
    if (file === undefined) return this.use((opened) => opened.sync());
    return this.#leaveAfter(file.sync());
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.use((file) => file.read(position, length));
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.use((file) => file.truncate(sizeBytes));
  }

  /** For a file without appends, on a volume that can overwrite. A read sees all of the patches or none. */
  overwrite(patches: readonly FilePatch[]): Promise<void> {
    const done = this.close().then(() => this.#volume.overwrite!(this.name, patches));
    const end = (): void => (this.#overwriting = undefined);
    this.#overwriting = done.then(end, end);
    return done;
  }

  /**
   * Closes the file because another file needs its handle. Unsynced bytes are synced first, on the handle that wrote
   * them.
   */
  async yieldHandle(): Promise<void> {
    try {
      if (this.#pins > 0) await this.sync();
    } finally {
      await this.close();
    }
  }

  /** Keeps the file open until `unpin`, unless another file needs its handle. */
  pin(): void {
    this.#pins++;
  }

  unpin(): void {
    if (this.#pins === 0)
      throw new BrokenInvariantError(`${this.name} was unpinned more often than it was pinned`);
    this.#pins--;
  }

  /** Waits for the current users, then closes the file. It can be opened again. */
  async close(): Promise<void> {
    while (this.#users > 0) await new Promise<void>((resolve) => this.#whenUnused.push(resolve));
    const file = this.#file;
    if (file === undefined) return this.#closing;
    this.#file = this.#opened = undefined;
    this.#entry.moveBefore(undefined);
    this.#closing = file
      .then((open) => open.close())
      .finally(() => {
        this.#closing = undefined;
        this.#openFiles.releaseHandle();
      });
    return this.#closing;
  }

  /** Closes the file permanently. */
  async retire(): Promise<void> {
    this.#isGone = true;
    await this.close();
  }

  /** Waits for the current users, then deletes the file. */
  async remove(): Promise<void> {
    await this.retire();
    await this.#volume.remove(this.name);
  }

  async #open(): Promise<AppendFile> {
    try {
      if (this.#closing !== undefined) await this.#closing;
      await this.#openFiles.acquireHandle();
    } catch (error) {
      this.#file = undefined;
      throw error;
    }
    try {
      return await this.#volume.open(this.name);
    } catch (error) {
      this.#file = undefined;
      this.#openFiles.releaseHandle();
      throw error;
    }
  }

  /** Begins a use without waiting, if the file is open and there is nobody to overtake. */
  #enterAtOnce(): AppendFile | undefined {
    if (this.#opened === undefined || this.#users > 0 || this.#isGone) return undefined;
    this.#users++;
    return this.#opened;
  }

  #leaveAfter(done: Promise<void>): Promise<void> {
    done.then(this.#leave, this.#leave);
    return done;
  }

  readonly #leave = (): void => {
    if (--this.#users > 0) return;
    if (this.#file !== undefined) this.#openFiles.used(this.#entry);
    const waiting = this.#whenUnused;
    if (waiting.length === 0) return;
    this.#whenUnused = [];
    for (const resume of waiting) resume();
  };
}
