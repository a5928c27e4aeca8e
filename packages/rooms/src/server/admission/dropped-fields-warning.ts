/** The topic's codec strips unknown fields before the gate sees a value, so only the app's own object still has them. */
import { isPlainObject } from '@odradek/client/same-value';
import { utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../app/rules.ts';
import type { Services } from '../services.ts';
import type { Validated } from './gate.ts';
import { fieldOf } from './hidden-fields.ts';
import { isJson } from './validate-form.ts';

const PATH_LENGTH_MAX = 200;
const NAMED_FIELDS_MAX = 1000;

const namedFields = /*@__PURE__*/ new WeakMap<Services, Set<string>>();

/** Usually it costs one walk over the value. It parses the stored bytes only if the schema's output lacks a field. */
export function warnOfDroppedField(
  { warnings }: Services,
  topic: AnyTopic,
  given: unknown,
  { content, seen }: Validated,
): void {
  if (content.value === null || !isJson(topic) || !topic.value.format!.hasSchema) return;
  if (firstMissing(given, seen) === undefined) return;
  // A field that the schema renames is stored under its old name.
  const path = firstMissing(given, JSON.parse(utf8Decode(content.value)));
  if (path === undefined) return;
  warnings.warn(
    'server code or a backend has written a field that the schema lacks, which is dropped',
    { topic: topic.name, field: path.slice(0, PATH_LENGTH_MAX) },
    topic.name,
  );
}

/** A synced table may have further columns on purpose, and each row has them. So a server names each field only once. */
export function warnOfDroppedColumns(
  services: Services,
  topic: AnyTopic,
  given: unknown,
  kept: unknown,
): void {
  const named = namedFields.get(services) ?? new Set<string>();
  namedFields.set(services, named);
  const paths: string[] = [];
  for (const [name, value] of Object.entries(Object(given))) {
    const id = `${topic.name} ${name.slice(0, PATH_LENGTH_MAX)}`;
    if (named.has(id) || named.size >= NAMED_FIELDS_MAX) continue;
    const path = firstMissing({ [name]: value }, kept);
    if (path === undefined) continue;
    named.add(id);
    paths.push(path);
  }
  if (paths.length === 0) return;
  services.logger.warn(
    'a database sends fields that the schema lacks, which are dropped: add them to the schema, or leave them out of the value',
    { topic: topic.name, fields: paths.join(', ').slice(0, PATH_LENGTH_MAX) },
  );
}

/** The path of the first field of `given` that `kept` lacks. */
function firstMissing(given: unknown, kept: unknown): string | undefined {
  if (given === kept || !(Array.isArray(given) || isPlainObject(given))) return undefined;
  for (const name in given) {
    const value = fieldOf(given, name);
    if (value === undefined) continue;
    const keptValue = fieldOf(kept, name);
    if (keptValue === undefined) return name;
    const inner = firstMissing(value, keptValue);
    if (inner !== undefined) return `${name}.${inner}`;
  }
  return undefined;
}
