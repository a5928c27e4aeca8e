/** Finds the values that a schema converts in their place. */
import { isPlainObject } from '@odradek/client/same-value';
import { fieldOf } from './hidden-fields.ts';

const PATH_LENGTH_MAX = 200;

/** Null stands for each item of a list, because a write may move items. */
type Path = readonly (string | null)[];

/** A written number, text or boolean that the schema turns into another of its type. */
export interface Converted {
  readonly path: Path;
  readonly value: unknown;
}

const hasParts = (value: unknown): value is Record<string, unknown> =>
  Array.isArray(value) || isPlainObject(value);

export const nameOfField = ({ path }: Converted): string =>
  (path.map((name) => name ?? '[]').join('.') || 'the value').slice(0, PATH_LENGTH_MAX);

export function convertedBetween(input: unknown, output: unknown): Converted[] {
  const found: Converted[] = [];
  collect(input, output, [], found);
  return found;
}

/** The input, with the schema's result in place of each converted value. */
export function withConversions(input: unknown, output: unknown): unknown {
  if (typeof input !== typeof output || input === null) return input;
  if (!hasParts(input)) return output;
  if (Array.isArray(input)) return input.map((it, at) => withConversions(it, fieldOf(output, at)));
  return Object.fromEntries(
    Object.entries(input).map(([name, it]) => [name, withConversions(it, fieldOf(output, name))]),
  );
}

/** `path` is a stack, so that a value without conversions costs no copy of it. */
function collect(
  input: unknown,
  output: unknown,
  path: (string | null)[],
  found: Converted[],
): void {
  if (input === output || input === undefined || typeof input !== typeof output) return;
  if (!hasParts(input)) return void found.push({ path: [...path], value: input });
  for (const name in input) {
    path.push(Array.isArray(input) ? null : name);
    collect(input[name], fieldOf(output, name), path, found);
    path.pop();
  }
}
