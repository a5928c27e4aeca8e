/** Counts changes that only a flush can make durable, and how many of them are durable. */
export class Changes {
  count = 0;
  #syncedCount = 0;

  get areUnsynced(): boolean {
    return this.#syncedCount < this.count;
  }

  /** Returns the new count. */
  add(): number {
    return ++this.count;
  }

  /** `count` is that from before the flush began. */
  synced(count: number): void {
    this.#syncedCount = Math.max(this.#syncedCount, count);
  }
}
