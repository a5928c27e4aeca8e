/**
 * Wakes up the fetch requests that are waiting for new records in a partition replica. Each waiting request registers a
 * callback, called a watcher.
 */
export type ReadWatcher = () => void;

export class Watchers {
  readonly #all = new Set<ReadWatcher>();
  readonly #ofAppends = new Set<ReadWatcher>();
  /** A watcher may be added or removed during the calls, so they use a copy. It is kept until the watchers change. */
  #copyOfAll: readonly ReadWatcher[] | undefined;

  add(watcher: ReadWatcher, ofAppends: boolean): void {
    this.#all.add(watcher);
    if (ofAppends) this.#ofAppends.add(watcher);
    this.#copyOfAll = undefined;
  }

  delete(watcher: ReadWatcher): void {
    this.#all.delete(watcher);
    this.#ofAppends.delete(watcher);
    this.#copyOfAll = undefined;
  }

  /** Called when the high watermark or the log start offset advances, or when the role of the replica changes. */
  notify(): void {
    this.#copyOfAll ??= Array.from(this.#all);
    for (const watcher of this.#copyOfAll) watcher();
  }

  /**
   * Called after each append, for the watchers that were added with `ofAppends`. Followers need this, because they also
   * read records above the high watermark.
   */
  notifyOfAppend(): void {
    if (this.#ofAppends.size > 0) for (const watcher of Array.from(this.#ofAppends)) watcher();
  }
}
