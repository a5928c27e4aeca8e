/** Limits work whose amount is the product of two inputs, such as a pattern and a text. */
import { AmqpError } from './errors.ts';
import { STEPS_MAX } from './limits.ts';

export class Steps {
  readonly #work: string;
  #left = STEPS_MAX;

  /** `work` begins the error message. */
  constructor(work: string) {
    this.#work = work;
  }

  /** Throws AmqpError when the steps are used up. */
  take(count: number): void {
    this.#left -= count;
    if (this.#left < 0)
      throw new AmqpError(
        'precondition-failed',
        `${this.#work} needs more than ${STEPS_MAX} steps`,
      );
  }
}
