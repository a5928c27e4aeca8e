/** Finds the fields of a table in its schema and in the rows at hand. */
import { isWords, valueAt } from '@odradek/rooms/operator';
import type { FieldDescription, FieldKind, TableDescription } from '@odradek/rooms/operator';
import { fieldOf, namesIn } from './values.ts';

export const FIELDS_MAX = 60;

export function kindOf(value: unknown): FieldKind {
  if (value == null) return 'unknown';
  return Array.isArray(value) ? 'list' : (typeof value as FieldKind);
}

/** `name` may be the path of a nested field. */
export const cellOf = (value: unknown, name: string): unknown =>
  name.includes('.') ? valueAt(value, name) : fieldOf(value, name);

function inferred(name: string, values: readonly unknown[]): FieldDescription {
  const kinds = new Set(values.map((it) => kindOf(cellOf(it, name))));
  kinds.delete('unknown');
  return { name, kind: kinds.size === 1 ? [...kinds][0]! : 'unknown', isOptional: true };
}

/** The known fields come first. */
export function fieldsOf(
  known: readonly FieldDescription[],
  values: readonly unknown[],
): FieldDescription[] {
  const names = new Set([...known.map(({ name }) => name), ...values.flatMap(namesIn)]);
  return [...names].slice(0, FIELDS_MAX).map((name, at) => known[at] ?? inferred(name, values));
}

/** A nested field of an index gets a column too, so that one can sort by it. */
export function columnsOf(table: TableDescription, values: readonly unknown[]): FieldDescription[] {
  const fields = fieldsOf(table.fields, values);
  const indexed = [...new Set(Object.values(table.indexes).flat())].filter(
    (it) => !isWords(it) && !it.includes('[]') && !fields.some(({ name }) => name === it),
  );
  return [...fields, ...indexed.map((name) => inferred(name, values))];
}
