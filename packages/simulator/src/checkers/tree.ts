/**
 * Checks that operations on the coordination tree, Odradek's equivalent of ZooKeeper's tree of nodes, are linearizable:
 * clients must get the same results as from a single copy of the tree. The checker takes the order of the writes from
 * their offsets in the tree's log. Each operation is checked as soon as it completes, so the simulation stops at the
 * first error.
 */
import type { History } from './history.ts';

interface Ended {
  readonly atMs: number;
  /** The lowest position that an operation may have if it begins later. */
  readonly nextPosition: number;
  readonly what: string;
}

interface Read {
  readonly modifiedAt: number;
  readonly upTo: number;
  readonly what: string;
}

interface Holder {
  readonly client: string;
  readonly isHeld: () => boolean;
}

/**
 * Each operation has a position in the log. The position of a write is the offset of the write. The position of a read
 * is the end of the log that the read saw. These rules apply:
 *
 * - If one operation ends before another one begins, the later operation does not have a lower position.
 * - A read returns the last write before its position.
 * - A lock has one holder at a time, and its fencing tokens grow.
 *
 * If the result of a write is unknown, the write has no position until a read returns its value.
 */
export class TreeCheck {
  readonly #history: History;
  readonly #cluster: string;
  /** The operations that have ended, in this order. Each entry has the highest position so far. */
  readonly #ended: Ended[] = [];
  /** The written value, by path and position. */
  readonly #writes = new Map<string, Map<number, string>>();
  readonly #attempted = new Set<string>();
  readonly #reads = new Map<string, Read[]>();
  #holder: Holder | undefined;
  #fence = -1;

  constructor(history: History, cluster: string) {
    this.#history = history;
    this.#cluster = cluster;
  }

  writeInvoked(path: string, value: string): void {
    this.#attempted.add(`${path}=${value}`);
  }

  wrote(path: string, value: string, offset: number, beganMs: number, nowMs: number): void {
    const what = `the write ${path}=${value} at ${offset}`;
    this.#checkRealTime(beganMs, offset, what);
    const writes = this.#entryOf(this.#writes, path, () => new Map<number, string>());
    writes.set(offset, value);
    for (const read of this.#entryOf(this.#reads, path, (): Read[] => []))
      if (offset > read.modifiedAt && offset < read.upTo) this.#missed(read.what, what);
    this.#end(nowMs, offset + 1, what);
  }

  /** `modifiedAt` is the position of the write that the read saw. It is -1 if the path has no value. */
  read(
    path: string,
    value: string | undefined,
    modifiedAt: number,
    upTo: number,
    beganMs: number,
    nowMs: number,
  ): void {
    const what = `the read ${path}=${value} of ${modifiedAt}, up to ${upTo}`;
    this.#checkRealTime(beganMs, upTo, what);
    const writes = this.#entryOf(this.#writes, path, () => new Map<number, string>());
    for (const [offset, written] of writes)
      if (offset > modifiedAt && offset < upTo)
        this.#missed(what, `the write ${path}=${written} at ${offset}`);
    const known = writes.get(modifiedAt);
    if (value !== undefined && known !== value) {
      if (known !== undefined || !this.#attempted.has(`${path}=${value}`))
        this.#violate(`${what} returned a value that no client wrote there`);
      else writes.set(modifiedAt, value);
    }
    this.#entryOf(this.#reads, path, (): Read[] => []).push({ modifiedAt, upTo, what });
    this.#end(nowMs, upTo, what);
  }

  lockAcquired(client: string, fence: number, isHeld: () => boolean): void {
    const before = this.#holder;
    if (before !== undefined && before.client !== client && before.isHeld())
      this.#history.violate(
        'two-holders',
        `${this.#cluster}: ${client} acquires the lock while ${before.client} holds it`,
      );
    if (fence <= this.#fence)
      this.#history.violate(
        'two-holders',
        `${this.#cluster}: ${client} gets fencing token ${fence} after ${this.#fence}`,
      );
    this.#fence = fence;
    this.#holder = { client, isHeld };
  }

  /** The holder has released the lock, or its process has ended. */
  lockReleased(client: string): void {
    if (this.#holder?.client === client) this.#holder = undefined;
  }

  #checkRealTime(beganMs: number, position: number, what: string): void {
    // Find the last operation that had ended before this one began.
    let low = 0;
    let high = this.#ended.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ended[middle]!.atMs < beganMs) low = middle + 1;
      else high = middle;
    }
    const before = this.#ended[low - 1];
    if (before !== undefined && position < before.nextPosition)
      this.#violate(`${what} began after the end of ${before.what}, but did not see it`);
  }

  #end(atMs: number, nextPosition: number, what: string): void {
    this.#history.counts.tree += 1;
    const last = this.#ended.at(-1);
    this.#ended.push(
      last !== undefined && last.nextPosition > nextPosition
        ? { ...last, atMs }
        : { atMs, nextPosition, what },
    );
  }

  #missed(read: string, write: string): void {
    this.#violate(`${read} did not see ${write}`);
  }

  #violate(text: string): void {
    this.#history.violate('stale-tree', `${this.#cluster}: ${text}`);
  }

  #entryOf<T>(map: Map<string, T>, path: string, make: () => T): T {
    let found = map.get(path);
    if (found === undefined) map.set(path, (found = make()));
    return found;
  }
}
