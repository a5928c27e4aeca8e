/**
 * Lifts the values that earlier versions of a program have written to the version of the reader. A bus loads this on
 * demand, and a bundler would make a further file of each shared module that it imports.
 */
import type { HeaderInput } from '@odradek/protocol';
import type { Serde } from './serde.ts';
import { VERSION_HEADER, withVersion } from './version-header.ts';

export { VERSION_HEADER, withVersion };

// oxlint-disable-next-line typescript/no-explicit-any -- it has the type of an earlier version
type Earlier = any;

/**
 * How the fields of an object change from one version to the next. The changes are made in this order. Those that name
 * fields also lift an `update` of single fields.
 */
export interface FieldChanges {
  /** New names by old names. */
  readonly rename?: Readonly<Record<string, string>>;
  /** Functions from a field's old value to its new one, by its new name. A missing field stays missing. */
  readonly convert?: Readonly<Record<string, (value: Earlier) => unknown>>;
  /** Values for missing fields. A function gets the object. */
  readonly add?: Readonly<Record<string, ((object: Earlier) => unknown) | {} | null>>;
  readonly remove?: readonly string[];
  /** Any other change. It gets the whole value, and returns the new one. */
  readonly value?: (value: Earlier) => unknown;
  /** Does for the fields of an `update` what `value` does for a row. A field that is undefined is removed. */
  readonly update?: (fields: Earlier) => object;
}

/** A function is short for `{ value }`. Every reader runs it, so its result must depend only on the value. */
export type Migration = FieldChanges | NonNullable<FieldChanges['value']>;

/** The versions of a topic's values. */
export interface Versions {
  /**
   * Raise it when the values change their shape.
   *
   * @defaultValue 1
   */
  readonly version?: number | undefined;
  /** For each version from 2 on, how a value of the version before becomes one of this version. */
  readonly migrate?: Readonly<Record<number, Migration>> | undefined;
}

export interface Versioned extends Versions {
  readonly name: string;
  readonly value: { readonly serde?: Pick<Serde<never, unknown>, 'deserialize'> };
}

export interface Valued {
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderInput[];
}

/** NaN if the header is invalid. */
export function versionOf({ headers }: Pick<Valued, 'headers'>): number {
  for (const { key, value } of headers)
    if (key === VERSION_HEADER)
      return Number(
        /^[1-9]\d{0,15}$/.exec(String.fromCharCode(...(value?.subarray(0, 17) ?? [])))?.[0],
      );
  return 1;
}

/**
 * The record with its value in the version `to`, and without the header of its version. The schema has not checked it.
 * Throws if the record is newer, or a migration fails.
 */
export function lifted<R extends Valued>(topic: Versioned, record: R, to = topic.version ?? 1): R {
  const from = versionOf(record);
  let { value } = record;
  if (value !== null && from !== to)
    try {
      if (!(from < to))
        throw new Error(from > to ? 'it needs a newer version of the app' : 'bad header');
      const serde = topic.value.serde as Serde<unknown>;
      let data = serde.deserialize(value);
      for (let next = from + 1; next <= to; next++) {
        const changes = changesTo(topic, next);
        data = withChanges(data, changes, changes.add);
        if (changes.value) data = changes.value(data);
      }
      value = serde.serialize(data);
    } catch (cause) {
      const text = `${topic.name}: version ${from} cannot be read as ${to}: ${(cause as Error | undefined)?.message ?? String(cause)}`;
      // Only a migration's error tells more than the text does.
      throw new Error(text, from < to ? { cause } : undefined);
    }
  return from === 1 && to === 1
    ? record
    : { ...record, value, headers: withVersion(record.headers, 1) };
}

export function changesTo({ migrate }: Versions, version: number): FieldChanges {
  const migration = migrate?.[version];
  if (!migration) throw new RangeError(`\`migrate\` has nothing for version ${version}`);
  return typeof migration === 'function' ? { value: migration } : migration;
}

/** Makes the changes that name fields. */
export function withChanges(
  data: unknown,
  { rename = {}, convert = {}, remove = [] }: FieldChanges,
  add: FieldChanges['add'] = {},
): unknown {
  if (typeof data !== 'object' || data === null || Array.isArray(data)) return data;
  const before = new Map(Object.entries(data));
  const fields = new Map([...before].filter(([name]) => !Object.hasOwn(rename, name)));
  for (const [name, next] of Object.entries(rename))
    if (before.has(name)) fields.set(next, before.get(name));
  for (const [name, change] of Object.entries(convert))
    if (fields.get(name) !== undefined) fields.set(name, change(fields.get(name)));
  for (const [name, value] of Object.entries(add))
    if (!fields.has(name))
      fields.set(name, typeof value === 'function' ? value(Object.fromEntries(fields)) : value);
  for (const name of remove) fields.delete(name);
  return Object.fromEntries(fields);
}
