/** Counts changes that only a flush can make durable, and how many of them are durable. */
export class Changes {
  count = 0;
  areUnsynced = false;
  #syncedCount = 0;

  /** Returns the new count. */
  add(): number {
    this.areUnsynced = true;
    return ++this.count;
  }

  /** `count` is that from before the flush began. */
  synced(count: number): void {
    this.#syncedCount = Math.max(this.#syncedCount, count);
    this.areUnsynced = this.#syncedCount < this.count;
  }
}
