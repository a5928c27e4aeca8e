/**
 * A page sends the defaults of its own schema, which may be that of another release, and says which fields these are.
 * Nobody has chosen such a value. So it is left out if the server's schema does not take it, and the write is accepted.
 */
import { fieldOf, isPlainObject } from '@odradek/client/same-value';
import { changesTo, versionOf, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { EACH_ITEM, stepsOf } from '../../records/field-paths.ts';
import type { Refused } from '../log/writes/write.ts';
import type { MaybePromise } from '../waiting.ts';
import { parse } from './decode.ts';
import type { Candidate, Validated } from './gate.ts';
import { bytesOf } from './known-row.ts';
import { declaresPath } from './schema-fields.ts';
import { isJson } from './validate-form.ts';

type Verdict = Validated | Refused;
type Validate = (write: Candidate) => MaybePromise<Verdict>;

/** Whether a write that has been refused may be valid without its defaults. */
export const mayFitWithoutDefaults = (
  topic: AnyTopic,
  { defaults = [], value, removed }: Candidate,
  { errorName }: Refused,
): boolean =>
  errorName === 'SchemaMismatch' &&
  defaults.length > 0 &&
  value !== null &&
  removed === undefined &&
  isJson(topic);

/** The defaults of the fields that the schema still has stay, because one may be an id that the page has shown. */
export async function validateWithoutDefaults(
  topic: AnyTopic,
  write: Candidate,
  refusal: Refused,
  validate: Validate,
): Promise<Verdict> {
  const defaults = write.defaults!;
  const bare = await validate(withoutFields(topic, write, defaults));
  const isKnown = (path: string): boolean => {
    const steps = presentSteps(topic, write, path);
    const place = steps.map((step) => (step === EACH_ITEM ? 0 : step));
    return declaresPath(topic, place) || ('seen' in bare && parentsOf(bare.seen, steps).length > 0);
  };
  const unknown = defaults.filter((path) => !isKnown(path));
  if (unknown.length === defaults.length) return bare;
  const verdict =
    unknown.length === 0 ? refusal : await validate(withoutFields(topic, write, unknown));
  return 'reason' in verdict && 'content' in bare ? bare : verdict;
}

/** The top-level fields that have the page's defaults, by their names in the server's version. */
export function defaultedFields(topic: AnyTopic, write: Candidate): string[] {
  const paths = (write.defaults ?? []).map((path) => presentSteps(topic, write, path));
  return paths.filter((steps) => steps.length === 1).flat();
}

function presentSteps(topic: AnyTopic, write: Valued, path: string): string[] {
  const [first, ...inner] = stepsOf(path);
  return [presentName(topic, write, first!), ...inner];
}

/** The name that a top-level field of a write has in the server's version. */
export function presentName(topic: AnyTopic, write: Valued, written: string): string {
  let name = written;
  for (let version = versionOf(write) + 1; version <= (topic.version ?? 1); version++) {
    const { rename = {} } = changesTo(topic, version);
    name = (fieldOf(rename, name) as string | undefined) ?? name;
  }
  return name;
}

function withoutFields(topic: AnyTopic, write: Candidate, paths: readonly string[]): Candidate {
  const input = parse(write.value);
  for (const steps of paths.map(stepsOf))
    for (const parent of parentsOf(input, steps)) delete parent[steps.at(-1)!];
  const { room, key, headers, defaults } = write;
  try {
    const value = bytesOf(topic, input, write.value!);
    return { topic: write.topic, room, key, value, headers, defaults };
  } catch {
    // JSON cannot have a number such as 1e999 again, so the write is refused as it was.
    return write;
  }
}

/** The objects within `value` that have the field at the end of these steps. */
function parentsOf(value: unknown, steps: readonly string[]): Record<string, unknown>[] {
  let parts = [value];
  for (const step of steps.slice(0, -1))
    parts = parts.flatMap((part) => {
      if (Array.isArray(part)) return step === EACH_ITEM ? (part as unknown[]) : [];
      return isPlainObject(part) && Object.hasOwn(part, step) ? [part[step]] : [];
    });
  return parts.filter(isPlainObject).filter((part) => Object.hasOwn(part, steps.at(-1)!));
}
