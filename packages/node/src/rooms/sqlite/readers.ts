/** The connections through which the serving thread reads. It limits their open files and their caches. */
import { Connection, type Mode, type Opener } from './connection.ts';

export const READERS_MAX = 128;
const CACHE_PAGES_MAX = 2048;
const ALL_CACHE_PAGES = 3072;

export class Readers {
  readonly #open: Opener;
  /** By path, the oldest first. */
  readonly #readers = new Map<string, Connection>();
  #cachePages = CACHE_PAGES_MAX;

  constructor(open: Opener) {
    this.#open = open;
  }

  /** The result is valid until the next call. A reader of a WAL stays open until `close`. */
  of(path: string, mode: Mode): Connection {
    const known = this.#readers.get(path);
    if (known !== undefined) return known;
    if (this.#readers.size === READERS_MAX)
      this.close([...this.#readers.values()].find((it) => it.mode !== 'wal')!.path);
    const reader = new Connection(this.#open, path, mode);
    this.#readers.set(path, reader);
    const isOverBudget = this.#readers.size * this.#cachePages > ALL_CACHE_PAGES;
    if (isOverBudget) this.#cachePages /= 2;
    for (const it of isOverBudget ? this.#readers.values() : [reader])
      it.exec(`pragma file.cache_size = ${this.#cachePages}`);
    return reader;
  }

  close(path: string): void {
    const reader = this.#readers.get(path);
    this.#readers.delete(path);
    reader?.close();
  }
}
