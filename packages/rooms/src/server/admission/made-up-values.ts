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
const LENGTH_MAX = 256;
const ITEMS_MAX = 4;
const COMPLAINTS_MAX = 256;
const MESSAGE_LENGTH_MAX = 4096;
const NO_MEMBER = '?';
const LITERAL = /(["'`])([^"'`\\\n]{1,64})\1|\b\d+(?:\.\d+)?(?:e\d+)?\b/g;

const complaintsByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Map<string, Constraints>>();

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

type Pair = readonly [string, string];

/**
 * Texts of the kinds that functions check, each with a pattern for the formats and field names that suggest the kind. It
 * takes two accepted values to find a dependence, so the two of a pair differ in each of their parts.
 */
const WELL_FORMED: readonly (readonly [hint: RegExp, texts: Pair])[] = [
  [/mail/i, ['a@example.com', 'zoe@example.org']],
  [/ur[il]$|link|website/i, ['https://example.com/a', 'http://example.org/z?q=7']],
  [/[ug]uid/i, ['00000000-0000-4000-8000-000000000000', 'f7f7f7f7-f7f7-4f7f-bf7f-f7f7f7f7f7f7']],
  [/date-time|At$|_at$/, ['1971-02-03T04:05:06.000Z', '2097-11-12T13:14:15.000Z']],
  [/date$|birth|born/i, ['1971-02-03', '2097-11-12']],
  [/phone|mobile|e164/i, ['+12025550100', '+447700900777']],
  [/iban/i, ['DE89370400440532013000', 'GB82WEST12345698765432']],
  [/card/i, ['4111111111111111', '5555555555554444']],
  [/ipv4|^ip$/i, ['192.0.2.1', '203.0.113.77']],
  [/zip|postal/i, ['10000', '97777']],
  [/hex|hash|base64/i, ['00'.repeat(32), 'f7'.repeat(32)]],
  [/json/i, ['{}', '{"z":7}']],
];

/** What a schema says about the values of a field, besides their type. */
interface Constraints extends JsonSchema {
  readonly examples?: readonly unknown[];
  readonly format?: string;
  readonly minLength?: number;
  readonly minItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
}

/** Picks one of the values that a field can have. */
interface Variant {
  /** The position among the values that suit the field. It wraps around. */
  readonly at: number;
  /** The texts for a field of which neither the schema nor the name suggests a kind. */
  readonly texts?: Pair;
}

/** Each item has values for the `hidden` fields. In the first one, they are all missing. */
export function madeUpFields(
  topic: AnyTopic,
  changes: FieldChanges,
  hidden: readonly string[],
): Fields[] {
  if (hidden.length === 0) return [{}];
  const choices = Math.max(2, ...hidden.map((name) => namedValuesOf(schemaOf(topic, name)).length));
  const suitable = Array.from({ length: Math.min(choices, CHOICES_MAX) }, (_, at) =>
    suitableFields(topic, hidden, { at }),
  );
  const alike = [...new Set([...COMMON, ...literalsOf(changes), ...WILDCARDS])].map((value) =>
    Object.fromEntries(hidden.map((name) => [name, value])),
  );
  return [{}, ...suitable, ...alike];
}

/** Further items for a function that refuses those of `madeUpFields`. They try each kind of well-formed text. */
export const wellFormedFields = (topic: AnyTopic, hidden: readonly string[]): Fields[] =>
  WELL_FORMED.flatMap(([, texts]) =>
    [0, 1].map((at) => suitableFields(topic, hidden, { at, texts })),
  );

/** Further items for a function that has refused a made-up value. Its error may list the values that it accepts. */
export const fieldsNamedIn = (message: string, hidden: readonly string[]): Fields[] =>
  literalsIn(message.slice(0, MESSAGE_LENGTH_MAX)).map((value) =>
    Object.fromEntries(hidden.map((name) => [name, value])),
  );

const schemaOf = (topic: AnyTopic, name: string): Constraints =>
  listedFields(topic)?.get(name) ?? complaintsOf(topic, name);

/** Without a JSON Schema, only the issues about a wrong value tell the members of an enum. */
function complaintsOf(topic: AnyTopic, name: string): Constraints {
  const known = complaintsByTopic.get(topic) ?? new Map<string, Constraints>();
  if (known.size >= COMPLAINTS_MAX) known.clear();
  complaintsByTopic.set(topic, known);
  if (!known.has(name)) {
    const quoted = literalsIn(issuesAbout(topic, name, NO_MEMBER) ?? '');
    const members = quoted.filter((it) => issuesAbout(topic, name, it) === '');
    known.set(name, members.length > 1 ? { enum: members } : {});
  }
  return known.get(name)!;
}

/** What the schema says about this value of a field. Undefined if it cannot be asked. */
function issuesAbout(topic: AnyTopic, name: string, value: unknown): string | undefined {
  try {
    const result = topic.value.schema?.['~standard'].validate({ [name]: value });
    if (result instanceof Promise) return void result.catch(() => {});
    const own = result?.issues?.filter(
      ({ path: [first] = [] }) => (Object(first).key ?? first) === name,
    );
    return result && (own ?? []).map(({ message }) => message).join('\n');
  } catch {
    return undefined;
  }
}

const namedValuesOf = (schema: Constraints): readonly unknown[] =>
  schema.enum ?? schema.examples ?? (schema.const === undefined ? [] : [schema.const]);

const suitableFields = (topic: AnyTopic, hidden: readonly string[], variant: Variant): Fields =>
  Object.fromEntries(hidden.map((name) => [name, valueFor(name, schemaOf(topic, name), variant)]));

/** A value that suits the schema and the name of a field, for a function that checks its input. */
function valueFor(name: string, schema: Constraints, variant: Variant, depth = 0): unknown {
  if (depth > DEPTH_MAX) return 7;
  const pick = (values: readonly unknown[]): unknown => values[variant.at % values.length];
  const inner = (field: string, part: Constraints = {}): unknown =>
    valueFor(field, part, variant, depth + 1);
  const named = namedValuesOf(schema);
  if (named.length > 0) return pick(named);
  const members = schema.anyOf ?? schema.oneOf;
  if (members) return inner(name, members[0]);
  const kindOf = (word = ''): Pair | undefined =>
    WELL_FORMED.find(([hint]) => hint.test(word))?.[1];
  const texts = kindOf(schema.format) ?? kindOf(name) ?? variant.texts;
  const { minLength = 0, minItems = 1, minimum = 7, maximum = NUMBER_MAX } = schema;
  switch (schema.type) {
    case 'string':
      return pick(texts ?? ['7', 'z'].map((it) => it.padEnd(Math.min(minLength, LENGTH_MAX), it)));
    case 'number':
    case 'integer':
      return pick([Math.min(Math.max(minimum, 7), maximum), Math.min(maximum, NUMBER_MAX)]);
    case 'boolean':
      return pick([true, false]);
    case 'array':
      return Array.from({ length: Math.min(minItems, ITEMS_MAX) }, () => inner(name, schema.items));
    case 'object': {
      const fields = Object.entries(schema.properties ?? {});
      return Object.fromEntries(fields.map(([field, part]) => [field, inner(field, part)]));
    }
    default:
      return pick(texts ?? [7, 0]);
  }
}

export const sourceOf = ({ value, add = {} }: FieldChanges): string =>
  [value, ...Object.values(add)].filter((it) => typeof it === 'function').join('\n');

/** The texts and numbers in the source of the functions, which are the values that they most likely react to. */
const literalsOf = (changes: FieldChanges): unknown[] => literalsIn(sourceOf(changes));

function literalsIn(source: string): unknown[] {
  const literals = Array.from(source.matchAll(LITERAL), ([all, , text]) => text ?? Number(all));
  const usable = literals.filter((it) => typeof it === 'string' || it <= NUMBER_MAX);
  return [...new Set(usable)].slice(0, CHOICES_MAX);
}
