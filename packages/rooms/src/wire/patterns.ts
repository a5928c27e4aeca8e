/** What a server tells its pages of the app's patterns of rooms. Pages need it to predict calls, and to name premises. */
import { match } from '../records/patterns.ts';

/** By pattern, in their order: the topics and tables that have a view, and the results of `linkEntryOf`. */
export type Patterns = Readonly<Record<string, readonly string[]>>;

export type RoomPattern = [params: Readonly<Record<string, string>>, viewed: readonly string[]];

/** The name of a topic or table has no `>`. */
export const linkEntryOf = (child: string, parent: string, field: string): string =>
  `${child}>${parent}>${field}`;

/** Takes and returns the names of topics or tables. `field` has the key of the parent. */
export function parentIn(
  viewed: readonly string[],
  child: string,
): [parent: string, field: string] | undefined {
  const [, parent, ...field] = viewed.find((it) => it.startsWith(`${child}>`))?.split('>') ?? [];
  return parent === undefined ? undefined : [parent, field.join('>')];
}

/**
 * The form in which a browser stores the patterns of a welcome. A server of 0.3.0 tells no parents, and no views unless the app has
 * mutations. So those of a later one get the empty pattern, which no app can have. It is part of the text because a tab of 0.3.0
 * replaces that text, and would leave any other mark in place.
 */
export const storedPatternsOf = (
  patterns: Patterns | undefined,
  hasParents: boolean,
): string | undefined => JSON.stringify(hasParents ? { ...patterns, '': [] } : patterns);

/** Takes a result of `storedPatternsOf`. */
export const tellsParents = (json = ''): boolean => /[{,]"":\[]}$/.test(json.slice(-7));

let lastParsed: [json: string, patterns: [parts: string[], viewed: readonly string[]][]] = [
  '{}',
  [],
];

/** Takes `Patterns` as JSON. Each write asks this, so the last ones stay parsed. */
export function patternOf(room: string, json = '{}'): RoomPattern {
  if (json !== lastParsed[0]) {
    const entries = Object.entries(JSON.parse(json) as Patterns);
    lastParsed = [json, entries.map(([pattern, viewed]) => [pattern.split('/'), viewed])];
  }
  for (const [parts, viewed] of lastParsed[1]) {
    const params = match(parts, room);
    if (params) return [params, viewed];
  }
  return [{}, []];
}
