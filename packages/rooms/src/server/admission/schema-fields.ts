/** Finds names in views that the schema does not have. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { AnyTopic, App } from '../../app/rules.ts';
import { topicOrTable } from '../../app/tables.ts';
import { jsonSchemaOf, type JsonSchema } from '../../queries/field-types.ts';
import { partOfSchema, type Schema, type SchemaPart } from '../../queries/schema-parts.ts';
import { PROBE, showsProbe, type Path } from './hidden-fields.ts';
import { refusesName } from './strict-objects.ts';

const PROBED_MAX = 256;
const SHAPE_LENGTH_MAX = 8192;

interface Known {
  /** Undefined if the schema does not list its fields, or takes others, too. */
  readonly declared: readonly string[] | undefined;
  /** Undefined without Standard JSON Schema. */
  readonly root: JsonSchema | undefined;
  /** The top-level fields that it names, also if it takes others. Undefined if it names none. */
  readonly listed: ReadonlyMap<string, JsonSchema> | undefined;
  readonly convertsRows: boolean;
  /** What it does with a field, by its name and the other fields of the row. */
  readonly probed: Map<string, Reaction>;
}

/** To a value that no declared field takes. A schema that 'lacks' the field drops it, or refuses its name. */
type Reaction = 'lacks' | 'shows' | 'refuses';

const knownByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Known>();

function knownOf(topic: AnyTopic): Known {
  let known = knownByTopic.get(topic);
  if (known === undefined) {
    const root = jsonSchemaOf(topic.value);
    const members = root ? membersOf(root, root) : [];
    const fields = members.flatMap(({ properties = {} }) => Object.entries(properties));
    const listed = fields.length > 0 ? new Map(fields) : undefined;
    const { schema } = topic.value;
    const converts = schema !== undefined && hasConversion(schema);
    const declared = root && namesIn(root);
    known = { declared, root, listed, convertsRows: converts, probed: new Map() };
    knownByTopic.set(topic, known);
  }
  return known;
}

/** Whether the schema may convert a row as a whole, so that one field of its output can depend on another of its input. */
export const convertsRows = (topic: AnyTopic): boolean => knownOf(topic).convertsRows;

const hasConversion = (root: Schema): boolean => hasPart(root, ({ kind }) => kind === 'conversion');

/** Whether some member of the schema is known to take this field. */
const takesField = (root: Schema, name: string): boolean =>
  hasPart(
    root,
    (it) => it.kind === 'object' && (it.rest !== 'dropped' || Object.hasOwn(it.fields, name)),
  );

/** Searches the schemas that get the whole row. Also true if they are too many. */
function hasPart(root: Schema, matches: (part: SchemaPart) => boolean): boolean {
  const all = new Set([root]);
  for (const schema of all) {
    const part = partOrConversion(schema);
    if (matches(part) || all.size > PROBED_MAX) return true;
    if (part.kind === 'default') all.add(part.inner);
    if (part.kind === 'group') for (const member of part.members) all.add(member);
  }
  return false;
}

function partOrConversion(schema: Schema): SchemaPart {
  try {
    return partOfSchema(schema);
  } catch {
    // An app may wrap a schema, so that it has the name of a library without its insides.
    return { kind: 'conversion' };
  }
}

const membersBySchema = /*@__PURE__*/ new WeakMap<JsonSchema, JsonSchema[]>();

/** The schemas that a schema consists of, through references, unions and intersections. */
function membersOf(root: JsonSchema, schema: JsonSchema): JsonSchema[] {
  if (typeof schema !== 'object') return [{}];
  let members = membersBySchema.get(schema);
  if (members !== undefined) return members;
  members = [];
  const all = new Set([schema]);
  for (const each of all) {
    const { $ref, anyOf = [], oneOf = [], allOf = [] } = each;
    const parts = [...anyOf, ...oneOf, ...allOf];
    if ($ref !== undefined)
      parts.push($ref === '#' ? root : (root.$defs?.[$ref.replace('#/$defs/', '')] ?? {}));
    if (parts.length === 0 || each.properties) members.push(each);
    for (const part of parts) all.add(part);
  }
  membersBySchema.set(schema, members);
  return members;
}

/** The top-level fields that the topic's JSON Schema names. A `default` in it is that of the server's start. */
export const listedFields = (topic: AnyTopic): Known['listed'] => knownOf(topic).listed;

/** The alternatives for a top-level field, in all members of a union. */
export function schemasOfField(topic: AnyTopic, name: string): JsonSchema[] {
  const { root } = knownOf(topic);
  if (root === undefined) return [];
  return membersOf(root, root).flatMap(({ properties = {} }) =>
    Object.hasOwn(properties, name) ? membersOf(root, properties[name]!) : [],
  );
}

