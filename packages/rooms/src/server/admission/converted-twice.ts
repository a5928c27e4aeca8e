/**
 * Readers get a schema's output, and writers give its input. If the schema converts cents to euros, a write that returns
 * the euros which were read would be converted again. Such a write is refused, because it could also mean cents.
 */
import { isPlainObject } from '@odradek/client/same-value';
import { versionOf, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import { decoded, parsedForSchema, presentValue, type Decoded } from './decode.ts';
import type { Validated } from './gate.ts';
import { fieldOf } from './hidden-fields.ts';
import { isJson, refused } from './validate-form.ts';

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

/** Most writes have none, because a writer stores the schema's output if a second run leaves that as it is. */
export function convertedIn(
  services: Services,
  topic: AnyTopic,
  { content, seen, sent }: Validated,
  isUpdate = false,
): Converted[] {
  if (topic.value.schema === undefined || !isJson(topic) || content.value === null) return [];
  const found: Converted[] = [];
  collect(sent ?? storedInput(services, topic, content), seen, [], found);
  // A field that an update names itself is always input, as in a mutation.
  return isUpdate ? found.filter(({ path }) => path.length > 1) : found;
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

/** Undefined unless the record is JSON that this server can read. */
function storedInput(services: Services, topic: AnyTopic, record: Valued): unknown {
  if (versionOf(record) > (topic.version ?? 1)) return undefined;
  const bytes = presentValue(services, topic, record);
  return bytes === null || 'reason' in bytes ? undefined : parsedForSchema(topic, bytes);
}

/** Refuses a write if one of its `converted` values is what readers get of the record that it replaces. */
export function whyConvertedTwice(
  services: Services,
  topic: AnyTopic,
  converted: readonly Converted[],
  replaced: Valued | undefined,
): MaybePromise<Refused | undefined> {
  if (converted.length === 0 || !replaced?.value) return undefined;
  const input = storedInput(services, topic, replaced);
  if (input === undefined) return undefined;
  const reading = decoded(services, topic, replaced.value, { isProbe: true }, input);
  return andThen(reading, converted, (_, read: Decoded) => {
    if ('reason' in read) return undefined;
    const [isRead, isStored] = [finderIn(read.value), finderIn(input)];
    const twice = converted.find((it) => isRead(it) && !isStored(it));
    if (twice === undefined) return undefined;
    const field = twice.path.map((name) => name ?? '[]').join('.') || 'the value';
    return refused(
      'SchemaMismatch',
      `${field.slice(0, PATH_LENGTH_MAX)} is written as it was read, and the schema would convert it again: write the schema's input, or change single fields with \`update\``,
    );
  });
}

/** The same for a valid value that server code has published, perhaps on another server. */
export async function whyPublishedTwice(
  services: Services,
  topic: AnyTopic,
  content: Valued,
  replaced: Valued | undefined,
): Promise<Refused | undefined> {
  const sent = replaced?.value ? storedInput(services, topic, content) : undefined;
  if (sent === undefined) return undefined;
  const read = await decoded(services, topic, content.value, { isProbe: true }, sent);
  if ('reason' in read) return undefined;
  const converted = convertedIn(services, topic, { content, seen: read.value, sent });
  return whyConvertedTwice(services, topic, converted, replaced);
}

/** The result tells whether `root` has a value at its path. */
function finderIn(root: unknown): (converted: Converted) => boolean {
  const byPath = new Map<string, Set<unknown>>();
  const step = (parts: unknown[], name: string | null): unknown[] =>
    parts.flatMap((part) =>
      name !== null ? [fieldOf(part, name)] : Array.isArray(part) ? (part as unknown[]) : [],
    );
  return ({ path, value }) => {
    const id = JSON.stringify(path);
    if (!byPath.has(id)) byPath.set(id, new Set(path.reduce(step, [root])));
    return byPath.get(id)!.has(value);
  };
}
