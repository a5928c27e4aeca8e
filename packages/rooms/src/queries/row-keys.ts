/** Finds the place of a row in an index. Servers and pages use the same code. */
import type { Valued, Versioned } from '@odradek/client/versions';
import { hiddenNamesOf } from '../records/hidden-fields.ts';
import type { RowFormat } from './field-types.ts';
import {
  MISSING,
  eachKeyIn,
  indexKeyOf,
  jsonOf,
  lacksField,
  partOfKey,
  partsOf,
  type ListOptions,
} from './index-key.ts';
import { IndexedField } from './indexed-field.ts';
import { holdsFor, testsIn, type Predicate } from './predicate.ts';
import { countInFront } from './ranges.ts';

/**
 * Which values of a row a reader expects in an index. A page orders the rows that it gets, so the server has to place
 * them as that page does.
 *
 * - output: those that the schema gives.
 * - stored: the stored ones, because the reader's schema leaves them alone or it has none.
 * - undefined: the stored ones, and only of rows that have all fields. Earlier releases know nothing else. It is also
 *   what a schema gives that requires the fields and leaves them alone.
 * - cut: the same, with cut index keys (cut-keys.ts). It is for a page of 0.3.0 that compares with a long text.
 */
export type Indexing = 'output' | 'stored' | 'cut' | undefined;

/** Whether rows that lack a later field are in the index. */
export const hasPartialRows = (indexing: Indexing): boolean =>
  indexing !== undefined && indexing !== 'cut';

export interface IndexOrder {
  /** They identify the index, whatever its name is in this version of the app. Without any, rows lie by key. */
  readonly fields: readonly string[];
  readonly indexing?: Indexing;
  /**
   * Set if the parts of the index behind these beginnings are *merged*. They are ascending, and have whole values for the same
   * fields. A row's index key is then what follows its prefix, so a row that has several of them still has one place.
   */
  readonly prefixes?: readonly string[] | undefined;
  /** A row that does not pass has no index key. */
  readonly filter?: Predicate | undefined;
}

/** A topic of rows, or a table. */
export type RowsDescription = Versioned & { readonly value: RowFormat };

/** `filtered` are the fields of the query's filter. */
export function indexingOf(
  format: RowFormat | undefined,
  fields: readonly string[],
  filtered: readonly string[] = [],
): Indexing {
  const all = fields.map((name) => IndexedField.of(format, name));
  if ([...fields, ...filtered].some((it) => IndexedField.of(format, it).isConverted))
    return 'output';
  // Release 0.3.0 would take a path for the name of a field, and find no rows.
  if (all.some(({ name, root }) => name !== root)) return 'stored';
  return all.slice(1).every(({ isRequired }) => isRequired) ? undefined : 'stored';
}

/** By field, what the schema makes of a row. If `shown` has come through a view, its hidden fields count as missing. */
export function outputOf(
  table: RowsDescription,
  fields: readonly string[],
  json: object,
  shown?: Valued,
): object {
  const hidden = shown ? hiddenNamesOf(shown, table) : [];
  const all = fields.map((name) => IndexedField.of(table.value, name));
  return Object.fromEntries(
    all.map((it) => [it.name, hidden.includes(it.root) ? undefined : it.valueIn(json)]),
  );
}

/** Takes a result of `jsonOf`. Without `prefixes`, the result is as that of `indexKeyOf`. */
export function indexKeyOfJson(
  table: RowsDescription,
  order: IndexOrder & ListOptions,
  key: string,
  json: object | undefined,
  shown?: Valued,
): string | undefined {
  const { fields, indexing, prefixes, filter } = order;
  const names = (): string[] => [...fields, ...(filter ? testsIn(filter) : []).map((it) => it[1])];
  const values = json && indexing === 'output' ? outputOf(table, names(), json, shown) : json;
  if (filter && !(values && holdsFor(filter, values, json))) return undefined;
  const indexKey = indexKeyOf(fields, key, values, indexing === 'cut' ? { cuts: true } : order);
  if (indexKey && !hasPartialRows(indexing) && lacksField(indexKey)) return undefined;
  if (!prefixes) return indexKey;
  for (const each of eachKeyIn(indexKey)) {
    const prefix = prefixes[countInFront(prefixes, (it) => it <= each) - 1];
    if (prefix && each.startsWith(prefix)) return each.slice(prefix.length);
  }
  return undefined;
}

/** `key` is the one within the table. Undefined if the row is not in the index. */
export const indexKeyOfRow = (
  table: RowsDescription,
  order: IndexOrder,
  key: string,
  row: Valued | undefined,
): string | undefined =>
  order.fields.length === 0 && !order.filter
    ? partOfKey(key)
    : indexKeyOfJson(table, order, key, row?.value ? jsonOf(table, row) : undefined, row);

/** The positions of the fields behind the first that a view could hide. */
export const hideableIn = (format: RowFormat, fields: readonly string[]): number[] =>
  fields.flatMap((name, at) => (at === 0 || IndexedField.of(format, name).isRequired ? [] : at));

/**
 * A row's *hidden places* are the index keys that it has for users who cannot see some of its fields. With the fields
 * `state` and `due`, a row that has both has one: the place of its state and a missing `due`.
 */
export function hiddenPlacesOf(indexKey: string, hideable: readonly number[]): string[] {
  if (hideable.length === 0) return [];
  const all = [partsOf(indexKey)];
  for (const at of hideable)
    if (all[0]![at] !== MISSING)
      all.push(...all.map((parts) => parts.map((part, other) => (other === at ? MISSING : part))));
  return all.slice(1).map((parts) => parts.join(''));
}
