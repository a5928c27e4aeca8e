import type { App } from '../../app/rules.ts';
import { linkEntryOf, type Patterns } from '../../wire/patterns.ts';

/** Undefined if the app has neither mutations nor views, because its pages then have no use for them. */
export function patternsOf({ viewed = {}, links = [], mutatedTopics }: App): Patterns | undefined {
  if (!mutatedTopics?.size && Object.values(viewed).flat().length === 0) return undefined;
  const linksIn = (pattern: string): string[] =>
    links
      .filter((link) => link.pattern === pattern)
      .map(({ child, parent, field }) => linkEntryOf(child, parent, field));
  return Object.fromEntries(
    Object.entries(viewed).map(([pattern, names]) => [pattern, [...names, ...linksIn(pattern)]]),
  );
}
