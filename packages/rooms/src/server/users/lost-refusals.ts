/**
 * Warns of `refuse(…)` without `return`, which lets a write through. It cannot refuse instead, because a rule may also
 * make a refusal and then decide otherwise.
 */
import type { Clock, Logger } from '@odradek/ports';
import { latestRefusal, reasonIn, wasRead, type Refusal } from '../../app/refusal.ts';

/** The refusal may be that of another call, which is about to return it. */
const PATIENCE_MS = 100;

export class LostRefusals {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The functions that are suspected, or were reported. Each is reported once. */
  readonly #suspects = new WeakSet<object>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Takes the result of a call of `rule`, and what `latestRefusal` was before the call. */
  check(rule: object, before: Refusal | undefined, result: unknown): void {
    const made = latestRefusal();
    if (made === undefined || made === before || wasRead(made)) return;
    // A late answer has no other reader.
    if (made === result) return void reasonIn(result);
    if (this.#suspects.has(rule)) return;
    this.#suspects.add(rule);
    this.#clock.setTimeout(() => {
      if (wasRead(made)) return void this.#suspects.delete(rule);
      this.#logger.warn(
        'a rule or a mutation has called refuse() without returning it, so nothing was refused: write `return refuse(…)`',
        { reason: made.refused },
      );
    }, PATIENCE_MS);
  }
}
