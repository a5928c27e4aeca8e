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
 */
import type { Clock } from '@odradek/ports';
import type { View } from '../../admission/views.ts';

const SETBACKS_MAX = 2;
/** A short burst of events is better waited out. */
const BURST_MS_MAX = 1000;

/**
 * - yielding: each event interrupts the answer.
 * - persisting: no event has come during the present pass.
 * - outdated: a further pass has to follow.
 */
type State = 'yielding' | 'persisting' | 'outdated';

export class Persistence {
  readonly #clock: Clock;
  readonly #isPossible: boolean;
  #state: State = 'yielding';
  /** These two count since the answer was last complete. */
  #setbacks = 0;
  #firstSetbackMs = 0;
  /** What the view of the present pass asks. */
  #pass: { view: View } | undefined;

  /** It is not possible for a page of an earlier release, which takes only exact states. */
  constructor(clock: Clock, isPossible: boolean) {
    this.#clock = clock;
    this.#isPossible = isPossible;
  }

  get isOn(): boolean {
    return this.#state !== 'yielding';
  }

  get needsAnotherPass(): boolean {
    return this.#state === 'outdated';
  }

  /** Notes a setback. Returns true if the answer is to go on in spite of it. */
  survives(): boolean {
    if (this.isOn) return true;
    const nowMs = this.#clock.monotonicMs();
    if (this.#setbacks++ === 0) this.#firstSetbackMs = nowMs;
    const isStarved = this.#setbacks > SETBACKS_MAX && nowMs - this.#firstSetbackMs >= BURST_MS_MAX;
    if (isStarved && this.#isPossible) this.#state = 'persisting';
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

  onComplete(): void {
    this.#state = 'yielding';
    this.#setbacks = 0;
  }
}
