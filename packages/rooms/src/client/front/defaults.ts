/**
 * Finds the fields of a write that only have a default of the page's schema. The server may run another release, in which
 * such a field is hidden or gone. It can then ignore a default, but it has to refuse a value that the user has chosen.
 */
import type { StandardSchema } from '@odradek/client';
import { isPlainObject, isSameValue } from '@odradek/client/same-value';
import { serdes } from '@odradek/client/serdes';
import { EACH_ITEM, PATHS_LENGTH_MAX, PATHS_MAX } from '../../records/field-paths.ts';

const LEARNED_MAX = 256;
/** One write runs the schema on about this many bytes to learn its defaults. Later writes go on with the rest. */
const TRIED_BYTES_MAX = 1024 * 1024;

type Steps = readonly (string | number)[];
type Container = Record<string | number, unknown>;

const partOf = (value: unknown, step: string | number): unknown =>
  (value as Container | null | undefined)?.[step];

const bySchema = /* @__PURE__ */ new WeakMap<StandardSchema, SchemaDefaults>();

export function defaultsOf(schema: StandardSchema): SchemaDefaults {
  if (!bySchema.has(schema)) bySchema.set(schema, new SchemaDefaults(schema));
  return bySchema.get(schema)!;
}

export class SchemaDefaults {
  /** Whether a write has shown that the schema has a default. Undefined before the first write. */
  hasAny: boolean | undefined;
  readonly #schema: StandardSchema;
  /** By path, what the schema puts in the place of a missing field. */
  readonly #learned = new Map<string, unknown>();

  constructor(schema: StandardSchema) {
    this.#schema = schema;
  }

  /**
   * Returns the paths of the fields that the schema has added to `given`, and of those that equal their default, as they
   * do in a row that was read and is written back. `bytes` is the JSON that is sent. Without `mayRun` the schema is not tried.
   */
  pathsIn(bytes: Uint8Array, given: unknown, mayRun: boolean): string[] {
    const sent = serdes.json.deserialize(bytes);
    const isDefaultByPath = new Map<string, boolean>();
    let runsLeft = mayRun ? TRIED_BYTES_MAX / bytes.length : 0;
    this.hasAny ??= false;

    const visit = (part: unknown, givenPart: unknown, outer: Steps): void => {
      if (Array.isArray(part))
        for (const [at, item] of part.entries()) visit(item, partOf(givenPart, at), [...outer, at]);
      if (!isPlainObject(part)) return;
      for (const name of Object.keys(part).filter((it) => !it.includes('.'))) {
        const steps = [...outer, name];
        const path = steps.map((step) => (typeof step === 'number' ? EACH_ITEM : step)).join('.');
        const value = partOf(givenPart, name);
        const mayLearn = !this.#learned.has(path) && this.#learned.size < LEARNED_MAX;
        if (value !== undefined && mayLearn && runsLeft-- > 0)
          this.#learned.set(path, this.#outputWithout(sent, steps));
        const usual = this.#learned.get(path);
        const isDefault = value === undefined || isSameValue(value, usual);
        this.hasAny ||= isDefault || usual !== undefined;
        isDefaultByPath.set(path, isDefault && isDefaultByPath.get(path) !== false);
        if (value !== undefined) visit(part[name], value, steps);
      }
    };
    visit(sent, given, []);

    const paths = [...isDefaultByPath.keys()].filter((path) => isDefaultByPath.get(path));
    let length = 0;
    return paths.slice(0, PATHS_MAX).filter((path) => (length += path.length) <= PATHS_LENGTH_MAX);
  }

  /** What the schema's output has in the place of a field if `sent` lacks it. */
  #outputWithout(sent: unknown, steps: Steps): unknown {
    const input: unknown = JSON.parse(JSON.stringify(sent));
    delete (steps.slice(0, -1).reduce(partOf, input) as Container)[steps.at(-1)!];
    try {
      const result = this.#schema['~standard'].validate(input);
      if (result instanceof Promise) return void result.catch(() => {});
      return result.issues ? undefined : steps.reduce(partOf, result.value);
    } catch {
      return undefined;
    }
  }
}
