/**
 * Finds the fields that the function of a migration computes from hidden ones. It runs the function on the row itself, and
 * again with hidden values that are made up. A field that is the same in all runs can be computed without the real values.
 */
import { fieldOf, isPlainObject, isSameValue, type Fields } from '@odradek/client/same-value';
import { changesTo, lifted, versionOf, withChanges } from '@odradek/client/versions';
import type { FieldChanges, Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { inputOf } from './known-row.ts';

/** What takes the place of a hidden value of each type, and of a hidden field that the row lacks. */
interface Substitute {
  readonly number: number;
  readonly string: string;
  readonly boolean: boolean;
  readonly missing: unknown;
}

/** The large number passes most thresholds. A far larger one could keep a loop in the function from ending. */
const SUBSTITUTES: readonly Substitute[] = [
  { number: 7, string: '7', boolean: true, missing: 7 },
  { number: 0, string: '', boolean: false, missing: '7' },
  { number: 1_000_000, string: 'z', boolean: true, missing: 1_000_000 },
];
const CONTAINERS: readonly unknown[] = [Object.freeze({}), Object.freeze([])];
const FIELDS_TRIED_MAX = 64;

/** One migration that has a function, and one row for it. */
export class MigrationTrial {
  /** False if the row was written in a later version. It then stands in for a row that the migration could get. */
  readonly isReal: boolean;
  /** The row as the functions get it, after `rename` and `convert`. Empty if it is no object. */
  readonly row: Fields;
  readonly #changes: FieldChanges;

  /** `version` is the one that the migration leads to. */
  constructor(topic: AnyTopic, record: Valued, version: number) {
    this.isReal = versionOf(record) < version;
    this.#changes = changesTo(topic, version);
    const { rename = {}, convert = {}, add = {} } = this.#changes;
    const bytes = lifted(topic, record, Math.max(version - 1, versionOf(record))).value!;
    const stored = inputOf(topic, bytes);
    const row = this.isReal ? withChanges(stored, { rename, convert }) : stored;
    const fields = isPlainObject(row) ? row : {};
    this.row = this.isReal ? fields : without(fields, Object.keys(add));
  }

  /** The fields that the migration adds, changes or removes. */
  changedFields(): string[] {
    return differences(this.row, this.#run(this.row) ?? {});
  }

  /** The other fields whose values after the migration depend on the `hidden` ones. */
  dependentFields(hidden: readonly string[]): string[] {
    if (hidden.length === 0) return [];
    const own = this.#run(this.row);
    const others = this.#variants(hidden)
      .map((row) => this.#run(row))
      .filter((it) => it !== undefined);
    const [first, ...rest]: Fields[] = own ? [own, ...others] : others;
    // If the function accepts no made-up value, each of its changes may come from a hidden field.
    const differing =
      this.isReal && others.length === 0
        ? this.changedFields()
        : rest.flatMap((result) => differences(first!, result));
    const dependent = differing.filter((name) => !hidden.includes(name));
    if (dependent.length === 0 || own === undefined) return dependent;
    // The present time or a random id differs in each run, whatever the row has.
    const unstable = differences(own, this.#run(this.row) ?? own);
    return dependent.filter((name) => !unstable.includes(name));
  }

  /**
   * For a later row that lacks the field `hidden`. A function may move only some values, so each field's own value is
   * tried. Returns the fields that get their value back in this way.
   */
  destinationsOf(hidden: string): string[] {
    if (Object.hasOwn(this.row, hidden)) return [];
    const names = Object.keys(this.row).slice(0, FIELDS_TRIED_MAX);
    return names.filter((name) => {
      const rest = without(this.row, [name]);
      const value = this.row[name];
      const gives = (row: Fields): boolean =>
        isSameValue(fieldOf(this.#run(row) ?? {}, name), value);
      return gives({ ...rest, [hidden]: value }) && !gives(rest);
    });
  }

  #variants(hidden: readonly string[]): Fields[] {
    const rest = without(this.row, hidden);
    const withEach = (change: (value: unknown) => unknown): Fields => ({
      ...rest,
      ...Object.fromEntries(hidden.map((name) => [name, change(fieldOf(this.row, name))])),
    });
    const lacksOne = hidden.some((name) => !Object.hasOwn(this.row, name));
    return [
      rest,
      ...SUBSTITUTES.map((substitute) => withEach((value) => madeUp(value, substitute))),
      ...(lacksOne ? CONTAINERS : []).map((container) => withEach(() => container)),
    ];
  }

  /** Undefined if the migration fails. It gets a copy, because a function may change its argument. */
  #run(row: Fields): Fields | undefined {
    const { add = {}, remove = [], value: migrate } = this.#changes;
    try {
      const changed = withChanges(copyOf(row), { remove }, add);
      const result = migrate ? migrate(changed) : changed;
      return isPlainObject(result) ? result : undefined;
    } catch {
      return undefined;
    }
  }
}

/** A value of the same shape that has none of the contents. */
function madeUp(value: unknown, substitute: Substitute): unknown {
  if (Array.isArray(value)) return value.slice(0, 1).map((item) => madeUp(item, substitute));
  if (isPlainObject(value))
    return Object.fromEntries(
      Object.entries(value).map(([name, part]) => [name, madeUp(part, substitute)]),
    );
  const type = typeof value;
  const hasSubstitute = type === 'number' || type === 'string' || type === 'boolean';
  return hasSubstitute ? substitute[type] : substitute.missing;
}

function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)]));
}

const without = (row: Fields, names: readonly string[]): Fields =>
  Object.fromEntries(Object.entries(row).filter(([name]) => !names.includes(name)));

const differences = (one: Fields, other: Fields): string[] =>
  Object.keys({ ...one, ...other }).filter(
    (name) => !isSameValue(fieldOf(one, name), fieldOf(other, name)),
  );
