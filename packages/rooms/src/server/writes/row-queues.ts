/** Lets the writes to one row decide in turn, so that none is outdated again and again by faster ones. */
export class RowQueues<Waiter> {
  readonly #queues = new Map<string, Set<Waiter>>();

  /** Joins the queue if the waiter is not in it. Returns whether it is its turn. */
  enter(row: string, waiter: Waiter): boolean {
    const queue = this.#queues.get(row) ?? new Set();
    this.#queues.set(row, queue.add(waiter));
    return this.first(row) === waiter;
  }

  first(row: string): Waiter | undefined {
    return this.#queues.get(row)?.values().next().value;
  }

  /** Returns the waiter who gets its turn by this. */
  leave(row: string, waiter: Waiter): Waiter | undefined {
    const queue = this.#queues.get(row);
    const hadTurn = this.first(row) === waiter;
    if (queue?.delete(waiter) && queue.size === 0) this.#queues.delete(row);
    return hadTurn ? this.first(row) : undefined;
  }
}
