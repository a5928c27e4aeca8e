/**
 * Keeps apart the folders whose names differ only in the case of letters. On macOS and Windows, `orders-0` and
 * `Orders-0` are usually one folder. The spelling that came first owns it. For every other spelling the folder is empty
 * and refuses writes.
 */
import type { BigIntStats } from 'node:fs';
import { join } from 'node:path';
import { VolumeError } from '@odradek/ports';
import { isErrorOf, type Io } from './io.ts';

export class Spellings {
  readonly ignoresCase: boolean;
  readonly #io: Io;
  readonly #root: string;
  /** The folders directly below the root, by their names in lower case. */
  readonly #folders = new Map<string, readonly string[]>();

  /** `existingFile` is the name of a file in the root. It shows whether the disk ignores case. */
  static async of(io: Io, root: string, existingFile: string): Promise<Spellings> {
    const upper = existingFile.toUpperCase();
    const other = upper === existingFile ? existingFile.toLowerCase() : upper;
    const entries = await io.readdir(root);
    // The numbers of the files would not show it: FUSE gives each spelling a number of its own.
    const ignoresCase =
      !entries.some(({ name }) => name === other) &&
      (await statOf(io, join(root, other))) !== undefined;
    const spellings = new Spellings(io, root, ignoresCase);
    for (const entry of entries) if (entry.isDirectory()) spellings.#add(entry.name);
    return spellings;
  }

  private constructor(io: Io, root: string, ignoresCase: boolean) {
    this.#io = io;
    this.#root = root;
    this.ignoresCase = ignoresCase;
  }

  /** False for nearly every name. Only otherwise does `ownerOf` have to ask the disk. */
  hasOthers(name: string): boolean {
    const folder = topFolderOf(name);
    return this.#spellingsOf(folder).length > 0 && !this.#spellingsOf(folder).includes(folder);
  }

  /** The other spelling that owns the folder of this file, if there is one. */
  async ownerOf(name: string): Promise<string | undefined> {
    const folder = topFolderOf(name);
    for (const other of this.#spellingsOf(folder)) {
      if (other === folder) return undefined;
      // A link, or a setting of one folder, can join two names on a disk that otherwise keeps them apart.
      const paths = [join(this.#root, folder), join(this.#root, other)] as const;
      if (this.ignoresCase || (await isSameFile(this.#io, ...paths))) return other;
    }
    return undefined;
  }

  /** Call this before a write. Rejects if the folder of the file belongs to another spelling. */
  async claim(name: string): Promise<void> {
    const folder = topFolderOf(name);
    const owner = this.hasOthers(name) ? await this.ownerOf(name) : undefined;
    if (owner !== undefined)
      throw new VolumeError(
        'invalid',
        `${folder} and ${owner} are one folder in ${this.#root}, because the disk ignores the case of letters: use another name, or a disk that keeps them apart`,
        { file: name },
      );
    this.#add(folder);
  }

  /** Call this when the folder of the file was removed. */
  release(name: string): void {
    const folder = topFolderOf(name);
    const left = this.#spellingsOf(folder).filter((it) => it !== folder);
    if (left.length === 0) this.#folders.delete(folder.toLowerCase());
    else this.#folders.set(folder.toLowerCase(), left);
  }

  #add(folder: string): void {
    const known = this.#spellingsOf(folder);
    if (folder !== '' && !known.includes(folder))
      this.#folders.set(folder.toLowerCase(), [...known, folder]);
  }

  #spellingsOf(folder: string): readonly string[] {
    return this.#folders.get(folder.toLowerCase()) ?? [];
  }
}

/** Empty for a file in the root. */
const topFolderOf = (name: string): string => name.slice(0, Math.max(0, name.indexOf('/')));

async function isSameFile(io: Io, one: string, other: string): Promise<boolean> {
  const [first, second] = await Promise.all([statOf(io, one), statOf(io, other)]);
  return first !== undefined && first.ino === second?.ino && first.dev === second.dev;
}

const statOf = (io: Io, path: string): Promise<BigIntStats | undefined> =>
  io.stat(path).catch((error: unknown) => {
    if (isErrorOf(error, 'ENOENT')) return undefined;
    throw error;
  });
