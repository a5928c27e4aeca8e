/** An item has the links to its neighbours, so it can be in one queue at a time. */
export interface Queued<Item> {
  older?: Item | undefined;
  newer?: Item | undefined;
}

/**
 * A first-in, first-out queue for many short-lived items. The `shift` of an array moves all its items once there are more
 * than some thousands. A long-lived `Set` leaves garbage that only a full collection removes.
 */
export class Queue<Item extends Queued<Item>> {
  size = 0;
  oldest: Item | undefined;
  newest: Item | undefined;

  push(item: Item): void {
    item.older = this.newest;
    if (this.newest === undefined) this.oldest = item;
    else this.newest.newer = item;
    this.newest = item;
    this.size++;
  }

  shift(): Item | undefined {
    const item = this.oldest;
    if (item !== undefined) this.remove(item);
    return item;
  }

  /** The item must not be in another queue. */
  has(item: Item): boolean {
    return item.older !== undefined || item === this.oldest;
  }

  /** Returns false if the item is in no queue. */
  remove(item: Item): boolean {
    const { older, newer } = item;
    if (older !== undefined) older.newer = newer;
    else if (item === this.oldest) this.oldest = newer;
    else return false;
    if (newer === undefined) this.newest = older;
    else newer.older = older;
    // An item that has lived long would otherwise keep its neighbours in memory.
    item.older = undefined;
    item.newer = undefined;
    this.size--;
    return true;
  }

  /** A copy, in the order of the queue. */
  values(): Item[] {
    const items: Item[] = [];
    for (let item = this.oldest; item !== undefined; item = item.newer) items.push(item);
    return items;
  }
}
