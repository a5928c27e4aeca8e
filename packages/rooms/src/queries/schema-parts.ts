/**
 * Looks into the schemas of Zod 4, Zod 3 and Valibot, because Standard Schema does not tell whether a schema changes a
 * value. Whatever is unknown here counts as a conversion, which costs time but is never wrong.
 */
import type { StandardSchema } from '@odradek/client';

/** What one schema does by itself, apart from the schemas within it. */
export type SchemaPart =
  /** It returns a value as it is, or rejects it. */
  | { readonly kind: 'scalar' }
  /** It returns a list, or something else that has no order. `item` is set if one schema checks all items. */
  | { readonly kind: 'container'; readonly item?: Schema }
  /** It passes a value to one of its members, or to all of them. */
  | { readonly kind: 'group'; readonly members: readonly Schema[]; readonly allowsNull?: boolean }
  /** It supplies a default or a fallback, and otherwise does what `inner` does. */
  | { readonly kind: 'default'; readonly inner: Schema }
  | { readonly kind: 'conversion' }
  | ObjectPart;

export interface ObjectPart {
  readonly kind: 'object';
  readonly fields: Readonly<Record<string, Schema>>;
  /** What becomes of the other fields. */
  readonly rest: Schema | 'kept' | 'dropped';
  /** The same object with just one of its fields. */
  readonly only?: ((field: string) => Schema) | undefined;
}

export type Schema = StandardSchema;

// oxlint-disable-next-line typescript/no-explicit-any -- the inside of another library
type Inside = any;

const SCALAR: SchemaPart = { kind: 'scalar' };
const CONTAINER: SchemaPart = { kind: 'container' };
const CONVERSION: SchemaPart = { kind: 'conversion' };

/** The names that the three libraries have for types, in small letters and without `Zod` or underscores. */
const SCALARS =
  /^(string|number|boolean|null|undefined|void|never|nan|any|unknown|custom|literal|templateliteral|enum|nativeenum|picklist|date|bigint)$/;
const LISTS = /^(array|(loose|strict)?tuple(withrest)?)$/;

function plainPartOf(type: string): SchemaPart {
  const name = type.replace(/^Zod|_/g, '').toLowerCase();
  return SCALARS.test(name) ? SCALAR : LISTS.test(name) ? CONTAINER : CONVERSION;
}

const groupOf = (...members: Schema[]): SchemaPart => ({ kind: 'group', members });

export function partOfSchema(schema: Inside): SchemaPart {
  const { vendor } = schema['~standard'] ?? {};
  if (vendor === 'zod') return schema['_zod'] ? partInZod4(schema) : partInZod3(schema);
  return vendor === 'valibot' ? partInValibot(schema) : CONVERSION;
}

function partInZod4(schema: Inside): SchemaPart {
  const { def, constr: Constructor } = schema['_zod'];
  const checks: Inside[] = [def, ...(def.checks ?? []).map((it: Inside) => it['_zod'].def)];
  // The check of a URL also trims it.
  if (def.coerce || checks.some((it) => it.check === 'overwrite' || it.format === 'url'))
    return CONVERSION;
  switch (def.type) {
    case 'object': {
      const { shape: fields, catchall } = def;
      const rest = catchall && catchall['_zod'].def.type !== 'never' ? catchall : 'dropped';
      const only = (field: string): Schema =>
        new Constructor({ type: 'object', shape: { [field]: fields[field] } });
      return { kind: 'object', fields, rest, only };
    }
    case 'array':
      return { kind: 'container', item: def.element };
    case 'record':
      return { kind: 'object', fields: {}, rest: def.valueType };
    case 'optional':
    case 'nonoptional':
    case 'readonly':
      return groupOf(def.innerType);
    case 'nullable':
      return { kind: 'group', members: [def.innerType], allowsNull: true };
    case 'default':
    case 'prefault':
    case 'catch':
      return { kind: 'default', inner: def.innerType };
    case 'union':
      return groupOf(...def.options);
    case 'intersection':
      return groupOf(def.left, def.right);
    case 'lazy':
      return groupOf(schema['_zod'].innerType);
    case 'pipe':
      return def.transform ? CONVERSION : groupOf(def.in, def.out);
    default:
      return plainPartOf(def.type);
  }
}

function partInZod3(schema: Inside): SchemaPart {
  const def = schema['_def'];
  if (def.coerce || def.checks?.some(({ kind }: Inside) => /^(trim|to\w+Case)$/.test(kind)))
    return CONVERSION;
  switch (def.typeName) {
    case 'ZodObject': {
      const hasCatchall = def.catchall['_def'].typeName !== 'ZodNever';
      const other = def.unknownKeys === 'passthrough' ? 'kept' : 'dropped';
      const only = (field: string): Schema => schema.pick({ [field]: true });
      return {
        kind: 'object',
        fields: schema.shape,
        rest: hasCatchall ? def.catchall : other,
        only,
      };
    }
    case 'ZodArray':
      return { kind: 'container', item: def.type };
    case 'ZodRecord':
      return { kind: 'object', fields: {}, rest: def.valueType };
    case 'ZodOptional':
    case 'ZodReadonly':
      return groupOf(def.innerType);
    case 'ZodNullable':
      return { kind: 'group', members: [def.innerType], allowsNull: true };
    case 'ZodBranded':
      return groupOf(def.type);
    case 'ZodDefault':
    case 'ZodCatch':
      return { kind: 'default', inner: def.innerType };
    case 'ZodUnion':
    case 'ZodDiscriminatedUnion':
      return groupOf(...def.options);
    case 'ZodIntersection':
      return groupOf(def.left, def.right);
    case 'ZodPipeline':
      return groupOf(def.in, def.out);
    case 'ZodEffects':
      return def.effect.type === 'refinement' ? groupOf(def.schema) : CONVERSION;
    default:
      return plainPartOf(String(def.typeName));
  }
}

