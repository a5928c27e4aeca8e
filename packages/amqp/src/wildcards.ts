/**
 * Matches a sequence of items against a pattern with wildcards. For the LIKE operator of JMS selectors, the items are
 * the characters of a string. For AMQP topic exchanges, they are the words of a routing key.
 */

/** 'one' stands for one item, and 'any' for any number of items. */
export type Wildcard = 'one' | 'any' | { readonly exactly: string };

/** Needs at most as many steps as the product of both lengths. A regular expression can need exponential time. */
export function matchesPattern(pattern: readonly Wildcard[], items: readonly string[]): boolean {
  let partAt = 0;
  let itemAt = 0;
  // After a mismatch, the last 'any' takes one more item, and the search continues behind it.
  let anyAt = -1;
  let resumeAt = 0;
  while (itemAt < items.length) {
    const part = pattern[partAt];
    if (part === 'any') {
      anyAt = partAt++;
      resumeAt = itemAt;
    } else if (part === 'one' || (part !== undefined && part.exactly === items[itemAt])) {
      partAt += 1;
      itemAt += 1;
    } else if (anyAt >= 0) {
      partAt = anyAt + 1;
      itemAt = ++resumeAt;
    } else return false;
  }
  while (pattern[partAt] === 'any') partAt += 1;
  return partAt === pattern.length;
}
