/**
 * Finds out whether the function of a migration moves a hidden field, when it accepts no made-up value for that field.
 * These trials begin with a value that the function does accept, and change it a little.
 */
import { fieldOf, isPlainObject, type Fields } from '@odradek/client/same-value';
import type { FieldChanges } from '@odradek/client/versions';
import { differences, resultOf, without } from './migration-trials.ts';

const NEIGHBOURS_MAX = 16;
const DEPTH_MAX = 4;
const GUESSES_MAX = 256;

/** The fields of the result that depend on the `hidden` fields of a row. Undefined if the function refuses the row. */
export function fieldsFedBy(
  changes: FieldChanges,
  row: Fields,
  hidden: readonly string[],
): string[] | undefined {
  const result = resultOf(changes, row);
  if (result === undefined) return undefined;
  const fed = hidden.flatMap((name) => {
    const value = fieldOf(row, name);
    const others = neighboursOf(value).flatMap<Fields>(
      (neighbour) => resultOf(changes, { ...row, [name]: neighbour }) ?? [],
    );
    if (others.length > 0) return others.flatMap((other) => differences(result, other));
    // With one accepted value, nothing tells where a dropped field has gone, so each changed field may have it.
    if (value === undefined || fieldOf(result, name) !== undefined) return [];
    return differences(row, result).filter((it) => fieldOf(result, it) !== undefined);
  });
  // This run comes last, so that it notices a clock that has moved during the others.
  const unstable = differences(result, resultOf(changes, row) ?? result);
  return fed.filter((name) => !unstable.includes(name));
}

/**
 * For a row that was written after the migration, and has no `hidden` field. If the function has moved these fields, their
 * values are among the row's own, so those are tried in them. Undefined if the function accepts none of them either.
 */
export function fieldsFedInLaterRow(
  changes: FieldChanges,
  row: Fields,
  hidden: readonly string[],
): string[] | undefined {
  const names = Object.keys(row);
  const guesses = Math.min(GUESSES_MAX, names.length ** hidden.length);
  let fed: string[] | undefined;
  for (let guess = 0; guess < guesses; guess++) {
    const sources = hidden.map(
      (_, at) => names[Math.floor(guess / names.length ** at) % names.length]!,
    );
    const values = Object.fromEntries(hidden.map((name, at) => [name, row[sources[at]!]]));
    const found = fieldsFedBy(changes, { ...without(row, sources), ...values }, hidden);
    if (found !== undefined) fed = [...(fed ?? []), ...found];
  }
  return fed;
}

/** Values that differ from this one in one character, by one, or in one of their parts. */
function neighboursOf(value: unknown, depth = 0): unknown[] {
  if (typeof value === 'boolean') return [!value];
  if (typeof value === 'number') return [value - 1, value + 1, value / 2, value * 2];
  if (typeof value === 'string') return textsNear(value);
  if (depth >= DEPTH_MAX || !(Array.isArray(value) || isPlainObject(value))) return [];
  const withPart = (name: string, part: unknown): unknown =>
    Object.assign(Array.isArray(value) ? [...value] : { ...value }, { [name]: part });
  return Object.entries(value)
    .slice(0, NEIGHBOURS_MAX)
    .flatMap(([name, part]) =>
      neighboursOf(part, depth + 1)
        .slice(0, 2)
        .map((it) => withPart(name, it)),
    )
    .slice(0, NEIGHBOURS_MAX);
}

function textsNear(text: string): string[] {
  const places = new Set([text.length - 1, Math.floor(text.length / 2), 0]);
  return [...places]
    .filter((at) => at >= 0 && at < text.length)
    .flatMap((at) =>
      [-1, 1].map(
        (step) =>
          text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) + step) + text.slice(at + 1),
      ),
    );
}
