/**
 * A view takes hidden fields out of a row's stored form. Every reader then runs the schema, which would fill in a
 * default for such a field. So the shown row names these fields in a header, and readers take them out of the output.
 */
import { versionOf, type Versions } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import { headerText } from './changes.ts';
import { HIDDEN_HEADER, VIEW_HEADER } from './keys.ts';
import { fieldsOf } from './patch.ts';
import type { Content } from './room-record.ts';

type Headed = Pick<Content, 'headers'>;

/**
 * The fields of the schema's output that the reader of this record must not be shown. Most records have none. With
 * `topic`, a record of an earlier version gives the names that the fields have in the topic's version.
 */
export function hiddenNamesOf(record: Headed, topic?: Versions): readonly string[] {
  const text = headerText(record, HIDDEN_HEADER);
  if (text === undefined) return [];
  let names: string[];
  try {
    names = (JSON.parse(text) as unknown[]).map(String);
  } catch {
    // Only a Kafka program can have written that.
    return [];
  }
  for (let version = versionOf(record) + 1; version <= (topic?.version ?? 1); version++) {
    const migration = topic!.migrate?.[version];
    const rename = (typeof migration === 'object' && migration.rename) || {};
    names = names.map((name) => (Object.hasOwn(rename, name) ? rename[name]! : name));
  }
  return names;
}

/** The value that a user sees of a row. `output` is what the schema has made of the record's value. It is not changed. */
export function withoutHidden<Output>(output: Output, record: Headed, topic?: Versions): Output {
  if (record.headers.length === 0 || typeof output !== 'object' || output === null) return output;
  const names = hiddenNamesOf(record, topic);
  if (names.length === 0) return output;
  const fields: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(output);
  for (const name of names) delete fields[name];
  return Object.create(Object.getPrototypeOf(output) as object | null, fields) as Output;
}

/** Returns a pending row that hides the same fields as the row that it replaces. */
export function hidingAs<Row extends Headed>(
  row: Row,
  replaced: Headed | undefined,
  topic: Versions,
): Row {
  const names = replaced ? hiddenNamesOf(replaced, topic) : [];
  if (names.length === 0) return row;
  const header = { key: HIDDEN_HEADER, value: utf8Encode(JSON.stringify(names)) };
  return { ...row, headers: [...row.headers, header] };
}

/**
 * Whether a view has cut `later`, and it lacks a value of `earlier`. Names are compared only with `keepsNames`, because a migration
 * may have changed them.
 */
export function mayHidePartOf(later: Content, earlier: Content, keepsNames?: boolean): boolean {
  if (headerText(later, VIEW_HEADER) === undefined) return false;
  try {
    const fields = fieldsOf(later.value!);
    const values = [...fields.values()];
    return [...fieldsOf(earlier.value!)].some(([name, value]) => {
      const at = values.indexOf(value);
      if (at >= 0) values.splice(at, 1);
      return at < 0 || (keepsNames && !fields.has(name));
    });
  } catch {
    // Values that are not JSON objects cannot be compared.
    return true;
  }
}

/** Whether a view has cut `one`, and it lacks a field of `other`. Unlike in `mayHidePartOf`, a changed value does not count. */
export function mayLackFieldOf(one: Content, other: Content): boolean {
  if (!mayHidePartOf(one, other)) return false;
  if (versionOf(one) !== versionOf(other)) return true;
  try {
    const fields = fieldsOf(one.value!);
    return [...fieldsOf(other.value!).keys()].some((name) => !fields.has(name));
  } catch {
    return true;
  }
}
