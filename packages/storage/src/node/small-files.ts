/**
 * Reads and replaces small files of a broker, such as checkpoint files. A file is always replaced as a whole.
 * After a crash it has either the old or the new content.
 */
import { join } from 'node:path';
import { SMALL_FILE_BYTES_MAX } from '@odradek/ports';
import { tooLargeError } from '../volume-errors.ts';
import { parentOf, type Folders } from './folders.ts';
import { isErrorOf, type Io } from './io.ts';
import type { Semaphore } from './semaphore.ts';

export const FILE_MODE = 0o640;
/** How many times a missing folder is created again. Another call may remove a new folder while it is still empty. */
export const CREATE_ATTEMPTS_MAX = 10;
/** Temporary files of `replace`. Names with `~` are not valid for files of the volume, so there are no conflicts. */
const draftPrefix = '~replace-';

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
   * content.
   */
  async replace(name: string, content: Uint8Array): Promise<void> {
    const draft = join(this.#location, `${draftPrefix}${++this.#draftCount}`);
    try {
      await this.#openFiles.run(() => this.#writeDraft(draft, content));
      await this.#renameDraft(draft, name);
      await this.#folders.sync(name);
    } catch (error) {
      await this.#io.unlink(draft).catch(() => {});
      throw error;
    }
  }

  /** Returns the last `length` bytes, or the whole file if it is shorter. */
  read(name: string, length: number): Promise<Uint8Array> {
    return this.#openFiles.run(() => this.#readEnd(name, length));
  }

  async #writeDraft(draft: string, content: Uint8Array): Promise<void> {
    const fd = await this.#io.open(draft, 'w', FILE_MODE);
    try {
      await this.#io.write(fd, [content], 0);
      await this.#io.fsync(fd);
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
  for (const name of names) if (name.startsWith(draftPrefix)) await io.unlink(join(location, name));
}
