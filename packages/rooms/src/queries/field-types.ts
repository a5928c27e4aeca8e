/** Finds out from a topic's schema which types an indexed field can have, so that a query for another type is an error. */
import type { StandardSchema } from '@odradek/client';
import { isPath, stepsOf } from './paths.ts';

/** The types that an index orders. The position of each is the digit that begins its part of an index key. */
export const INDEX_TYPES = ['null', 'boolean', 'number', 'string'] as const;
export type IndexType = (typeof INDEX_TYPES)[number];

export type IndexValue = null | boolean | number | string;

export interface JsonSchema {
  type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, JsonSchema>>;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: unknown;
  readonly patternProperties?: object;
  readonly items?: JsonSchema;
  readonly prefixItems?: readonly JsonSchema[];
  readonly default?: unknown;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly allOf?: readonly JsonSchema[];
  /** Set by `markConversion`. */
  acceptsOtherTypes?: boolean;
}

/** The format of a topic's values. */
export interface RowFormat {
  readonly schema?: StandardSchema | undefined;
  readonly format?: { readonly serde: string | undefined };
}

/** Names of types in JSON Schema. Undefined stands for all types. */
type Types = readonly string[] | undefined;

/** References can form a circle, so a search ends after this many schemas. */
const VISITED_MAX = 1000;

interface ZodDefinition {
  readonly type: string;
  readonly coerce?: boolean;
  readonly in?: ZodSchema;
}

interface ZodSchema {
  readonly _zod: { readonly def: ZodDefinition };
}

/** For `coerce`, `preprocess` and `catch`, Zod names only the type of the result, although a row may store any other. */
function markConversion(context: { zodSchema: ZodSchema; jsonSchema: JsonSchema }): void {
  const { type, coerce, in: first } = context.zodSchema['_zod'].def;
  if (coerce || type === 'catch' || first?.['_zod'].def.type === 'transform')
    context.jsonSchema.acceptsOtherTypes = true;
}

/** JSON Schema has no dates. An index holds them as their text. */
function markDate(context: { zodSchema: ZodSchema; jsonSchema: JsonSchema }): void {
  if (context.zodSchema['_zod'].def.type === 'date') context.jsonSchema.type = 'string';
}

/** What a schema accepts, or what it returns. */
type Side = 'input' | 'output';

/** Undefined if the schema does not have Standard JSON Schema. */
export function jsonSchemaOf({ schema }: RowFormat, side: Side = 'input'): JsonSchema | undefined {
  const { jsonSchema, vendor } = Object(schema?.['~standard']) as {
    jsonSchema?: Record<Side, (options: object) => JsonSchema>;
    vendor?: string;
  };
  const libraryOptions = {
    unrepresentable: 'any',
    ...(vendor === 'zod' && { override: side === 'input' ? markConversion : markDate }),
  };
  try {
    return jsonSchema?.[side]({ target: 'draft-2020-12', libraryOptions });
  } catch {
    return undefined;
  }
}

/** Pages choose the fields of their filters, so all is forgotten with more. */
const REMEMBERED_MAX = 2000;

const typesByFormat = /*@__PURE__*/ new WeakMap<RowFormat, Map<string, Types | 'untold'>>();

function toldTypesOf(format: RowFormat, field: string, side: Side): Types | 'untold' {
  if (format.schema === undefined || format.format?.serde !== 'json') return undefined;
  if (!typesByFormat.has(format)) typesByFormat.set(format, new Map());
  const known = typesByFormat.get(format)!;
  const name = `${side} ${field}`;
  if (!known.has(name)) {
    if (known.size >= REMEMBERED_MAX) known.clear();
    const root = jsonSchemaOf(format, side);
    known.set(name, root ? typesOfField(root, field) : 'untold');
  }
  return known.get(name);
}

/** Undefined if the field may have any type, or if the schema does not tell. */
export function outputTypesOf(format: RowFormat, field: string): Types {
  const told = toldTypesOf(format, field, 'output');
  return told === 'untold' ? undefined : told;
}

/**
 * Says why no row can have a value of this type in the field. It looks at no row, so it reveals none. With `isConverted`
 * the value is compared with the schema's output, and otherwise with what is stored.
 */
