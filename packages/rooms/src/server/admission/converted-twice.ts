/**
 * Readers get a schema's output, and writers give its input. If the schema converts cents to euros, a write that returns
 * the euros which were read would be converted again. Such a write is refused, because it could also mean cents.
 */
import { versionOf, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import { warnOfSecondConversion } from './conversion-warning.ts';
import { convertedBetween, nameOfField, type Converted } from './converted-values.ts';
import { decoded, parsedForSchema, presentValue, type Decoded } from './decode.ts';
import type { Validated } from './gate.ts';
import { fieldOf } from './hidden-fields.ts';
import { isJson, refused } from './validate-form.ts';

/** Most writes have none, because a writer stores the schema's output if a second run leaves that as it is. It also warns of the others. */
export function convertedIn(
  services: Services,
  topic: AnyTopic,
  { content, seen, sent }: Validated,
  isUpdate = false,
): Converted[] {
  if (topic.value.schema === undefined || !isJson(topic) || content.value === null) return [];
  const input = sent ?? storedInput(services, topic, content);
  const found = convertedBetween(input, seen);
  // A field that an update names itself is always input, as in a mutation.
  if (isUpdate) return found.filter(({ path }) => path.length > 1);
  if (found.length > 0)
    warnOfSecondConversion(services, topic, { bytes: content.value, input, output: seen }, found);
  return found;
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
    return refused(
      'SchemaMismatch',
      `${nameOfField(twice)} is written as it was read, and the schema would convert it again: write the schema's input, or change single fields with \`update\``,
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
