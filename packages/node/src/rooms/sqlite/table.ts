/**
 * A table in one file of SQLite. Each write is one transaction in a WAL of its own, which is then copied and removed. SQLite
 * never flushes, because that would block. This module does, in an order that survives a power cut.
 */
import { open, rename, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Crc32c, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore, type Entry, type Put, type Scan, type Table } from '@odradek/rooms/store';
import { FILE_MODE, flushFolder, type Semaphore } from '@odradek/storage/node';
import { BlockReader } from './block-reader.ts';
import { BlockWriter } from './block-writer.ts';
import { FORMAT, PAGE_BYTES } from './block.ts';
import type { Connection, Connections, Mode } from './connections.ts';
import { COPYING, removeFiles, WAL, WRITING } from './files.ts';
import type { Steps } from './in-slices.ts';
import { PAGES_MAX, scrub } from './scrub.ts';

const NEW_FILE = `
  pragma file.page_size = ${PAGE_BYTES};
  pragma file.auto_vacuum = none;
  pragma file.journal_mode = memory;
  pragma file.journal_mode = wal`;
const BEGIN = `
  pragma wal_autocheckpoint = 0;
  pragma cell_size_check = on;
  pragma file.secure_delete = on;
  pragma file.max_page_count = ${PAGES_MAX};
  begin immediate`;
const DESCRIPTOR_ATTEMPTS = 200;
const DESCRIPTOR_PAUSE_MS = 50;
const ZEROS = Buffer.alloc(16 * PAGE_BYTES);

export interface Shared {
  readonly connections: Connections;
  /** A turn may open a connection and a few files. */
  readonly turns: Semaphore;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  run(steps: Steps, hasTime?: () => boolean): Promise<void>;
}

export class SqliteTable implements Table {
  readonly #shared: Shared;
  readonly #path: string;
  /** How the file is read, or why it cannot be. */
  #state: 'absent' | Mode | Error = 'absent';
  #blocks: BlockReader | undefined;

  constructor(shared: Shared, path: string) {
    this.#shared = shared;
    this.#path = path;
  }