export function problemOfType(
  format: RowFormat | undefined,
  field: string,
  value: IndexValue,
  isConverted: boolean,
): string | undefined {
  // Null is no confusion of types. Programs ask for it to get no rows, as in `owner: user?.id ?? null`.
  if (value === null || format === undefined) return undefined;
  const type = typeof value;
  const told = isConverted ? outputTypesOf(format, field) : toldTypesOf(format, field, 'input');
  const types = told === 'untold' ? typesByTrial(format.schema!, field, value) : told;
  // Without any type, the schema lacks the field. The server warns of that at its start.
  if (types === undefined || types.length === 0 || types.includes(type)) return undefined;
  return `${field} has the type ${types.join(' or ')} in the schema, so it cannot be compared with a ${type}`;
}

/**
 * For a schema without JSON Schema. If it rejects `'1'` in the field and accepts `1`, the field takes numbers. A value that
 * is only out of range, or not in an enum, is rejected in both spellings.
 */
function typesByTrial(
  schema: StandardSchema,
  field: string,
  value: string | number | boolean,
): Types {
  const respelt = typeof value === 'string' ? valueSpeltBy(value) : String(value);
  if (respelt === undefined || isRejected(schema, field, value) !== true) return undefined;
  return isRejected(schema, field, respelt) === false ? [typeof respelt] : undefined;
}

function valueSpeltBy(text: string): number | boolean | undefined {
  if (text === 'true' || text === 'false') return text === 'true';
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : undefined;
}

/** Tries a row that has only this field. Undefined if the schema does not answer at once, or rejects the row as a whole. */
function isRejected(schema: StandardSchema, field: string, value: unknown): boolean | undefined {
  try {
    const result = schema['~standard'].validate({ [field]: value });
    if (result instanceof Promise) return void result.catch(() => {});
    const names = (result.issues ?? []).map(({ path }) => Object(path?.[0]).key ?? path?.[0]);
    return names.includes(undefined) ? undefined : names.includes(field);
  } catch {
    return undefined;
  }
}

function typesOfField(root: JsonSchema, field: string): Types {
  let visited = 0;

  /** Follows references, unions and intersections. `ownTypes` gets each schema that has none of these. */
  function collect(schema: JsonSchema, ownTypes: (schema: JsonSchema) => Types): Types {
    if (++visited > VISITED_MAX || typeof schema !== 'object' || schema.acceptsOtherTypes)
      return undefined;
    const { $ref, anyOf = [], oneOf = [], allOf = [] } = schema;
    const members = [...anyOf, ...oneOf, ...allOf];
    if ($ref !== undefined) {
      const target = $ref === '#' ? root : root.$defs?.[$ref.replace('#/$defs/', '')];
      if (target === undefined) return undefined;
      members.push(target);
    }
    // An intersection counts as a union. That may allow too much, but never too little.
    const lists = members.map((member) => collect(member, ownTypes));
    if (members.length === 0 || schema.properties) lists.push(ownTypes(schema));
    return lists.every((it) => it !== undefined) ? [...new Set(lists.flat())] : undefined;
  }

  function typesAlong(schema: JsonSchema, [step, ...rest]: readonly string[]): Types {
    if (step === undefined) return collect(schema, typesOfValue);
    return collect(schema, (it) => {
      if (it.properties && Object.hasOwn(it.properties, step))
        return typesAlong(it.properties[step]!, rest);
      if (step === '[]' && it.items && !it.prefixItems) return typesAlong(it.items, rest);
      const holder = step === '[]' ? 'array' : 'object';
      if (typeof it.type === 'string' && it.type !== holder) return [];
      const isOpen = !it.properties || it.additionalProperties || it.patternProperties;
      return isOpen ? undefined : [];
    });
  }

  const own = typesAlong(root, [field]);
  return isPath(field) && own?.length === 0 ? typesAlong(root, stepsOf(field)) : own;
}

function typesOfValue(schema: JsonSchema): Types {
  if (schema.type !== undefined)
    return [schema.type].flat().map((type) => (type === 'integer' ? 'number' : type));
  const values = 'const' in schema ? [schema.const] : schema.enum;
  return values?.map((value) => (value === null ? 'null' : typeof value));
}
