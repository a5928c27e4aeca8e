/** Works out which fields of a row a view's `only` or `except` hides. */
import { isPlainObject } from '@odradek/client/same-value';
import type { AnyTopic } from '../../app/rules.ts';
import { inputOf, trySchema, type KnownRow } from './known-row.ts';
import { copiesOf, mayBeMoved, trailOf, type Trail } from './migrated-names.ts';
import { declaresField, lacksField } from './schema-fields.ts';

/** What a view has returned, other than true and false. */
export interface Choice {
  readonly kind: 'only' | 'except';
  readonly names: readonly string[];
}

/** A name in `except` that does not tell which field it means. */
export class UnknownField extends RangeError {}
export class MovedField extends RangeError {}

export function choiceOf(verdict: unknown): Choice {
  const { only, except, ...unknown } = Object(verdict) as Record<string, unknown>;
  const names = only === undefined ? except : except === undefined && only;
  if (
    !Array.isArray(names) ||
    names.some((name) => typeof name !== 'string') ||
    Object.keys(unknown).length > 0
  )
    throw new TypeError(
      'a view must return true, false, { only: [fields] } or { except: [fields] }',
    );
  return { kind: only === undefined ? 'except' : 'only', names: names as string[] };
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
    if (trail.hasFunction && isMoved(topic, row, stored, names, name, trail))
      throw new MovedField(`a migration of ${topic.name} may have moved ${name}`);
    if (trail.successors.length === 0) return name;
    // If a new field has taken the name, the view may mean either. But no view can mean a field that the schema requires.
    const isTaken = stored.includes(name) || declaresField(topic, name, row.bytes, stored);
    return [name, ...trail.successors.filter((it) => !isTaken || !isRequired(topic, row, it))];
  });
}

/**
 * A name that only the schema's output has may stand for any stored field that the output lacks, because the schema may
 * have renamed that. Returns those fields.
 */
export function possibleSources(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  names: readonly string[],
): string[] {
  const output = Object(row.output) as Record<string, unknown>;
  const isOnlyInOutput = (name: string): boolean =>
    output[name] !== undefined &&
    !stored.includes(name) &&
    !declaresField(topic, name, row.bytes, stored);
  return names.some(isOnlyInOutput) ? stored.filter((name) => !(name in output)) : [];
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
  throw new UnknownField(`${name} is no top-level field of ${topic.name}`);
}

/** Whether the function of a migration may have put the field `name` where the view, with all its `names`, shows it. */
function isMoved(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  names: readonly string[],
  name: string,
  trail: Trail,
): boolean {
  const present = [name, ...trail.successors];
  const isThere = hasField(topic, row.whole, present);
  // The view of a field that the schema still has is up to date, unless this very row has lost the field.
  const isCurrent =
    present.some((it) => declaresField(topic, it, row.bytes, stored)) ||
    (!isThere && name in Object(row.output));
  if (isCurrent) {
    const earlier = [name, ...trail.steps.flatMap((step) => step.names)];
    const isLost = !isThere && hasField(topic, row.record.value!, earlier);
    return isLost && mayBeMoved(topic, row.record, trail);
  }
  if (!isThere && mayBeMoved(topic, row.record, trail)) return true;
  const isShown = (copy: string): boolean =>
    ![copy, ...trailOf(topic, copy).successors].some((it) => names.includes(it));
  return copiesOf(topic, row.record, trail).some(isShown);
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
