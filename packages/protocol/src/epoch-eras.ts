/**
 * The promotion of a link continues a log that may have lost its end. The next leader epoch would not do for it, because
 * the lost records may have had that too. So it *leaps* to an epoch that follows the clock.
 *
 * Epochs are divided into *eras*. A leap lands in the first half of one, so ordinary changes of the leader stay within it.
 */

const EPOCHS_PER_ERA = 8192;
const TICKS_PER_ERA = EPOCHS_PER_ERA / 2;
const TICK_MS = 2000;
const ORIGIN_MS = 1_700_000_000_000;
/** No partition gets so far without a leap. */
const FIRST_ERA = 1000;
/** It is reached in 2091, and leaves room below the largest epoch. */
const LAST_ERA = 260_000;

const eraOf = (epoch: number): number => Math.floor(epoch / EPOCHS_PER_ERA);

/** The epoch to which a partition leaps at this time. With `after`, it is also in a later era than that epoch. */
export function epochOfLeap(timeMs: number, after = -1): number {
  const ticks = Math.max(0, Math.floor((timeMs - ORIGIN_MS) / TICK_MS));
  const era = Math.max(FIRST_ERA + Math.floor(ticks / TICKS_PER_ERA), eraOf(after) + 1);
  return Math.max(after + 1, Math.min(era, LAST_ERA) * EPOCHS_PER_ERA + (ticks % TICKS_PER_ERA));
}

/** The highest epoch in front of the era of this one. Undefined if no leap has led to it. */
export const epochBeforeLeap = (epoch: number): number | undefined =>
  eraOf(epoch) < FIRST_ERA ? undefined : eraOf(epoch) * EPOCHS_PER_ERA - 1;
