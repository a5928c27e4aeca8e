/**
 * Holds the files of an in-memory disk by name. A broker may have thousands of folders, one for each partition, so the
 * names are also indexed by folder. Listing a folder then does not require a scan of all files.
 */
import type { MemoryFileState } from './memory-file-state.ts';

export class FileTable extends Map<string, MemoryFileState> {
  readonly #folders = new Map<string, Set<string>>();

  override set(name: string, state: MemoryFileState): this {
    const folder = folderOf(name);
    const names = this.#folders.get(folder);
    if (names === undefined) this.#folders.set(folder, new Set([name]));
    else names.add(name);
    return super.set(name, state);
  }

  override delete(name: string): boolean {
    const folder = folderOf(name);
    const names = this.#folders.get(folder);
    names?.delete(name);
    if (names?.size === 0) this.#folders.delete(folder);
    return super.delete(name);
  }

  override clear(): void {
    this.#folders.clear();
    super.clear();
  }

  /** Returns the names in no particular order. */
  startingWith(prefix: string): string[] {
    const names = prefix.includes('/') ? (this.#folders.get(folderOf(prefix)) ?? []) : this.keys();
    return [...names].filter((name) => name.startsWith(prefix));
  }
}

/** Returns the name up to its first slash, or '' for a file without a folder. */
const folderOf = (name: string): string => name.slice(0, name.indexOf('/') + 1);
