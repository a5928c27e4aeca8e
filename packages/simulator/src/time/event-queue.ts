/**
 * The queue of a simulation's scheduled events, implemented as a binary heap and ordered by time. Events that are due
 * at the same time run in the order in which they were scheduled.
 */
import type { PlannedEvent } from './process.ts';

/** With fewer cancelled events than this the heap is not swept. */
const SWEEP_MIN = 1024;

/** Simulations spend most of their computing time here, so the queue creates no objects of its own. */
export class EventQueue {
  #heap: PlannedEvent[] = [];
  #cancelledCount = 0;

  get size(): number {
    return this.#heap.length - this.#cancelledCount;
  }

  push(event: PlannedEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = heap[above]!;
      if (!isBefore(event, parent)) break;
      heap[at] = parent;
      at = above;
    }
    heap[at] = event;
  }

  /**
   * Most events are timers for requests, and clients cancel nearly all of them. A cancelled event stays in the heap
   * until its time comes. If more than half of the events are cancelled, the queue removes all cancelled events.
   */
  cancel(event: PlannedEvent): void {
    if (event.run === undefined) return;
    event.run = undefined;
    this.#cancelledCount += 1;
    if (this.#cancelledCount > SWEEP_MIN && this.#cancelledCount * 2 > this.#heap.length)
      this.#sweep();
  }

  /** The next event that was not cancelled. */
  pop(): PlannedEvent | undefined {
    for (;;) {
      const first = this.#heap[0];
      if (first === undefined) return undefined;
      const last = this.#heap.pop()!;
      if (this.#heap.length > 0) this.#sink(last, 0);
      if (first.run !== undefined) return first;
      this.#cancelledCount -= 1;
    }
  }

  #sink(event: PlannedEvent, from: number): void {
    const heap = this.#heap;
    const { length } = heap;
    let at = from;
    for (;;) {
      let below = at * 2 + 1;
      if (below >= length) break;
      if (below + 1 < length && isBefore(heap[below + 1]!, heap[below]!)) below += 1;
      const child = heap[below]!;
      if (!isBefore(child, event)) break;
      heap[at] = child;
      at = below;
    }
    heap[at] = event;
  }

  #sweep(): void {
    this.#heap = this.#heap.filter((event) => event.run !== undefined);
    this.#cancelledCount = 0;
    for (let at = (this.#heap.length >> 1) - 1; at >= 0; at -= 1) this.#sink(this.#heap[at]!, at);
  }
}

const isBefore = (a: PlannedEvent, b: PlannedEvent): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
