/** A table in one file of SQLite. The serving thread reads it, and the writing thread changes it. */
import { existsSync } from 'node:fs';
import { mkdir, open, stat, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore, type Entry, type Put, type Scan, type Table } from '@odradek/rooms/store';
import { FILE_MODE, flushFolder, type Semaphore } from '@odradek/storage/node';
import { damaged, type Connection, type Mode } from './connection.ts';
import { getEntry, scanEntries, SCHEMA } from './entries.ts';
import { removeFiles, WAL } from './files.ts';
import { emptyDatabase, findDamagedPage } from './pages.ts';
import type { Readers } from './readers.ts';
import type { Writer, WritingThread } from './thread/thread.ts';
import { applyPuts, BEGIN, checkpoint, reserveSpace, withDescriptor } from './write.ts';

/** A larger file is read from while its pages are being checked. */
const CHECKED_FIRST_BYTES_MAX = 4 * 1024 * 1024;

export interface Shared {
  readonly readers: Readers;
  readonly thread: Pick<WritingThread, 'connect'>;
  /** A turn may open a connection and a few files. */
  readonly turns: Semaphore;
  /** For checks of large files. */
  readonly checks: Semaphore;
}

/** How the file is read, or why it cannot be. */
type State = 'absent' | Mode | Error;

export class SqliteTable implements Table {
  readonly path: string;
  readonly #shared: Shared;
  readonly #onDamage: ((error: DamagedStore) => void) | undefined;
  #state: State = 'absent';
  /** Resolves when the check of the pages has ended. A write waits for it, because it would seal a damaged page. */
  #checked: Promise<void> | undefined;

  constructor(shared: Shared, path: string, onDamage?: (error: DamagedStore) => void) {
    this.#onDamage = onDamage;
    this.#shared = shared;
    this.path = path;
  }

  /** Begins to use a file that exists, and finishes the write that a crash has cut. Resolves with the file's format. */
  async load(): Promise<unknown> {
    this.#enter('immutable');
    if (existsSync(this.path + WAL))
      await this.#shared.turns.run(() => this.#withWriter((...it) => this.#checkpoint(...it)));
    return this.reader()!.run('pragma file.user_version')?.['user_version'];
  }

  /** Checks all pages. Damage in a small file rejects, and in a large one it is reported later. */
  async check(): Promise<void> {
    if ((await stat(this.path)).size <= CHECKED_FIRST_BYTES_MAX)
      return this.#shared.turns.run(() => this.#checkPages());
    this.#checked = this.#shared.checks
      .run(() => this.#checkPages())
      .catch((error: unknown) =>
        this.#report(error instanceof DamagedStore ? error : damaged(this.path, messageOf(error))),
      );
  }

  checkPresence(): void {
    if (this.#state === 'immutable' && !existsSync(this.path))
      this.#report(new DamagedStore(`${this.path} is missing`));
  }

  get(key: string): Uint8Array | undefined {
    const reader = this.reader();
    return reader && getEntry(reader, key);
  }

  scan(scan: Scan): Entry[] {
    const reader = this.reader();
    return reader ? scanEntries(reader, scan) : [];
  }

  async write(puts: Iterable<Put>, hasTime?: () => boolean): Promise<void> {
    await this.#checked;
    await this.#shared.turns.run(async () => {
      const isNew = this.#usableState() === 'absent';
      try {
        if (isNew) await mkdir(dirname(this.path), { recursive: true, mode: 0o700 });
        if (isNew) await writeFile(this.path, emptyDatabase(), { mode: FILE_MODE });
        await this.#withWriter(async (writer, file) => {
          await this.#commit(writer, file, puts, hasTime);
          await this.#checkpoint(writer, file);
        });
      } catch (error) {
        if (isNew || this.#state instanceof DamagedStore) await removeFiles(this.path);
        throw error;
      }
    });
  }

  /** Every write has cleaned the file. Only the removal of its WAL may not be on the disk yet. */
  async erase(): Promise<void> {
    this.#usableState();
    await this.#shared.turns.run(async () => {
      if (existsSync(dirname(this.path))) await flushFolder(dirname(this.path));
    });
  }

  async clear(): Promise<void> {
    if (!(this.#state instanceof DamagedStore)) this.#usableState();
    this.#enter(new DamagedStore(`${this.path} is not cleared yet`));
    await removeFiles(this.path);
    this.#enter('absent');
    await this.erase();
  }

  close(): void {
    this.#enter(new Error(`${this.path} is closed`));
  }

  /** Undefined while there is no file. */
  reader(): Connection | undefined {
    const state = this.#usableState();
    try {
      return state === 'absent' ? undefined : this.#shared.readers.of(this.path, state);
    } catch (error) {
      throw this.#explained(error);
    }
  }

  #enter(state: State): void {
    this.#state = state;
    this.#shared.readers.close(this.path);
  }

  #report(damage: DamagedStore): void {
    if (this.#state !== 'immutable') return;
    this.#enter(damage);
    this.#onDamage?.(damage);
  }

  #usableState(): 'absent' | Mode {
    if (typeof this.#state !== 'string') throw this.#state;
    return this.#state;
  }

  #explained(error: unknown): unknown {
    return existsSync(this.path) ? error : new DamagedStore(`${this.path} is missing`);
  }

  async #checkPages(): Promise<void> {
    const file = await withDescriptor(() => open(this.path));
    const isWanted = (): boolean => this.#state === 'immutable';
    const page = await findDamagedPage(file, isWanted).finally(() => file.close());
    if (page !== undefined) throw damaged(this.path, `the page ${page} has a wrong checksum`);
  }

  /** The file stays open for longer than the connection, because closing any descriptor releases SQLite's locks. */
  async #withWriter(use: (writer: Writer, file: FileHandle) => Promise<void>): Promise<void> {
    let file: FileHandle | undefined;
    try {
      file = await open(this.path, 'r+');
      const writer = await this.#shared.thread.connect(this.path);
      await use(writer, file).finally(() => writer({ type: 'close' }));
    } catch (error) {
      throw this.#explained(error);
    } finally {
      await file?.close();
    }
  }

  async #commit(
    writer: Writer,
    file: FileHandle,
    puts: Iterable<Put>,
    hasTime: (() => boolean) | undefined,
  ): Promise<void> {
    const before = this.#usableState();
    const { size } = await file.stat();
    try {
      await writer({ type: 'exec', sql: before === 'absent' ? `${BEGIN}; ${SCHEMA}` : BEGIN });
      await applyPuts(writer, puts, hasTime);
      await reserveSpace(writer, file, size);
      if (before !== 'absent') await this.#readFromWal();
      await writer({ type: 'exec', sql: 'commit' });
    } catch (error) {
      if (this.#state === 'wal') this.#enter(before);
      await file.truncate(size);
      throw error;
    }
  }

  /** The reader opens at once. If the process exits, a writer that is the last connection copies the WAL without sealing. */
  async #readFromWal(): Promise<void> {
    if (this.#usableState() !== 'wal') this.#enter('wal');
    await withDescriptor(async () => this.reader());
  }

  async #checkpoint(writer: Writer, file: FileHandle): Promise<void> {
    try {
      await this.#readFromWal();
      await checkpoint(writer, file, this.path);
      this.#enter('immutable');
    } catch (cause) {
      // After a failed flush, nobody knows what is on the disk.
      this.#enter(damaged(this.path, messageOf(cause), cause));
      throw this.#state;
    }
  }
}
