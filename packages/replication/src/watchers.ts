/**
 * Contains the callbacks of fetches that wait for records. All callbacks are called when the high watermark or the log
 * start offset advances, or the role of the replica changes. The callback of a follower's fetch is also called after
 * each append, because followers also read records above the high watermark.
 */
export type ReadWatcher = () => void;

export class Watchers {
  readonly #all = new Set<ReadWatcher>();
  readonly #ofAppends = new Set<ReadWatcher>();

  add(watcher: ReadWatcher, ofAppends: boolean): void {
    this.#all.add(watcher);
    if (ofAppends) this.#ofAppends.add(watcher);
  }

  delete(watcher: ReadWatcher): void {
    this.#all.delete(watcher);
    this.#ofAppends.delete(watcher);
  }

  notify(): void {
    if (this.#all.size > 0) callAll(this.#all);
  }

  notifyOfAppend(): void {
    if (this.#ofAppends.size > 0) callAll(this.#ofAppends);
  }
}

/** A watcher may be added or removed during the calls. */
const callAll = (watchers: ReadonlySet<ReadWatcher>): void => {
  for (const watcher of [...watchers]) watcher();
};
