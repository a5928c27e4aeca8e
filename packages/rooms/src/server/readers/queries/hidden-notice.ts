import type { Recipient } from '../recipient.ts';

/** Longer than a page waits before it begins its checks. */
const INTERVAL_MS = 5000;
/** With more, the oldest is forgotten. */
const LOSSES_MAX = 64;

/** The last recheck or change of the user. After those of several rooms it counts for all. */
export interface Doubt {
  readonly room: string | undefined;
  readonly atMs: number;
}

/** Sends a page `hidden`, but not often, because each makes it check all its stored copies. */
export class HiddenNotice {
  isDue = false;
  doubt: Doubt | undefined;
  readonly #page: Recipient;
  #sentMs = -Infinity;
  /** The tables in which the page has lost rows since the last doubt. */
  #losses: string[] | undefined;

  constructor(page: Recipient) {
    this.#page = page;
  }

  doubtedMs(room: string): number {
    return this.doubt && (this.doubt.room ?? room) === room ? this.doubt.atMs : -Infinity;
  }

  onDoubt(room: string | undefined): void {
    if (this.doubt && this.doubt.room !== room) room = undefined;
    this.doubt = { room, atMs: this.#page.services.clock.wallTimeMs() };
    this.#losses = undefined;
    this.request();
  }

  /** `tableId` stands for one table in one room. */
  onLoss(tableId: string): void {
    if (this.hasLost(tableId)) return;
    this.#losses = [...(this.#losses ?? []), tableId].slice(-LOSSES_MAX);
    this.#page.changes.notify();
  }

  hasLost(tableId: string): boolean {
    return this.#losses?.includes(tableId) ?? false;
  }

  request(): void {
    if (this.isDue) return;
    this.isDue = true;
    // It rejects only when the connection closes.
    this.#send().catch(() => {});
  }

  async #send(): Promise<void> {
    const { changes, output, services } = this.#page;
    const waitMs = this.#sentMs + INTERVAL_MS - services.clock.monotonicMs();
    if (waitMs > 0) await changes.pause(waitMs);
    await changes.until(() => !output.isBlocked);
    [this.isDue, this.#sentMs] = [false, services.clock.monotonicMs()];
    output.send({ type: 'hidden' });
  }
}
