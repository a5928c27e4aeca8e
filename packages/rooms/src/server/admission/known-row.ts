/**
 * Finds the part of a row that the running app knows. A stored row can have more: a field that was taken out of the
 * schema, or one that a newer release has written. No view has decided about such a field, so no user gets it.
 */
import { validated } from '@odradek/client/internals';
import { isPlainObject, type Fields } from '@odradek/client/same-value';
import type { Serde } from '@odradek/client';
import { changesTo, lifted, versionOf, withChanges, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { copyOfJson } from '../../records/json.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { dropUnknownFields, type Converted } from './drop-fields.ts';
import { withNumbersOf } from './exact-numbers.ts';
import { fieldOf, missing, showsAll, type Path } from './hidden-fields.ts';
import { declaresPath, undeclaredFields } from './schema-fields.ts';
import { isJson } from './validate-form.ts';

/** How often the schema is tried on one stored row. A row that needs more is hidden. */
const PROBES_MAX = 2048;
const SUBJECT = 'the schema of rows with a view';

export interface KnownPart {
  /** The value without its unknown fields. It is the same array as the whole value if that has none. */
  readonly bytes: Uint8Array;
  /** What the schema makes of it. */
  readonly output: unknown;
}

/** A stored row. Its values are in the server's version. */
export interface KnownRow extends KnownPart {
  readonly record: Valued;
  /** The value with its unknown fields. */
  readonly whole: Uint8Array;
}

export interface TrimOptions {
  readonly probesMax?: number;
  /** Is called before each further run of the schema. */
  readonly onProbe?: () => void;
}

export function atOnce(result: unknown, subject: string): unknown {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  throw new TypeError(`${subject} cannot be asynchronous`);
}

/** Runs the schema. Throws if the value does not fit it. */
export const outputOf = (topic: AnyTopic, bytes: Uint8Array): unknown =>
  atOnce(decodeOwnValue(topic.value, bytes, true), SUBJECT);

/** The value as the schema gets it. A serde of the app gets a copy of the bytes, because others read them, too. */
export const inputOf = (topic: AnyTopic, bytes: Uint8Array): unknown =>
  topic.value.serde!.deserialize(isJson(topic) ? bytes : new Uint8Array(bytes));

/** The opposite of `inputOf`. Long numbers get the digits that they have in `sources`, where the last one wins. */
export function bytesOf(topic: AnyTopic, input: unknown, ...sources: Uint8Array[]): Uint8Array {
  const bytes = (topic.value.serde as Serde<unknown>).serialize(input);
  if (!isJson(topic)) return bytes;
  return sources.reduce((result, source) => withNumbersOf(source, result), bytes);
}

/** The schema gets a copy, because some schemas change their input. */
function runSchema(topic: AnyTopic, input: unknown): unknown {
  if (!isJson(topic)) return outputOf(topic, bytesOf(topic, input));
  const output = validated(topic.value.schema!, copyOfJson(input), `${topic.name}'s value`);
  return atOnce(output, SUBJECT);
}

/** Runs the schema of a topic that has one on a made-up input. Undefined if the schema refuses it. */
export function trySchema(topic: AnyTopic, input: unknown): Converted {
  try {
    return { value: runSchema(topic, input) };
  } catch {
    return undefined;
  }
}

/** Throws if the row cannot be migrated, or as `knownPartOf` does. */
export function knownRowOf(topic: AnyTopic, record: Valued): KnownRow {
  const whole = lifted(topic, record).value!;
  const { bytes, output } = knownPartOf(topic, whole);
  return { record, whole, bytes, output };
}

/** Takes a value in the server's version. Throws if it does not fit the schema, or if the search does not end. */
export function knownPartOf(topic: AnyTopic, whole: Uint8Array, options?: TrimOptions): KnownPart {
  if (topic.value.schema === undefined) return { bytes: whole, output: outputOf(topic, whole) };
  const input = inputOf(topic, whole);
  const output = isJson(topic) ? runSchema(topic, input) : outputOf(topic, whole);
  const paths = suspectsIn(topic, input, output);
  if (paths.length === 0) return { bytes: whole, output };
  const probesMax = options?.probesMax ?? PROBES_MAX;
  const search = dropUnknownFields(topic, { record: input, seen: output, paths, probesMax });
  let step = search.next();
  while (!step.done) {
    options?.onProbe?.();
    step = search.next(trySchema(topic, step.value));
  }
  const { value, isComplete } = step.value;
  if (!isComplete)
    throw new RangeError(
      `the schema of ${topic.name} renames too many fields to find unknown ones`,
    );
  return { bytes: value === undefined ? whole : bytesOf(topic, value, whole), output };
}

/** The fields that may be unknown. Most rows have none. */
function suspectsIn(topic: AnyTopic, input: unknown, output: unknown): Path[] {
  if (!isPlainObject(input) && !Array.isArray(input)) return [];
  const paths: Path[] = [];
  if (!showsAll(input, output))
    for (const path of missing(input, output, undefined, []))
      if (!declaresPath(topic, path) && isPlainObject(path.slice(0, -1).reduce(fieldOf, input)))
        paths.push(path);
  if (Array.isArray(input)) return paths;
  // The output can have a computed field of the same name as a stored one that the schema does not read.
  for (const name of undeclaredFields(topic, input as Fields))
    if (Object.hasOwn(Object(output), name)) paths.push([name]);
  return paths;
}

/** Whether the stored record has nothing that the migrations or the schema leave out. A page can then get it as it is. */
export function isAllKnown(topic: AnyTopic, { record, whole, bytes }: KnownRow): boolean {
  if (bytes !== whole) return false;
  if (whole === record.value) return true;
  let stored = inputOf(topic, record.value!);
  for (let version = versionOf(record) + 1; version <= (topic.version ?? 1); version++) {
    if (!isPlainObject(stored)) break;
    const { rename = {}, remove = [] } = changesTo(topic, version);
    const next = withChanges(stored, { rename, remove }) as Fields;
    if (Object.keys(next).length < Object.keys(stored).length) return false;
    stored = next;
  }
  return showsAll(stored, inputOf(topic, whole));
}
