/** When actors have to be looked at without an event. It holds only an id and a time for each. */

/** Actors with the same time come in the order in which they were added. Their records are then close together. */
type Entry = readonly [dueMs: number, id: string, order: number];

const compare = (a: Entry, b: Entry): number => a[0] - b[0] || a[2] - b[2];

const SLACK = 1024;

export class Schedule {
  readonly #due: Map<string, number>;
  /** A binary heap. Entries that `#due` contradicts are dropped when they reach the top. */
  #heap: Entry[] = [];
  #added = 0;

  constructor(due: ReadonlyMap<string, number>) {
    this.#due = new Map(due);
    this.#rebuild();
  }

  get first(): Entry | undefined {
    for (let top = this.#heap[0]; top !== undefined; top = this.#heap[0]) {
      if (this.#due.get(top[1]) === top[0]) return top;
      this.#removeTop();
    }
    return undefined;
  }

  /** Infinity means never. */
  set(id: string, dueMs: number): void {
    if (dueMs === Infinity) return void this.#due.delete(id);
    if (this.#due.get(id) === dueMs) return;
    this.#due.set(id, dueMs);
    const heap = this.#heap;
    if (heap.length > 2 * this.#due.size + SLACK) return this.#rebuild();
    let at = heap.length;
    for (; at > 0 && heap[(at - 1) >> 1]![0] > dueMs; at = (at - 1) >> 1)
      heap[at] = heap[(at - 1) >> 1]!;
    heap[at] = [dueMs, id, this.#added++];
  }

  /** The next actors that are due by then. */
  upcoming(untilMs: number, count: number): string[] {
    const heap = this.#heap;
    const ids: string[] = [];
    // The positions whose parents were visited, the earliest last.
    const open = heap.length > 0 ? [0] : [];
    for (let visits = 0; open.length > 0 && visits < count; visits++) {
      const at = open.pop()!;
      const [dueMs, id] = heap[at]!;
      if (dueMs > untilMs) break;
      if (this.#due.get(id) === dueMs) ids.push(id);
      for (const child of [2 * at + 1, 2 * at + 2]) {
        if (child >= heap.length) break;
        const earlier = open.findIndex((it) => compare(heap[it]!, heap[child]!) < 0);
        open.splice(earlier < 0 ? open.length : earlier, 0, child);
      }
    }
    return ids;
  }

  #removeTop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && compare(heap[child + 1]!, heap[child]!) < 0) child += 1;
      if (compare(heap[child]!, last) >= 0) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }

  #rebuild(): void {
    this.#heap = Array.from(this.#due, ([id, dueMs]): Entry => [dueMs, id, this.#added++]);
    this.#heap.sort(compare);
  }
}
