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
