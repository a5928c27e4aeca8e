/**
 * Reads and replaces small files of a broker, such as checkpoint files. A file is always replaced as a whole.
 * After a crash it has either the old or the new content.
 */
import { join } from 'node:path';
import { SMALL_FILE_BYTES_MAX, VolumeError } from '@odradek/ports';
import { tooLargeError } from '../volume-errors.ts';
import { volumeError } from './errors.ts';
import { parentOf, type Folders } from './folders.ts';
import { isErrorOf, type Io } from './io.ts';
import type { Semaphore } from './semaphore.ts';
import { createWith } from './shortcuts.ts';

export const FILE_MODE = 0o640;
/** How many times a missing folder is created again. Another call may remove a new folder while it is still empty. */
export const CREATE_ATTEMPTS_MAX = 10;
/** Temporary files of `replace`. Names with `~` are not valid for files of the volume, so there are no conflicts. */
const draftPrefix = '~replace-';
/**
 * The folder of the journal. Versions of Odradek without a journal take it for a temporary file and fail to remove it.
 * So they refuse to open a volume whose files may lack acknowledged bytes.
 */
export const JOURNAL_FOLDER = `${draftPrefix}journal`;

export class SmallFiles {
  readonly #io: Io;
  readonly #location: string;
  readonly #folders: Folders;
  readonly #openFiles: Semaphore;
  #draftCount = 0;

  constructor(io: Io, location: string, folders: Folders, openFiles: Semaphore) {
    this.#io = io;
    this.#location = location;
    this.#folders = folders;
    this.#openFiles = openFiles;
  }

  /**
   * Writes a temporary file, syncs it, and renames it. So after a crash, the file has either the old or the new
   * content. Without `isFlushed`, a crash may leave any content.
   */
  async replace(name: string, content: Uint8Array, isFlushed = true): Promise<void> {
    if (!isFlushed && (await this.#openFiles.run(() => this.#createQuickly(name, content)))) return;
    const draft = join(this.#location, `${draftPrefix}${++this.#draftCount}`);
    try {
      await this.#openFiles.run(() => this.#writeDraft(draft, content, isFlushed));
      await this.#renameDraft(draft, name);
      if (isFlushed) await this.#folders.sync(name);
    } catch (error) {
      await this.#io.unlink(draft).catch(() => {});
      throw error;
    }
  }

  /** Makes a file durable that is not open. It may be absent. */
  async flush(name: string): Promise<void> {
    const path = join(this.#location, name);
    const failed = (cause: unknown): never => {
      const { message } = volumeError(cause, `sync of ${path}`);
      throw new VolumeError('failed', message, { file: name, cause });
    };
    await this.#openFiles.run(async () => {
      const fd = await this.#io.open(path, 'r+').catch((error: unknown) => {
        if (!isErrorOf(error, 'ENOENT', 'ENOTDIR'))
          throw volumeError(error, `open of ${path}`, name);
      });
      if (fd === undefined) return;
      await this.#io
        .fdatasync(fd)
        .catch(failed)
        .finally(() => this.#io.close(fd));
    });
    await this.#folders.sync(name).catch(failed);
  }

  /** Returns the last `length` bytes, or the whole file if it is shorter. */
  read(name: string, length: number): Promise<Uint8Array> {
    return this.#openFiles.run(() => this.#readEnd(name, length));
  }

  readPart(name: string, position: number, length: number): Promise<Uint8Array> {
    return this.#openFiles.run(async () => {
      const fd = await this.#io.open(join(this.#location, name), 'r');
      try {
        const bytes = new Uint8Array(length);
        return bytes.subarray(0, await this.#io.read(fd, bytes, position));
      } finally {
        await this.#io.close(fd);
      }
    });
  }

  /** A new file needs no draft if it is written within one turn of the event loop. Returns false if it was not. */
  async #createQuickly(name: string, content: Uint8Array): Promise<boolean> {
    await this.#folders.create(parentOf(name), true);
    const path = `${this.#location}/${name}`;
    const isCreated = this.#io.attempt((fs) => createWith(fs, path, content, FILE_MODE)) === true;
    this.#folders.entryAdded(name);
    await this.#io.nextTurn();
    return isCreated;
  }

  async #writeDraft(draft: string, content: Uint8Array, isFlushed: boolean): Promise<void> {
    const fd = await this.#io.open(draft, 'w', FILE_MODE);
    try {
      await this.#io.write(fd, [content], 0);
      if (isFlushed) await this.#io.fsync(fd);
    } finally {
      await this.#io.close(fd);
    }
  }

  async #renameDraft(draft: string, name: string): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      await this.#folders.create(parentOf(name), attempt === 0);
      try {
        await this.#io.rename(draft, join(this.#location, name));
        this.#folders.entryAdded(name);
        return;
      } catch (error) {
        if (!isErrorOf(error, 'ENOENT') || attempt >= CREATE_ATTEMPTS_MAX) throw error;
      }
    }
  }

  async #readEnd(name: string, length: number): Promise<Uint8Array> {
    const fd = await this.#io.open(join(this.#location, name), 'r');
    try {
      const stats = await this.#io.fstat(fd);
      const sizeBytes = Number(stats.size);
      if (sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, sizeBytes);
      const bytes = new Uint8Array(Math.min(sizeBytes, length));
      return bytes.subarray(0, await this.#io.read(fd, bytes, sizeBytes - bytes.length));
    } finally {
      await this.#io.close(fd);
    }
  }
}

/** Removes the temporary files of replaces that were interrupted. */
export async function removeDrafts(
  io: Io,
  location: string,
  names: readonly string[],
): Promise<void> {
  for (const name of names)
    if (name.startsWith(draftPrefix) && name !== JOURNAL_FOLDER)
      await io.unlink(join(location, name));
}
