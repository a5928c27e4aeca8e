/** Keeps the sum of what a link's channels hold within a limit, by failing those that hold most. */
import { MESSAGE_BYTES_MAX } from './api.ts';

export const LINK_BYTES_DEFAULT = 4 * MESSAGE_BYTES_MAX;
/** Of the limit. The gap below it keeps the search for the largest rare. */
const KEPT_FRACTION = 7 / 8;

export interface Holder {
  readonly heldBytes: number;
  /** Must give back all its bytes. */
  evict(reason: string): void;
}

export class LinkMemory {
  readonly #bytesMax: number;
  readonly #open: ReadonlyMap<number, Holder>;
  readonly #report: (error: Error) => void;
  /** They have left the link, and still have messages for a reader that has paused. */
  readonly #ended = new Set<Holder>();
  #bytes = 0;

  constructor(bytesMax: number, open: ReadonlyMap<number, Holder>, report: (error: Error) => void) {
    this.#bytesMax = bytesMax;
    this.#open = open;
    this.#report = report;
  }

  /** `holder.heldBytes` has changed by so much. */
  add(holder: Holder, bytes: number): void {
    this.#bytes += bytes;
    if (bytes > 0 && this.#bytes > this.#bytesMax) this.#evictLargest();
    else if (this.#ended.size > 0 && holder.heldBytes === 0) this.#ended.delete(holder);
  }

  onEnded(holder: Holder): void {
    if (holder.heldBytes > 0) this.#ended.add(holder);
  }

  #evictLargest(): void {
    const reason = `the channels of a link may hold ${this.#bytesMax} bytes, and this one held most`;
    const holders = [...this.#open.values(), ...this.#ended].filter((it) => it.heldBytes > 0);
    for (const holder of holders.sort((a, b) => b.heldBytes - a.heldBytes)) {
      if (this.#bytes <= this.#bytesMax * KEPT_FRACTION) break;
      holder.evict(reason);
    }
    this.#report(new Error(reason));
  }
}
