/** The values that take the place of hidden fields in the trial of a migration. None of them comes from a row. */
import type { Fields } from '@odradek/client/same-value';
import type { FieldChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { JsonSchema } from '../../queries/field-types.ts';
import { listedFields } from './schema-fields.ts';

/** A far larger number could keep a loop in the function from ending. */
const NUMBER_MAX = 1_000_000;
const CHOICES_MAX = 32;
const DEPTH_MAX = 4;
const LITERAL = /(["'`])([^"'`\\\n]{1,64})\1|\b\d+(?:\.\d+)?(?:e\d+)?\b/g;

/**
 * A value that fits most uses, so that a function can get through `row.home.zip.trim()`. Each of its properties and each
 * call gives the same wildcard, and it counts as `primitive` in a text or a calculation.
 */
function wildcardFor(primitive: number): unknown {
  const wildcard: unknown = new Proxy(() => {}, {
    apply: () => wildcard,
    set: () => true,
    get(_, name) {
      if (name === Symbol.toPrimitive) return () => primitive;
      return name === Symbol.iterator ? () => [wildcard].values() : wildcard;
    },
  });
  return wildcard;
}

export const WILDCARD: unknown = /*@__PURE__*/ wildcardFor(7);

const COMMON: readonly unknown[] = [7, 0, NUMBER_MAX, '7', '', 'z', true, false, {}, []];
const WILDCARDS = [WILDCARD, /*@__PURE__*/ wildcardFor(0), /*@__PURE__*/ wildcardFor(NUMBER_MAX)];

/** Each item has values for the `hidden` fields. In the first one, they are all missing. */
export function madeUpFields(
  topic: AnyTopic,
  changes: FieldChanges,
  hidden: readonly string[],
): Fields[] {
  if (hidden.length === 0) return [{}];
  const each = (valueOf: (name: string) => unknown): Fields =>
    Object.fromEntries(hidden.map((name) => [name, valueOf(name)]));
  const schemaOf = (name: string): JsonSchema | undefined => listedFields(topic)?.get(name);
  const choices = Math.max(1, ...hidden.map((name) => schemaOf(name)?.enum?.length ?? 0));
  const declared = Array.from({ length: Math.min(choices, CHOICES_MAX) }, (_, at) =>
    each((name) => valueFor(schemaOf(name), at, 0)),
  );
  const alike = [...new Set([...COMMON, ...literalsOf(changes), ...WILDCARDS])];
  return [{}, ...declared, ...alike.map((value) => each(() => value))];
}

/** A value of the declared type, for a function that checks its input. `at` picks the member of an enum. */
function valueFor(schema: JsonSchema | undefined, at: number, depth: number): unknown {
  if (schema === undefined || depth > DEPTH_MAX) return 7;
  if (schema.enum) return schema.enum[at % schema.enum.length];
  if (schema.anyOf) return valueFor(schema.anyOf[0], at, depth + 1);
  if (schema.type === 'string') return '7';
  if (schema.type === 'boolean') return true;
  if (schema.type === 'array') return [];
  if (schema.type !== 'object') return 7;
  const fields = Object.entries(schema.properties ?? {});
  return Object.fromEntries(fields.map(([name, it]) => [name, valueFor(it, at, depth + 1)]));
}

/** The texts and numbers in the source of the functions, which are the values that they most likely react to. */
function literalsOf({ value, add = {} }: FieldChanges): unknown[] {
  const source = [value, ...Object.values(add)].filter((it) => typeof it === 'function').join('\n');
  const literals = Array.from(source.matchAll(LITERAL), ([all, , text]) => text ?? Number(all));
  const usable = literals.filter((it) => typeof it === 'string' || it <= NUMBER_MAX);
  return [...new Set(usable)].slice(0, CHOICES_MAX);
}