/** The fields of a row that the topic's JSON Schema rules out. */
export function undeclaredFields(topic: AnyTopic, row: object): string[] {
  const { declared, listed } = knownOf(topic);
  return declared ? Object.keys(row).filter((name) => !listed?.has(name)) : [];
}

/** Whether the topic's JSON Schema has this place, in each member of a union. Such a field need not be tried. */
export function declaresPath(topic: AnyTopic, path: Path): boolean {
  const { root } = knownOf(topic);
  if (root === undefined) return false;
  let schemas = new Set([root]);
  for (const step of path) {
    const inner = [...schemas]
      .flatMap((schema) => membersOf(root, schema))
      .filter(({ type }) => typeof type !== 'string' || type === 'object' || type === 'array')
      .map((member) => schemaAt(member, step));
    if (inner.length === 0 || inner.includes(undefined)) return false;
    schemas = new Set(inner as JsonSchema[]);
  }
  return true;
}

function schemaAt(schema: JsonSchema, step: string | number): JsonSchema | undefined {
  const { properties = {}, additionalProperties: others, items, prefixItems } = schema;
  if (typeof step === 'number') return prefixItems ? prefixItems[step] : items;
  if (Object.hasOwn(properties, step)) return properties[step];
  // An object that takes anything may be followed by a step that picks some fields.
  return Object.keys(Object(others)).length > 0 ? (others as JsonSchema) : undefined;
}

/** Unlike a probe, Standard JSON Schema tells of all members of a union, and needs no row. */
export function declaredBy({ value }: AnyTopic): string[] | undefined {
  const schema = jsonSchemaOf(value);
  return schema && namesIn(schema);
}

function namesIn(schema: JsonSchema): string[] | undefined {
  const { properties, anyOf = [], oneOf = [], allOf = [] } = schema;
  const lists = [...anyOf, ...oneOf, ...allOf].map(namesIn);
  if (properties) lists.push(Object.keys(properties));
  const isOpen = schema.additionalProperties || schema.patternProperties || lists.length === 0;
  return !isOpen && lists.every((it) => it !== undefined) ? lists.flat() : undefined;
}

/** For a name that is not among the `stored` fields of a valid `row`. False if that cannot be told. */
export function lacksField(
  topic: AnyTopic,
  name: string,
  row: Uint8Array,
  stored: readonly string[],
): boolean {
  const { declared } = knownOf(topic);
  if (declared) return !declared.includes(name);
  if (stored.some((field) => name.startsWith(`${field}.`))) return true;
  return reactionTo(topic, name, row, stored) === 'lacks';
}

/** Takes the same as `lacksField`. True if the schema names the field, and does not merely let it through. */
export function declaresField(
  topic: AnyTopic,
  name: string,
  row: Uint8Array,
  stored: readonly string[],
): boolean {
  const { root, listed } = knownOf(topic);
  return root ? listed?.has(name) === true : reactionTo(topic, name, row, stored) === 'refuses';
}

function reactionTo(
  topic: AnyTopic,
  name: string,
  row: Uint8Array,
  stored: readonly string[],
): Reaction {
  if (!topic.value.schema) return 'shows';
  const { probed } = knownOf(topic);
  const shape = JSON.stringify([name, stored]);
  const reaction = probed.get(shape) ?? probe(topic, name, row);
  if (probed.size > PROBED_MAX) probed.clear();
  if (shape.length <= SHAPE_LENGTH_MAX) probed.set(shape, reaction);
  return reaction;
}

function probe(topic: AnyTopic, name: string, row: Uint8Array): Reaction {
  try {
    const text = JSON.stringify({ ...JSON.parse(utf8Decode(row)), [name]: PROBE });
    const output: unknown = topic.value.decode(utf8Encode(text), true);
    if (!(output instanceof Promise))
      return Object.hasOwn(Object(output), name) || showsProbe(output, new Set())
        ? 'shows'
        : 'lacks';
    output.catch(() => {});
  } catch {
    const schema = topic.value.schema!;
    if (!takesField(schema, name) && refusesName(schema, utf8Decode(row), name)) return 'lacks';
  }
  return 'refuses';
}

/** Reads the schemas of rows with a view at the server's start. A default such as the present time differs later on. */
export function readViewedSchemas(app: App): void {
  for (const name of Object.values(app.viewed ?? {}).flat()) {
    const topic = topicOrTable(app, name);
    if (topic !== undefined) knownOf(topic);
  }
}
