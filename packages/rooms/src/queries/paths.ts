/**
 * A field of an index or a filter can be a *path* into a row. `author.name` is a nested field, `labels[]` stands for each item
 * of a list, and `items[].sku` for a field of each item.
 */
import { isWords } from './search/hook.ts';

const EACH = '[]';

export const isPath = (field: string): boolean => field.includes('.') || isList(field);

/** Whether a row can have several values for it. */
export const isList = (field: string): boolean => field.includes(EACH);

/** Each step is the name of a field, or `[]`. */
export const stepsOf = (path: string): string[] => path.match(/\[\]|[^.[\]]+/g) ?? [path];

/** The field of the row with which a path begins. */
export const rootOf = (field: string): string => (isPath(field) ? stepsOf(field)[0]! : field);

/** The name under which `where` takes a field. */
export const nameInWhere = (field: string): string =>
  isWords(field) ? 'words' : field.replaceAll(EACH, '');

function within(value: unknown, step: string): unknown[] {
  // A schema may make a set of a list.
  if (Array.isArray(value) || value instanceof Set) return step === EACH ? [...value] : [];
  const hasField = typeof value === 'object' && value !== null && Object.hasOwn(value, step);
  return hasField ? [(value as Record<string, unknown>)[step]] : [];
}

/** A field whose own name looks like the path comes first. For a path through a list, the result has all values. */
export function valueAt(row: unknown, field: string): unknown {
  const own = (row as Record<string, unknown> | undefined)?.[field];
  if (own !== undefined || !isPath(field)) return own;
  let values = [row];
  for (const step of stepsOf(field)) values = values.flatMap((it) => within(it, step));
  return isList(field) ? values : values[0];
}

/** As `valueAt`, but always as a list. */
export function valuesAt(row: unknown, field: string): readonly unknown[] {
  const value = valueAt(row, field);
  return isList(field) && Array.isArray(value) ? value : [value];
}
