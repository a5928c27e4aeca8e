/** Works out which fields of a row a view's `only` or `except` hides. */
import { isPlainObject } from '@odradek/client/same-value';
import type { AnyTopic } from '../../app/rules.ts';
import { mayCompute, type Choice } from './filled-fields.ts';
import { inputOf, trySchema, type KnownRow } from './known-row.ts';
import { trailOf, type Trail } from './migrated-names.ts';
import { convertsRows, declaresField, lacksField } from './schema-fields.ts';

/** A name in `except` that does not tell which field it means. */
export class UnknownField extends RangeError {}
export class MovedField extends RangeError {}

export function choiceOf(verdict: unknown): Choice {
  const { only, except, reviewedVersion, ...unknown } = Object(verdict) as Record<string, unknown>;
  const names = only === undefined ? except : except === undefined && only;
  if (
    !Array.isArray(names) ||
    names.some((name) => typeof name !== 'string') ||
    !Number.isInteger(reviewedVersion ?? 1) ||
    Object.keys(unknown).length > 0
  )
    throw new TypeError(
      'a view must return true, false, { only: [fields] } or { except: [fields] }',
    );
  return {
    kind: only === undefined ? 'except' : 'only',
    names: names as string[],
    reviewedVersion: (reviewedVersion ?? 1) as number,
  };
}

/**
 * The names of `only` that are shown. If a migration has given a name to another field, the view may still mean the
 * earlier one. It is known to mean the new one if it also lists the earlier field under its present name.
 */
export function shownNames(topic: AnyTopic, names: readonly string[]): string[] {
  return names.filter((name) => {
    const { isReused, successors } = trailOf(topic, name);
    return !isReused || (successors.length > 0 && successors.every((it) => names.includes(it)));
  });
}

/** The names of `except`, and those that their fields have after the migrations. `stored` has the row's known fields. */
export function hiddenNames(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  names: readonly string[],
): string[] {
  return names.flatMap((name) => {
    const trail = trailOf(topic, name);
    if (!stored.includes(name)) checkSpelling(topic, row, stored, name, trail);
    if (trail.successors.length === 0) return name;
    // If a new field has taken the name, the view may mean either. But no view can mean a field that the schema requires.
    const isTaken = stored.includes(name) || declaresField(topic, name, row.bytes, stored);
    return [name, ...trail.successors.filter((it) => !isTaken || !isRequired(topic, row, it))];
  });
}

/**
 * Whether one of the names of `except` is only in the schema's output. It may then stand for any field that the output
 * lacks, because the schema may have renamed that. The answer is the same whether or not this row has the hidden field.
 */
export function namesComputedField(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  names: readonly string[],
): boolean {
  const isOnlyInOutput = (name: string): boolean =>
    !stored.includes(name) &&
    !declaresField(topic, name, row.bytes, stored) &&
    (name in Object(row.output) || mayCompute(topic, row, name));
  return convertsRows(topic) && names.some(isOnlyInOutput);
}

/** For a name that is not among the row's known fields. Throws unless the field is optional, renamed or retired. */
function checkSpelling(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  name: string,
  trail: Trail,
): void {
  if (name in Object(row.output) || trail.isMigrated) return;
  if (!lacksField(topic, name, row.bytes, stored)) return;
  if (hasField(topic, row.whole, [name]) || hasField(topic, row.record.value!, [name])) return;
  if (mayCompute(topic, row, name)) return;
  throw new UnknownField(`${name} is no top-level field of ${topic.name}`);
}

/** Whether the schema still has a field of `except`. */
export function isCurrent(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  name: string,
): boolean {
  const present = [name, ...trailOf(topic, name).successors];
  return (
    present.some((it) => declaresField(topic, it, row.bytes, stored)) ||
    (name in Object(row.output) && !hasField(topic, row.whole, present))
  );
}

function hasField(topic: AnyTopic, bytes: Uint8Array, names: readonly string[]): boolean {
  const input = inputOf(topic, bytes);
  return isPlainObject(input) && names.some((name) => Object.hasOwn(input, name));
}

function isRequired(topic: AnyTopic, row: KnownRow, name: string): boolean {
  if (topic.value.schema === undefined) return false;
  const input = inputOf(topic, row.bytes) as Record<string, unknown>;
  delete input[name];
  return trySchema(topic, input) === undefined;
}
