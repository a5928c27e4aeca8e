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
  if (!isPattern(one)) return matches(other, one);
  if (!isPattern(other)) return matches(one, other);
  // A name has room for the middle parts of both patterns, so only their beginnings and ends can disagree.
  for (let at = 0; one[at] !== '*' && other[at] !== '*'; at++)
    if (one[at] !== other[at]) return false;
  for (let at = -1; one.at(at) !== '*' && other.at(at) !== '*'; at--)
    if (one.at(at) !== other.at(at)) return false;
  return true;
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
