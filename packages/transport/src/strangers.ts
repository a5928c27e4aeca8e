/** The connections whose user is not known yet. Anybody can open them. */
import type { Clock } from '@odradek/ports';

export const STRANGERS_MAX = 2_048;
/** After this time a stranger has to give way to a new one, so idle sockets cannot lock users out. */
export const STRANGER_PATIENCE_MS = 2_000;

export class StrangerQueue<T> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #end: (stranger: T) => void;
  /** Oldest first. */
  readonly #sinceMs = new Map<T, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, end: (stranger: T) => void) {
    this.#clock = clock;
    this.#end = end;
  }

  /**
   * Whether another one may come. May end the oldest for that. `freePlaces` is what users and strangers together have
   * left of a limit.
   */
  makeRoom(freePlaces = Infinity): boolean {
    let free = Math.min(freePlaces, STRANGERS_MAX - this.#sinceMs.size);
    for (const [stranger, sinceMs] of this.#sinceMs) {
      if (free > 0 || this.#clock.monotonicMs() - sinceMs < STRANGER_PATIENCE_MS) break;
      this.remove(stranger);
      this.#end(stranger);
      free++;
    }
    return free > 0;
  }

  /** When the oldest has to give way. Infinity if there is none. */
  get patienceEndMs(): number {
    const [sinceMs = Infinity] = this.#sinceMs.values();
    return sinceMs + STRANGER_PATIENCE_MS;
  }

  /** Strangers must be added in the order of their arrival. */
  add(stranger: T, sinceMs = this.#clock.monotonicMs()): void {
    this.#sinceMs.set(stranger, sinceMs);
  }

  remove(stranger: T): void {
    this.#sinceMs.delete(stranger);
  }
}
