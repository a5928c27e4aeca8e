/** A limited number of turns. Those who wait get them in rotation, and each at most a share. */
import { SmallMap } from '../small-map.ts';

interface Holder {
  used: number;
  /** Oldest first. */
  waiting: Set<() => void> | undefined;
}

const tooLate = (): boolean => false;

export class Turns {
  readonly #share: number;
  readonly #holders = new SmallMap<unknown, Holder>();
  /** Those who wait and are below their share, the next one first. */
  #inLine: Set<Holder> | undefined;
  #free: number;
  #waitingCount = 0;

  constructor(count: number, share: number = count) {
    this.#free = count;
    this.#share = share;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  isFreeFor(who: unknown): boolean {
    return this.#free > 0 && (this.#holders.get(who)?.used ?? 0) < this.#share;
  }

  /**
   * Calls `onTurn`, at once if a turn is free. It must not throw, and `give` follows it in a later step. Returns a
   * function that leaves the line, and tells whether that was still possible.
   */
  take(who: unknown, onTurn: () => void): () => boolean {
    if (this.#takeIfFree(who)) {
      onTurn();
      return tooLate;
    }
    const holder = this.#holderOf(who);
    const waiting = (holder.waiting ??= new Set()).add(onTurn);
    this.#waitingCount++;
    this.#changed(who, holder);
    return () => {
      if (!waiting.delete(onTurn)) return false;
      this.#waitingCount--;
      this.#changed(who, holder);
      return true;
    };
  }

  give(who: unknown): void {
    const holder = this.#holders.get(who)!;
    holder.used--;
    this.#free++;
    this.#changed(who, holder);
  }

  /** If it has to wait, `onWaiting` gets a function that leaves the line, whereupon the result rejects with the given error. */
  async run<T>(
    who: unknown,
    work: () => Promise<T>,
    onWaiting?: (leave: (error: Error) => void) => void,
  ): Promise<T> {
    // The work never begins inside the caller.
    if (this.#takeIfFree(who)) await undefined;
    else
      await new Promise<void>((resolve, reject) => {
        const leave = this.take(who, resolve);
        onWaiting?.((error) => (leave() ? reject(error) : undefined));
      });
    try {
      return await work();
    } finally {
      this.give(who);
    }
  }

  #holderOf(who: unknown): Holder {
    const holder = this.#holders.get(who) ?? { used: 0, waiting: undefined };
    this.#holders.set(who, holder);
    return holder;
  }

  #takeIfFree(who: unknown): boolean {
    if (this.#inLine !== undefined || !this.isFreeFor(who)) return false;
    this.#holderOf(who).used++;
    this.#free--;
    return true;
  }

  #changed(who: unknown, holder: Holder): void {
    this.#place(holder);
    if (holder.used === 0 && !holder.waiting?.size) this.#holders.delete(who);
    while (this.#free > 0 && this.#inLine !== undefined) {
      const next = this.#inLine.values().next().value!;
      const onTurn = next.waiting!.values().next().value!;
      next.waiting!.delete(onTurn);
      next.used++;
      this.#free--;
      this.#waitingCount--;
      this.#inLine.delete(next);
      this.#place(next);
      onTurn();
    }
  }

  #place(holder: Holder): void {
    const inLine = this.#inLine;
    if (holder.waiting?.size && holder.used < this.#share)
      this.#inLine = (inLine ?? new Set<Holder>()).add(holder);
    else if (inLine !== undefined) {
      inLine.delete(holder);
      if (inLine.size === 0) this.#inLine = undefined;
    }
  }
}
