/** Puts the fields that a schema does not know back into a value that was written without them. */
import { fieldOf, isPlainObject } from '@odradek/client/same-value';

/** Items of a list are compared by this many different sets of field names. */
const SHAPES_MAX = 16;

/**
 * `known` is `whole` without its unknown fields. Each of these returns to its object, if `written` still has that object
 * and no field of the same name. None of the three is changed.
 */
export function withUnknownFields(whole: unknown, known: unknown, written: unknown): unknown {
  if (Array.isArray(whole) && Array.isArray(known) && Array.isArray(written)) {
    const places = earlierPlaces(known, written);
    return written.map((item: unknown, at) => {
      const place = places.get(at);
      return place === undefined ? item : withUnknownFields(whole[place], known[place], item);
    });
  }
  if (!isPlainObject(whole) || !isPlainObject(known) || !isPlainObject(written)) return written;
  return Object.fromEntries([
    ...Object.entries(written).map(([name, value]) => [
      name,
      withUnknownFields(fieldOf(whole, name), fieldOf(known, name), value),
    ]),
    ...Object.entries(whole).filter(
      ([name]) => !Object.hasOwn(known, name) && !Object.hasOwn(written, name),
    ),
  ]);
}

const idOf = (item: unknown): unknown => (isPlainObject(item) ? fieldOf(item, 'id') : undefined);

/** An item as a text, with only these fields. Without names it is the whole item. */
function textOf(item: unknown, names: readonly string[]): string {
  const isWhole = names.length === 0 || !isPlainObject(item);
  const value = isWhole ? item : names.map((name) => fieldOf(item, name));
  return JSON.stringify([value], (_, part: unknown) =>
    typeof part === 'bigint' ? `${part}` : part,
  );
}

/**
 * Says for the places in `after` where their items were in `before`. An item is recognised by its unchanged fields, or
 * else by its `id`, or else by its place. It may have gained fields, because a page fills in defaults.
 */
function earlierPlaces(before: readonly unknown[], after: readonly unknown[]): Map<number, number> {
  const places = new Map<number, number>();
  const unmatched = new Set(before.keys());
  const matchBy = (names: readonly string[], candidates: readonly number[]): void => {
    const byText = new Map<string, number[]>();
    for (const place of candidates.toReversed()) {
      const text = textOf(before[place], names);
      if (!byText.has(text)) byText.set(text, []);
      byText.get(text)!.push(place);
    }
    for (const [at, item] of after.entries()) {
      const place = places.has(at) ? undefined : byText.get(textOf(item, names))?.pop();
      if (place === undefined) continue;
      places.set(at, place);
      unmatched.delete(place);
    }
  };
  for (const [names, candidates] of byShape(before).slice(0, SHAPES_MAX))
    matchBy(names, candidates);
  const withId = [...unmatched].filter((place) => idOf(before[place]) !== undefined);
  if (withId.length > 0) matchBy(['id'], withId);
  for (const place of unmatched)
    if (!places.has(place) && idOf(before[place]) === undefined) places.set(place, place);
  return places;
}

/** The places of the items with the same names of fields. Those with the most fields come first. */
function byShape(items: readonly unknown[]): [names: string[], places: number[]][] {
  const shapes = new Map<string, [string[], number[]]>();
  for (const [place, item] of items.entries()) {
    const names = isPlainObject(item) ? Object.keys(item).toSorted() : [];
    const shape = JSON.stringify(names);
    if (!shapes.has(shape)) shapes.set(shape, [names, []]);
    shapes.get(shape)![1].push(place);
  }
  return [...shapes.values()].toSorted(([one], [other]) => other.length - one.length);
}
