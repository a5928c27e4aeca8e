/** The place of an item in a queue. */
export interface Link<Item> {
  readonly item: Item;
  previous: Link<Item> | undefined;
  next: Link<Item> | undefined;
}

/**
 * A first-in, first-out queue for many short-lived items. The `shift` of an array moves all its items once there are more
 * than some thousands. A long-lived `Set` keeps deleted items in memory until a full garbage collection.
 */
export class Queue<Item extends object> {
  size = 0;
  first: Link<Item> | undefined;
  #last: Link<Item> | undefined;

  push(item: Item): Link<Item> {
    const link = { item, previous: this.#last, next: undefined };
    if (this.#last === undefined) this.first = link;
    else this.#last.next = link;
    this.#last = link;
    this.size++;
    return link;
  }

  shift(): Item | undefined {
    const link = this.first;
    if (link !== undefined) this.remove(link);
    return link?.item;
  }

  /** The link must be in the queue. */
  remove(link: Link<Item>): void {
    const { previous, next } = link;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    // A link that has lived long would otherwise keep its neighbours in memory.
    link.previous = undefined;
    link.next = undefined;
    this.size--;
  }

  /** A copy, in the order of the queue. */
  values(): Item[] {
    const items: Item[] = [];
    for (let link = this.first; link !== undefined; link = link.next) items.push(link.item);
    return items;
  }
}