function partInValibot(schema: Inside): SchemaPart {
  const { type, pipe, wrapped, entries } = schema;
  if ('fallback' in schema) return CONVERSION;
  if (pipe !== undefined) {
    const converts = ({ kind, type: action }: Inside): boolean =>
      kind === 'transformation' && !/^(brand|flavor|readonly)$/.test(action);
    if (pipe.some(converts)) return CONVERSION;
    return groupOf(...pipe.filter(({ kind }: Inside) => kind === 'schema'));
  }
  if (wrapped !== undefined)
    return schema.default === undefined
      ? { kind: 'group', members: [wrapped], allowsNull: type.startsWith('null') }
      : { kind: 'default', inner: wrapped };
  if (entries !== undefined) {
    const only = (field: string): Schema => {
      const narrowed = { ...schema, entries: { [field]: entries[field] } };
      const validate = (value: unknown): Inside => narrowed['~run']({ value }, {});
      return { '~standard': { version: 1, vendor: 'valibot', validate } };
    };
    const rest = schema.rest ?? (type === 'loose_object' ? 'kept' : 'dropped');
    return { kind: 'object', fields: entries, rest, only: schema.async ? undefined : only };
  }
  if (type === 'array') return { kind: 'container', item: schema.item };
  if (type === 'record') return { kind: 'object', fields: {}, rest: schema.value };
  return /^(union|variant|intersect)$/.test(type) ? groupOf(...schema.options) : plainPartOf(type);
}

/** These are no part of what a schema does, or may differ each time that they are read. */
const IGNORED = /^(~.*|reference|error|errorMap|message|description|default|defaultValue)$/;
const DESCRIBED_MAX = 20_000;
/** The source of a function such as `(input) => input.trim()`, which uses nothing outside it. */
const METHOD_CALL = /^\(?([\w$]+)\)? ?=> ?\1\.\w+\(\)$/;

export interface Definition {
  /** It has the source of the schema's functions, but neither their closures nor the values of defaults. */
  readonly text: string;
  readonly hasAsyncFunction: boolean;
  /** Whether one of these functions may use a constant or a helper outside it. */
  readonly hasClosure: boolean;
}

/** Undefined for a schema of another library. */
export function definitionOf(root: Schema): Definition | undefined {
  if (!/^(zod|valibot)$/.test(root['~standard'].vendor)) return undefined;
  const numbers = new Map<unknown, number>();
  let hasAsyncFunction = false;
  let hasClosure = false;

  function describe(value: Inside, property?: string): string {
    // Zod gives its own checks of a length a function `when`.
    if (typeof value === 'function' && property !== 'when')
      hasClosure ||= !METHOD_CALL.test(String(value));
    if (value?.[Symbol.toStringTag] === 'AsyncFunction' || value?.async === true)
      hasAsyncFunction = true;
    if (typeof value !== 'object' || value === null || value instanceof RegExp)
      return String(value);
    if (numbers.has(value) || numbers.size > DESCRIBED_MAX) return `#${numbers.get(value)}`;
    numbers.set(value, numbers.size);
    const { shape } = value['_zod']?.def ?? (value['_def'] ? value : {});
    const inside = value['_zod']?.def ?? value['_def'] ?? value;
    // The names of fields are the app's, so none of them is ignored.
    const fields = Object.entries(shape ?? value.entries ?? {});
    const others = Object.keys(inside)
      .filter((name) => !IGNORED.test(name) && name !== 'shape' && name !== 'entries')
      .map((name) => [name, inside[name]] as const);
    const check = value['_zod']?.def.check === 'custom' ? String(value['_zod'].check) : '';
    hasClosure ||= check !== '' || numbers.size > DESCRIBED_MAX;
    return `{${[...fields, ...others].map(([name, it]) => `${name}:${describe(it, name)}`)}${check}}`;
  }

  return { text: describe(root), hasAsyncFunction, hasClosure };
}

export type Outcome =
  | { readonly kind: 'accepted'; readonly value: unknown }
  /** `fields` are the top-level fields that have an issue. A schema that throws names none. */
  | { readonly kind: 'rejected'; readonly fields: readonly unknown[] }
  | { readonly kind: 'asynchronous' };

/**
 * Runs a schema without waiting for it. Never throws. Only with `isProbe` is it certain to notice a promise, because the
 * faster code that Zod generates takes one for a failure.
 */
export function outcomeOf(schema: Inside, input: unknown, isProbe = false): Outcome {
  // Through Standard Schema, Zod answers with a promise also when a function has thrown.
  const isZod = schema['~standard'].vendor === 'zod' && typeof schema.safeParse === 'function';
  try {
    const result = isZod
      ? schema.safeParse(input, { jitless: isProbe })
      : schema['~standard'].validate(input);
    if (result instanceof Promise) {
      result.catch(() => {});
      return { kind: 'asynchronous' };
    }
    const issues: Inside[] | undefined = isZod ? result.error?.issues : result.issues;
    if (issues === undefined)
      return { kind: 'accepted', value: isZod ? result.data : result.value };
    const fields = Array.from(issues, ({ path }) => Object(path?.[0]).key ?? path?.[0]);
    return { kind: 'rejected', fields };
  } catch (error) {
    const isAsync = isZod && String((error as Error)?.message).includes('synchronous parse');
    return isAsync ? { kind: 'asynchronous' } : { kind: 'rejected', fields: [] };
  }
}
