/**
 * Makes sure that an answer moves on, however often rechecks, parents and erasures interrupt it.
 *
 * Such an event is a *setback* if the answer has to do some of its work again. That gives the page an exact state as soon as
 * possible, but none at all if the next setback always comes first. So after a few setbacks the answer *persists*, until it
 * is complete again. It then works in *passes*, and an event no longer interrupts the present pass, but asks for another.
 *
 * Each row is still judged by the present view when it is sent. But the state at the end of a pass may lack rows that were
 * revealed meanwhile, and have some that were hidden after they were sent. The page does not take it for complete, and the
 * audit removes the hidden rows one by one (copy-audit.ts).
 *
 * An answer may also just get complete between two events, each of which empties the page's list. So once that has happened
 * twice, the answer persists from its first setback on, until it has kept up for a while.
 */
import type { Clock } from '@odradek/ports';
import type { View } from '../../admission/views.ts';
import { HOLD_MS_MAX } from './query-sender.ts';

const SETBACKS_MAX = 2;
/** A short burst of events is better waited out. */
const BURST_MS_MAX = 1000;
/** An answer that cannot persist waits for a pause. After so long its page is told why. */
const UNTOLD_MS_MAX = 10_000;
const LOSSES_MAX = 2;
/** The losses are forgotten if the answer has not been slow for so long. */
const CALM_MS = 60_000;

/**
 * - yielding: each event interrupts the answer.
 * - starved: the same, for an answer that cannot persist, and its page has been told.
 * - persisting: no event has come during the present pass.
 * - outdated: a further pass has to follow.
 */
type State = 'yielding' | 'starved' | 'persisting' | 'outdated';

export class Persistence {
  readonly #clock: Clock;
  readonly #onStarved: (() => void) | undefined;
  #state: State = 'yielding';
  /** These two count since the answer was last complete. */
  #setbacks = 0;
  #firstSetbackMs = 0;
  /** How often the page's list has been emptied. */
  #losses = 0;
  #lastSlowMs = 0;
  /** What the view of the present pass asks. */
  #pass: { view: View } | undefined;

  /**
   * With `onStarved` the answer does not persist. That is for a page of an earlier release, which cannot remove single rows,
   * and would show the hidden ones for a whole pass.
   */
  constructor(clock: Clock, onStarved?: () => void) {
    this.#clock = clock;
    this.#onStarved = onStarved;
  }

  get isOn(): boolean {
    return this.#state === 'persisting' || this.#state === 'outdated';
  }

  get needsAnotherPass(): boolean {
    return this.#state === 'outdated';
  }

  /** Notes a setback. Returns true if the answer is to go on in spite of it. */
  survives(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#setbacks++ === 0) {
      this.#firstSetbackMs = nowMs;
      if (nowMs - this.#lastSlowMs >= CALM_MS) this.#losses = 0;
      if (this.#losses >= LOSSES_MAX && !this.#onStarved) this.#state = 'persisting';
    }
    const waitsMs = this.#onStarved ? UNTOLD_MS_MAX : BURST_MS_MAX;
    const isStarved = this.#setbacks > SETBACKS_MAX && nowMs - this.#firstSetbackMs >= waitsMs;
    if (isStarved && this.#state === 'yielding') {
      this.#state = this.#onStarved ? 'starved' : 'persisting';
      this.#onStarved?.();
    }
    return this.isOn;
  }

  /** Returns a view that follows `replaceView` until the next pass begins. */
  beginPass(view: View): View {
    const pass = { view };
    this.#pass = pass;
    if (this.isOn) this.#state = 'persisting';
    return (row) => pass.view(row);
  }

  replaceView(view: View): void {
    this.#pass!.view = view;
  }

  askForAnotherPass(): void {
    this.#state = 'outdated';
  }

  onListEmptied(): void {
    this.#losses++;
  }

  onComplete(): void {
    if (this.#setbacks > 0) {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - this.#firstSetbackMs >= HOLD_MS_MAX) this.#lastSlowMs = nowMs;
    }
    this.#state = 'yielding';
    this.#setbacks = 0;
  }
}
