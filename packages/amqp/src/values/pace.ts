/**
 * Divides the conversion of a value into steps. A conversion is a generator that yields between two steps, so the same
 * code serves callers that can wait (conversions.ts) and callers that cannot (`atOnce`).
 */
export type Stepwise<T> = Generator<void, T, void>;

/** A step takes a few milliseconds. */
const ITEMS_PER_STEP = 2_048;
/** Converting this many bytes or characters takes about as long as converting an item. */
const BYTES_PER_ITEM = 64;
export const BYTES_PER_STEP = ITEMS_PER_STEP * BYTES_PER_ITEM;

/** Counts the work of one conversion. */
export class Pace {
  #bytes = 0;

  /** Counts an item with this many bytes or characters. If the result is true, the caller must yield. */
  endsStep(length = 0): boolean {
    this.#bytes += BYTES_PER_ITEM + length;
    if (this.#bytes < BYTES_PER_STEP) return false;
    this.#bytes = 0;
    return true;
  }
}

export function atOnce<T>(steps: Stepwise<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Gives the conversion up, with the result undefined, as soon as `isWanted` returns false. */
export function* whileWanted<T>(
  isWanted: () => boolean,
  steps: Stepwise<T>,
): Stepwise<T | undefined> {
  while (isWanted()) {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield;
  }
  return undefined;
}
