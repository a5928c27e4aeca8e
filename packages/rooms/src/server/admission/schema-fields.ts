/** Finds names in views that the schema does not have. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../app/rules.ts';
import { jsonSchemaOf, type JsonSchema } from '../../queries/field-types.ts';
import { PROBE, showsProbe } from './hidden-fields.ts';

const PROBED_MAX = 256;
const SHAPE_LENGTH_MAX = 8192;

interface Known {
  /** Undefined if the schema does not list its fields, or takes others, too. */
  readonly declared: readonly string[] | undefined;
  /** Whether it lacks a field, by its name and the other fields of the row. */
  readonly probed: Map<string, boolean>;
}

const knownByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Known>();

function knownOf(topic: AnyTopic): Known {
  if (!knownByTopic.has(topic))
    knownByTopic.set(topic, { declared: declaredBy(topic), probed: new Map() });
  return knownByTopic.get(topic)!;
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
  const { declared, probed } = knownOf(topic);
  if (declared) return !declared.includes(name);
  if (stored.some((field) => name.startsWith(`${field}.`))) return true;
  if (!topic.value.schema) return false;
  const shape = JSON.stringify([name, stored]);
  const lacks = probed.get(shape) ?? ignoresProbe(topic, name, row);
  if (probed.size > PROBED_MAX) probed.clear();
  if (shape.length <= SHAPE_LENGTH_MAX) probed.set(shape, lacks);
  return lacks;
}

function ignoresProbe(topic: AnyTopic, name: string, row: Uint8Array): boolean {
  try {
    const text = JSON.stringify({ ...JSON.parse(utf8Decode(row)), [name]: PROBE });
    const output: unknown = topic.value.decode(utf8Encode(text), true);
    if (!(output instanceof Promise))
      return !Object.hasOwn(Object(output), name) && !showsProbe(output, new Set());
    output.catch(() => {});
  } catch {
    // The schema has looked at the field.
  }
  return false;
}
