interface Link<Item> {
  readonly item: Item;
  next: Link<Item> | undefined;
}

/** A first-in, first-out queue. The `shift` of an array moves all its items once there are more than some thousands. */
export class Queue<Item extends object> {
  size = 0;
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;

  get first(): Item | undefined {
    return this.#first?.item;
  }

  push(item: Item): void {
    const link = { item, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.size++;
  }

  shift(): Item | undefined {
    const link = this.#first;
    if (link === undefined) return undefined;
    this.#first = link.next;
    if (link === this.#last) this.#last = undefined;
    // A link that has become old would otherwise keep all later ones from the next minor collection.
    link.next = undefined;
    this.size--;
    return link.item;
  }

  some(test: (item: Item) => boolean): boolean {
    for (let link = this.#first; link !== undefined; link = link.next)
      if (test(link.item)) return true;
    return false;
  }
}
