/**
 * Finds values that a schema has replaced with a fallback, as `z.number().catch(0)` does with the text "5". Standard Schema
 * does not tell a fallback from a conversion. So a value that has changed is swapped for one that fits no type. If the schema
 * then gives the same result, that result has nothing to do with the file.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StandardSchema } from '@odradek/client';
import { TRUTHS } from './misread.ts';

const MISFIT = Symbol('fits no type');
const REMEMBERED_MAX = 1000;

type Path = readonly string[];
type Container = Readonly<Record<string, unknown>>;

export const isContainer = (value: unknown): value is Container =>
  Array.isArray(value) ||
  (typeof value === 'object' &&
    value !== null &&
    Object.getPrototypeOf(value) === Object.prototype);

/** Adds the places at which `output` says something else than `given`. A field that it lacks is found by `ImportCheck`. */
function addChanges(given: unknown, output: unknown, path: Path, changes: Path[]): void {
  if (given === output) return;
  const isSameShape = Array.isArray(given)
    ? Array.isArray(output) && given.length === output.length
    : isContainer(given) && isContainer(output) && !Array.isArray(output);
  if (!isSameShape) {
    if (!meansTheSame(given, output)) changes.push(path);
    return;
  }
  const after = output as Container;
  for (const [name, part] of Object.entries(given as Container))
    if (part !== after[name] && Object.hasOwn(after, name))
      addChanges(part, after[name], [...path, name], changes);
}

export function meansTheSame(given: unknown, output: unknown): boolean {
  if (typeof given === 'object' || given === undefined) return false;
  if (output instanceof Date) return new Date(given as string).getTime() === output.getTime();
  const text = String(given).trim().toLowerCase();
  if (typeof output === 'number') return text !== '' && Number(text) === output;
  if (typeof output === 'boolean') return TRUTHS.get(text) === output;
  return typeof output === 'string' && output.trim().toLowerCase() === text;
}

const partAt = (value: unknown, path: Path): unknown =>
  path.reduce((inner, name) => (Object(inner) as Container)[name], value);

function withPart(value: unknown, [name, ...rest]: Path, part: unknown): unknown {
  if (name === undefined) return part;
  const inner = withPart((value as Container)[name], rest, part);
  return Array.isArray(value)
    ? value.with(Number(name), inner)
    : { ...(value as Container), [name]: inner };
}

export class Fallbacks {
  readonly #schema: StandardSchema;
  /** The places at which the schema has refused the misfit, so that an ordinary conversion is tried only once. */
  readonly #strict = new Set<string>();

  constructor(schema: StandardSchema) {
    this.#schema = schema;
  }

  /** Whether a fallback has replaced a part of this field. Takes a row that the schema accepts, and its output. */
  async isInField(name: string, row: Container, output: unknown): Promise<boolean> {
    if (row[name] === undefined) return false;
    const changes: Path[] = [];
    // A fallback for the whole row may be null.
    if (output === null || output === undefined) changes.push([name]);
    else if (name in Object(output))
      addChanges(row[name], (output as Container)[name], [name], changes);
    for (const path of changes)
      if (!this.#strict.has(nameOf(path)) && (await this.#isAt(path, row, output))) return true;
    return false;
  }

  /** Whether the schema makes something of any value in this field. */
  async coversField(name: string, row: Container): Promise<boolean> {
    const ofMisfit = await this.outputWith(row, [name], MISFIT);
    return ofMisfit !== undefined && ofMisfit.value !== MISFIT;
  }

  async #isAt(path: Path, row: unknown, output: unknown): Promise<boolean> {
    const ofMisfit = await this.outputWith(row, path, MISFIT);
    if (ofMisfit === undefined) {
      if (this.#strict.size < REMEMBERED_MAX) this.#strict.add(nameOf(path));
      return false;
    }
    const result = partAt(output, path);
    if (isDeepStrictEqual(ofMisfit.value, result)) return true;
    // A fallback such as the present time differs each time.
    const again = await this.outputWith(row, path, partAt(row, path));
    return !isDeepStrictEqual(again?.value, result);
  }

  /** What the schema makes of `part` at this place of the row. Undefined if it refuses it. */
  async outputWith(
    row: unknown,
    path: Path,
    part: unknown,
  ): Promise<{ readonly value: unknown } | undefined> {
    try {
      const result = await this.#schema['~standard'].validate(withPart(row, path, part));
      return result.issues === undefined ? { value: partAt(result.value, path) } : undefined;
    } catch {
      // A conversion of the app's own need not expect such a value.
      return undefined;
    }
  }
}

const nameOf = (path: Path): string =>
  path.length === 1 ? path[0]! : path.map((name) => (/^\d+$/.test(name) ? '' : name)).join('\n');
