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
import { LogClosedError, assert } from './errors.ts';

export class OpenFiles {
  readonly #openMax: number;
  /** The least recently used one first. */
  readonly #open = new Set<LogFile>();
  #latest: LogFile | undefined;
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

  /** Must be called when a file has lost its last user, or was closed. */
  changed(file: LogFile): void {
    // To move the same file again and again would leave garbage for each write.
    if (file !== this.#latest || !file.isUnused) this.#open.delete(file);
    this.#latest = file.isUnused ? file : undefined;
    if (!file.isUnused) return;
    this.#open.add(file);
    this.#wakeNext();
  }

  /** One with unsynced bytes only if there is no other. */
  #firstUnused(): LogFile | undefined {
    let unsynced: LogFile | undefined;
    for (const file of this.#open)
      if (file.isIdle) return file;
      else if (file.isUnused) unsynced ??= file;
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
    return this.#useAtOnce((file) => file.append(chunks, mayJournal));
  }

  sync(): Promise<void> {
    return this.#useAtOnce((file) => file.sync());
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
    assert(this.#pins > 0, `${this.name} was unpinned more often than it was pinned`);
    this.#pins--;
  }

  /** Waits for the current users, then closes the file. It can be opened again. */
  async close(): Promise<void> {
    while (this.#users > 0) await new Promise<void>((resolve) => this.#whenUnused.push(resolve));
    const file = this.#file;
    if (file === undefined) return this.#closing;
    this.#file = this.#opened = undefined;
    this.#openFiles.changed(this);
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

  /** As `use`, with fewer promises if the file is open and there is nobody to overtake. `work` must not throw. */
  #useAtOnce(work: (file: AppendFile) => Promise<void>): Promise<void> {
    if (this.#opened === undefined || this.#users > 0 || this.#isGone) return this.use(work);
    this.#users++;
    const done = work(this.#opened);
    done.then(this.#leave, this.#leave);
    return done;
  }

  readonly #leave = (): void => {
    if (--this.#users > 0) return;
    this.#openFiles.changed(this);
    const waiting = this.#whenUnused;
    if (waiting.length === 0) return;
    this.#whenUnused = [];
    for (const resume of waiting) resume();
  };
}
