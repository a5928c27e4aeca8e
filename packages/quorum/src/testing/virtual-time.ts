/**
 * Simulates time for tests of the metadata quorum. The clock jumps from one scheduled event to the next, and all
 * pending microtasks (promise callbacks) run before each jump. So a simulation with the same random seed always runs
 * the same events in the same order.
 */
import type { Clock, TimerHandle } from '@odradek/ports';

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
  isCancelled: boolean;
}

export class VirtualTime {
  nowMs = 0;
  eventCount = 0;
  #order = 0;
  readonly #heap: Event[] = [];

  after(delayMs: number, run: () => void): Event {
    const event = { atMs: this.nowMs + delayMs, order: this.#order++, run, isCancelled: false };
    this.#push(event);
    return event;
  }

  /** The clock of a node. Its timers stop firing when `isAlive` returns false. Each node can have a different rate. */
  clock(isAlive: () => boolean, rate = 1): Clock {
    return {
      wallTimeMs: () => 1_700_000_000_000 + Math.floor(this.nowMs * rate),
      monotonicMs: () => this.nowMs * rate,
      setTimeout: (callback, delayMs) =>
        this.after(delayMs / rate, () => {
          if (isAlive()) callback();
        }),
      clearTimeout: (handle: TimerHandle) => {
        (handle as Event).isCancelled = true;
      },
    };
  }

  /** Runs events until `untilMs`. `check` is called after each event, when all its consequences have happened. */
  async run(untilMs: number, check: () => void): Promise<void> {
    for (
      let next = this.#heap[0];
      next !== undefined && next.atMs <= untilMs;
      next = this.#heap[0]
    ) {
      this.#pop();
      if (next.isCancelled) continue;
      this.nowMs = next.atMs;
      this.eventCount += 1;
      next.run();
      await settled();
      check();
    }
    this.nowMs = untilMs;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(event, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child += 1;
      if (!isBefore(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }
}

const isBefore = (a: Event, b: Event): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);

/** Resolves when all promises that do not wait for a timer have settled. */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