  /** @param suffixes - of the files that exist */
  async load(suffixes: readonly string[]): Promise<void> {
    try {
      await this.#shared.turns.run(() => this.#recover(suffixes));
      this.#enter('immutable');
      const reader = this.#shared.connections.reader(this.#path, 'immutable');
      const format = reader.run('pragma file.user_version')?.['user_version'];
      if (format !== FORMAT) throw new Error(`its format is ${String(format)}, not ${FORMAT}`);
      this.get('');
    } catch (error) {
      this.#shared.logger.warn('a store of rooms cannot be used, and is built again from the log', {
        file: this.#path,
        reason: messageOf(error),
      });
      await this.clear();
    }
  }

  get(key: string): Uint8Array | undefined {
    return this.#reader()?.get(key);
  }

  scan(scan: Scan): Entry[] {
    return this.#reader()?.scan(scan) ?? [];
  }

  write(puts: Iterable<Put>, hasTime?: () => boolean): Promise<void> {
    return this.#shared.turns.run(async () => {
      const isNew = this.#usableState() === 'absent';
      try {
        if (isNew) await writeFile(this.#path, '', { mode: FILE_MODE });
        await this.#withWriter(async (writer, file) => {
          await this.#commit(writer, file, puts, hasTime);
          await this.#checkpoint(writer, file, WRITING);
        });
      } catch (error) {
        if (isNew || this.#state instanceof DamagedStore) await removeFiles(this.#path);
        throw error;
      }
    });
  }

  /** Every write has cleaned the file. Only the removal of its WAL may not be on the disk yet. */
  async erase(): Promise<void> {
    this.#usableState();
    await this.#shared.turns.run(() => flushFolder(dirname(this.#path)));
  }

  async clear(): Promise<void> {
    if (!(this.#state instanceof DamagedStore)) this.#usableState();
    this.#enter(new DamagedStore(`${this.#path} is not cleared yet`));
    await removeFiles(this.#path);
    this.#enter('absent');
    await this.erase();
  }

  close(): void {
    this.#enter(new Error(`${this.#path} is closed`));
  }

  #enter(state: 'absent' | Mode | Error): void {
    this.#state = state;
    this.#blocks = undefined;
    this.#shared.connections.closeReader(this.#path);
  }

  #usableState(): 'absent' | Mode {
    if (typeof this.#state !== 'string') throw this.#state;
    return this.#state;
  }

  #reader(): BlockReader | undefined {
    const { connections, crc32c } = this.#shared;
    const state = this.#usableState();
    if (state === 'absent') return undefined;
    return (this.#blocks ??= new BlockReader(() => connections.reader(this.#path, state), crc32c));
  }

  async #recover(suffixes: readonly string[]): Promise<void> {
    if (suffixes.includes(COPYING))
      return this.#withWriter((writer, file) => this.#checkpoint(writer, file, COPYING));
    if (suffixes.includes(WAL)) return removeFiles(this.#path, [WRITING, WAL]);
    // When its thread is ended, SQLite copies the WAL by itself, and neither flushes nor scrubs.
    if (suffixes.includes(WRITING)) throw new Error('the WAL of an unfinished write is missing');
  }

  async #withWriter(use: (writer: Connection, file: FileHandle) => Promise<void>): Promise<void> {
    const { connections } = this.#shared;
    const file = await open(this.#path, 'r+').catch((cause: NodeJS.ErrnoException) => {
      throw cause.code === 'ENOENT' ? new DamagedStore(`${this.#path} is missing`) : cause;
    });
    try {
      const writer = connections.take(this.#path, 'wal');
      await use(writer, file).finally(() => connections.releaseWriter(writer));
    } finally {
      await file.close();
    }
  }

  /** Changes only the WAL, so reads go on as before. */
  async #commit(
    writer: Connection,
    file: FileHandle,
    puts: Iterable<Put>,
    hasTime: (() => boolean) | undefined,
  ): Promise<void> {
    const blocks = new BlockWriter(writer, this.#shared.crc32c);
    const isNew = this.#state === 'absent';
    if (isNew) writer.exec(NEW_FILE);
    const { size } = await file.stat();
    try {
      writer.exec(BEGIN);
      await writeFile(this.#path + WRITING, '', { mode: FILE_MODE });
      if (isNew) blocks.createTables();
      await this.#shared.run(blocks.write(puts), hasTime);
      // A full disk must show now, while the write can still be undone.
      await extend(
        file,
        size,
        Number(writer.run('pragma file.page_count')!['page_count']) * PAGE_BYTES,
      );
      await writer.execInBackground('commit');
    } catch (error) {
      writer.rollBack();
      await file.truncate(size);
      await removeFiles(this.#path, [WRITING]);
      throw error;
    }
  }

  async #checkpoint(writer: Connection, file: FileHandle, marker: string): Promise<void> {
    const path = this.#path;
    let wal: FileHandle | undefined;
    try {
      wal = await withDescriptor(() => open(path + WAL, 'r+'));
      await wal.datasync();
      await rename(path + marker, path + COPYING);
      await withDescriptor(() => flushFolder(dirname(path)));
      this.#enter('wal');
      await writer.execInBackground('pragma file.wal_checkpoint');
      // Only a call in this thread has a result. Nothing is left for it to copy.
      const { busy, log, checkpointed } = writer.run('pragma file.wal_checkpoint')!;
      if (busy !== 0 || log !== checkpointed || (marker === COPYING && log === 0))
        throw new Error('its WAL was not copied');
      this.#enter('immutable');
      await this.#shared.run(scrub(file.fd, wal.fd));
      await file.datasync();
      await removeFiles(path, [COPYING]);
    } catch (cause) {
      // After a failed flush, nobody knows what is on the disk.
      this.#enter(writer.damaged(messageOf(cause), cause));
      throw this.#state;
    } finally {
      await wal?.close();
    }
  }
}

/** A burst of sockets can use up the descriptors, which should not cost the table. */
async function withDescriptor<T>(use: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++)
    try {
      return await use();
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if ((code !== 'EMFILE' && code !== 'ENFILE') || attempt === DESCRIPTOR_ATTEMPTS) throw error;
      await setTimeout(DESCRIPTOR_PAUSE_MS);
    }
}

async function extend(file: FileHandle, size: number, newSize: number): Promise<void> {
  for (let at = size; at < newSize;) {
    const rest = newSize - at;
    const zeros = Array.from({ length: Math.floor(rest / ZEROS.length) }, () => ZEROS);
    at += (await file.writev([...zeros, ZEROS.subarray(0, rest % ZEROS.length)], at)).bytesWritten;
  }
}
