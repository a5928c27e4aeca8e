/**
 * Matches a sequence of items against a pattern with wildcards. For the LIKE operator of JMS selectors, the items are
 * the characters of a string. For AMQP topic exchanges, they are the words of a routing key.
 */
import type { Steps } from './steps.ts';

/** Stands for one item. */
export const ONE = 1;
/** Stands for any number of items. */
export const ANY = 2;
/** A string stands for itself. */
export type Wildcard = typeof ONE | typeof ANY | string;

/** Needs at most as many steps as the product of both lengths. A regular expression can need exponential time. */
export function matchesPattern(
  pattern: readonly Wildcard[],
  items: ArrayLike<string>,
  steps: Steps,
): boolean {
  let partAt = 0;
  let itemAt = 0;
  // After a mismatch, the last ANY takes one more item, and the search continues behind it.
  let anyAt = -1;
  let resumeAt = 0;
  while (itemAt < items.length) {
    steps.take(1);
    const part = pattern[partAt];
    if (part === ANY) {
      if (partAt === pattern.length - 1) return true;
      anyAt = partAt++;
      resumeAt = itemAt;
    } else if (part === ONE || part === items[itemAt]) {
      partAt += 1;
      itemAt += 1;
    } else if (anyAt >= 0) {
      partAt = anyAt + 1;
      itemAt = ++resumeAt;
    } else return false;
  }
  for (; pattern[partAt] === ANY; partAt++) steps.take(1);
  return partAt === pattern.length;
}
