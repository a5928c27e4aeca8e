/**
 * Runs the function of a migration with made-up values in the hidden fields. A trial never gets the real ones, nor
 * whether the row has them, so nothing that it finds can tell of them.
 */
import { fieldOf, isPlainObject, isSameValue, type Fields } from '@odradek/client/same-value';
import { changesTo, withChanges, type FieldChanges } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import type { AnyTopic } from '../../app/rules.ts';
import { WILDCARD, fieldsNamedIn, madeUpFields, wellFormedFields } from './made-up-values.ts';

export const FIELDS_TRIED_MAX = 64;

export interface Outcome {
  /** The first row with made-up values that the function accepts, and what it makes of that. */
  readonly input: Fields;
  readonly result: Fields;
  /** The fields that differ from one made-up value to another. */
  readonly dependent: readonly string[];
  /** The fields that differ in each run, whatever the row has, such as the present time or a random id. */
  readonly unstable: readonly string[];
}

/** One migration that has a function, and the fields of one row that a user sees. */
export class MigrationTrial {
  readonly #topic: AnyTopic;
  readonly #changes: FieldChanges;
  readonly #row: Fields;

  /** `version` is the one that the migration leads to. `row` is as the functions get it, after `rename` and `convert`. */
  constructor(topic: AnyTopic, version: number, row: Fields) {
    this.#topic = topic;
    this.#changes = changesTo(topic, version);
    this.#row = row;
  }

  /** Undefined if the function accepts no made-up value. */
  outcomeWith(hidden: readonly string[]): Outcome | undefined {
    const runs = this.#acceptedRuns(madeUpFields(this.#topic, this.#changes, hidden));
    if (runs.length < 2 && hidden.length > 0)
      runs.push(...this.#acceptedRuns(wellFormedFields(this.#topic, hidden)));
    if (runs.length < 2 && hidden.length > 0) {
      const named = this.#acceptedRuns(fieldsNamedIn(this.#complaintAbout(hidden), hidden));
      // One accepted value shows no dependence, and would keep the trials near the real values from running.
      if (runs.length + named.length > 1) runs.push(...named);
    }
    const [first, ...others] = runs;
    if (first === undefined) return undefined;
    const { row, result } = first;
    const unstable = differences(result, resultOf(this.#changes, row) ?? result);
    const differing = new Set(others.flatMap((other) => differences(result, other.result)));
    const dependent = [...differing].filter((name) => !unstable.includes(name));
    return { input: row, result, dependent, unstable };
  }

  /** The fields that the functions ask for by name, and that the row lacks. */
  missingFields(): string[] {
    const missing = new Set<string>();
    const isMissing = (row: object, name: string | symbol): boolean => {
      if (typeof name !== 'string' || name in row) return false;
      if (missing.size < FIELDS_TRIED_MAX) missing.add(name);
      return true;
    };
    // A function may fail at the first missing field, or ask for the second only if it finds the first.
    for (const substitute of [undefined, WILDCARD]) {
      const handler: ProxyHandler<object> = {
        has: (row, name) => !isMissing(row, name) && name in row,
        get: (row, name): unknown => (isMissing(row, name) ? substitute : Reflect.get(row, name)),
      };
      resultOf(watched(this.#changes, handler), this.#row);
      if (missing.size === 0) break;
    }
    return [...missing];
  }

  /** Whether the functions ask for one of these fields by name. Unlike `missingFields`, it takes one run. */
  asksFor(names: readonly string[]): boolean {
    let isAsked = false;
    const note = (name: string | symbol): void => void (isAsked ||= names.includes(name as string));
    const handler: ProxyHandler<object> = {
      has: (row, name) => (note(name), name in row),
      get: (row, name): unknown => (note(name), Reflect.get(row, name)),
    };
    resultOf(watched(this.#changes, handler), this.#row);
    return isAsked;
  }

  /**
   * For a row that was written after the migration. A function may move only some values, so each field's own value is
   * tried in the field `hidden`. Returns the fields that get their value back in this way.
   */
  destinationsOf(hidden: string): string[] {
    const names = Object.keys(this.#row).slice(0, FIELDS_TRIED_MAX);
    return names.filter((name) => {
      const rest = without(this.#row, [name]);
      const value = this.#row[name];
      const gives = (row: Fields): boolean =>
        isSameValue(fieldOf(resultOf(this.#changes, row) ?? {}, name), value);
      return value !== WILDCARD && gives({ ...rest, [hidden]: value }) && !gives(rest);
    });
  }

  /** The message with which the functions refuse a made-up text in the hidden fields. */
  #complaintAbout(hidden: readonly string[]): string {
    const fields = Object.fromEntries(hidden.map((name) => [name, '?']));
    try {
      afterFunctions(this.#changes, { ...this.#row, ...fields });
      return '';
    } catch (error) {
      return messageOf(error);
    }
  }

  #acceptedRuns(variants: readonly Fields[]): { row: Fields; result: Fields }[] {
    return variants.flatMap((fields) => {
      const row = { ...this.#row, ...fields };
      const result = resultOf(this.#changes, row);
      return result === undefined ? [] : [{ row, result }];
    });
  }
}

/** Takes a row after `rename` and `convert`. The functions get a copy, because they may change their argument. */
export function afterFunctions({ add, remove, value }: FieldChanges, row: unknown): unknown {
  const copy = copyOf(row);
  const isReady = !add && !remove && isPlainObject(copy);
  const changed = isReady ? copy : withChanges(copy, { remove: remove ?? [] }, add);
  return value ? value(changed) : changed;
}

/** Undefined if the migration fails, or makes something else than an object. */
export function resultOf(changes: FieldChanges, row: Fields): Fields | undefined {
  try {
    const result = afterFunctions(changes, row);
    return isPlainObject(result) ? { ...result } : undefined;
  } catch {
    return undefined;
  }
}

/** The same migration, whose functions get their rows through a proxy. */
function watched(changes: FieldChanges, handler: ProxyHandler<object>): FieldChanges {
  const watch = <T>(it: T): T =>
    typeof it === 'function' ? (((row: object): unknown => it(new Proxy(row, handler))) as T) : it;
  const add = Object.entries(changes.add ?? {}).map(([name, it]) => [name, watch(it)] as const);
  const value = changes.value && { value: watch(changes.value) };
  return { ...changes, add: Object.fromEntries(add), ...value };
}

function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isPlainObject(value)) return value;
  const copy: Record<string, unknown> = { ...value };
  for (const name of Object.keys(copy))
    if (typeof copy[name] === 'object') copy[name] = copyOf(copy[name]);
  return copy;
}

export function without(row: Fields, names: readonly string[]): Fields {
  const rest: Record<string, unknown> = {};
  for (const name of Object.keys(row)) {
    if (names.includes(name)) continue;
    // An assignment to this name would set the prototype.
    if (name === '__proto__')
      Object.defineProperty(rest, name, { value: row[name], enumerable: true });
    else rest[name] = row[name];
  }
  return rest;
}

export const differences = (one: Fields, other: Fields): string[] =>
  Object.keys({ ...one, ...other }).filter(
    (name) => !isSameValue(fieldOf(one, name), fieldOf(other, name)),
  );
