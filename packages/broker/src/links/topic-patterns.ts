/**
 * Matches the names of topics and groups against patterns such as "orders", "news.*" and "*", where `*` stands for any
 * sequence of characters. This module has no imports, because web pages load it too and their download should stay
 * small.
 */

/** Internal topics of a cluster and of an outbox are never copied. */
const INTERNAL = /^(__|odradek\.outbox)/;

export const isPattern = (name: string): boolean => name.includes('*');

export const nameSelector =
  (patterns: readonly string[]): ((name: string) => boolean) =>
  (name) =>
    patterns.some((pattern) => matches(pattern, name));

/** Selects topics to copy. */
export const topicSelector = (patterns: readonly string[]): ((topic: string) => boolean) => {
  const isSelected = nameSelector(patterns);
  return (topic) => !INTERNAL.test(topic) && isSelected(topic);
};

/** Whether a name can match both patterns. */
export const overlap = (one: string, other: string): boolean => {
  // `reached[n]` is true if the characters of `one` so far and the first `n` characters of `other` can match the same
  // text.
  let reached = [true];
  for (let n = 1; n <= other.length; n++) reached[n] = reached[n - 1]! && other[n - 1] === '*';
  for (const character of one) {
    const next = [reached[0]! && character === '*'];
    for (let n = 1; n <= other.length; n++)
      next[n] =
        character === '*' || other[n - 1] === '*'
          ? reached[n]! || next[n - 1]!
          : reached[n - 1]! && character === other[n - 1];
    reached = next;
  }
  return reached[other.length]!;
};

/** The time grows with the length of the name, however many `*` the pattern has. */
const matches = (pattern: string, name: string): boolean => {
  const [start, ...rest] = pattern.split('*');
  const end = rest.pop();
  if (end === undefined) return name === start;
  if (!name.startsWith(start!)) return false;
  let at = start!.length;
  for (const part of rest) {
    const found = name.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return name.length - end.length >= at && name.endsWith(end);
};
