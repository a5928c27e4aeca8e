/**
 * Warns of `refuse(…)` without `return`, which lets a write through. It cannot refuse instead, because a rule may also
 * make a refusal and then decide otherwise.
 */
import type { Clock } from '@odradek/ports';
import { reasonIn, unreadRefusal, type Refusal } from '../../app/refusal.ts';
import type { RareWarnings } from '../rare-warnings.ts';

/** The refusal may be that of another call, which is about to return it. */
const PATIENCE_MS = 100;

export class LostRefusals {
  readonly #clock: Clock;
  readonly #warnings: RareWarnings;
  /** Each function is reported once. */
  readonly #reported = new WeakSet<object>();
  #isWaiting = false;

  constructor(clock: Clock, warnings: RareWarnings) {
    this.#clock = clock;
    this.#warnings = warnings;
  }

  /** Takes the result of a call of `rule`, and what `unreadRefusal` was before the call. */
  check(rule: object, before: Refusal | undefined, result: unknown): void {
    const made = unreadRefusal();
    if (made === undefined || made === before) return;
    // A late answer has no other reader.
    if (made === result) return void reasonIn(result);
    if (this.#isWaiting || this.#reported.has(rule)) return;
    this.#isWaiting = true;
    this.#clock.setTimeout(() => {
      this.#isWaiting = false;
      if (unreadRefusal() !== made) return;
      this.#reported.add(rule);
      this.#warnings.warn(
        'a rule or a mutation has called refuse() without returning it, so nothing was refused: write `return refuse(…)`',
        { reason: made.refused },
      );
    }, PATIENCE_MS);
  }
}
