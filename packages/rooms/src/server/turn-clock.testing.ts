import type { TimerHandle } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';

/** Keeps each timer without a delay until `turn` is called, which stands for one turn of the event loop. */
export class TurnClock extends ManualClock {
  readonly #due: (() => void)[] = [];

  override setTimeout(callback: () => void, delayMs: number): TimerHandle {
    if (delayMs > 0) return super.setTimeout(callback, delayMs);
    this.#due.push(callback);
    return callback;
  }

  turn(): void {
    for (const callback of this.#due.splice(0)) callback();
  }
}
