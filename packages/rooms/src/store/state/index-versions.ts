/** Decides whether the entries of an index still hold for the present version and schema of its table. */
import { changesTo, type Versioned } from '@odradek/client/versions';
import { ENTERED_ITEMS_MAX } from '../../queries/index-key.ts';
import { IndexedField } from '../../queries/indexed-field.ts';
import { isList, isPath, rootOf } from '../../queries/paths.ts';
import { hideableIn, type RowsDescription } from '../../queries/row-keys.ts';
import { isWords } from '../../queries/search/hook.ts';
import { WORDS_VERSION } from '../../queries/search/text.ts';
import { searchedFieldsOf } from '../../queries/search/words.ts';
import type { Indexed } from '../../queries/selection.ts';
import { hashOfText } from '../../records/digest.ts';
import { OF_ROOM, type StoredIndex } from './layout.ts';

/** Of a row in one index, with its hidden places. A write through rooms may not have more (server/admission/gate.ts). */
const ENTRIES_MAX = 8000;

/** A topic of rows, or a table. It `isViewed` if it has a view in any room. */
export type IndexedTable = Indexed & RowsDescription & { readonly isViewed?: boolean };

export const fieldsOf = ({ value }: IndexedTable, fields: readonly string[]): IndexedField[] =>
  fields.map((name) => IndexedField.of(value, name));

/** The positions of the fields for which the index has hidden places. */
export const hideableOf = (table: IndexedTable, fields: readonly string[]): number[] =>
  table.isViewed ? hideableIn(table.value, fields) : [];

/** A row with more items in the list of the index has one entry for all of them. Stored entries depend on this number. */
export function itemsMaxOf(table: IndexedTable, fields: readonly string[]): number {
  const others = hideableOf(table, fields).filter((at) => !isList(fields[at]!));
  return Math.min(ENTERED_ITEMS_MAX, Math.floor(ENTRIES_MAX / 2 ** others.length));
}

/** Undefined for an index of one field that the schema leaves alone. Earlier releases make the same entries for that. */
export function schemeOf(table: IndexedTable, fields: readonly string[]): string | undefined {
  const effects = fieldsOf(table, fields).map((field) =>
    field.isConverted ? field.fingerprint + (field.hasChangingDefault ? '!' : '') : '',
  );
  // Release 0.3.0 takes a path for the name of a field, and makes other entries.
  const items = fields.some(isList) ? `;items${itemsMaxOf(table, fields)}` : '';
  const paths = fields.some(isPath) ? `;paths${items}` : '';
  const mark = isWords(fields[0]) ? `${paths};words${WORDS_VERSION};blocks` : paths;
  if (fields.length === 1 && effects[0] === '' && !mark) return undefined;
  return `${effects.join()};${hideableOf(table, fields).join()}${mark}`;
}

export const hashOfDefaults = (table: IndexedTable, fields: readonly string[]): number =>
  hashOfText(
    fieldsOf(table, fields)
      .map(({ textOfDefault }) => textOfDefault)
      .join(),
  );

/** Rows from this version on have the fields of the index without a migration. */
export const firstVersionOf = ({ version, firstVersion = version }: StoredIndex): number =>
  firstVersion;

export function hashOfMigrations({ migrate = {} }: Versioned, index: StoredIndex): number {
  const used = Object.entries(migrate).filter(([to]) => Number(to) <= firstVersionOf(index));
  return hashOfText(
    JSON.stringify(used, (_, it: unknown) => (typeof it === 'object' ? it : String(it))),
  );
}

/** Undefined if it has to be built again. `end` is that of the store. */
export function carriedOver(
  index: StoredIndex,
  table: IndexedTable,
  end: number,
): StoredIndex | undefined {
  const { version = 1 } = table;
  const { fields, scheme, defaults, migrations, newerFrom: start } = index;
  const firstVersion = firstVersionOf(index);
  if (scheme !== schemeOf(table, fields)) return undefined;
  if (defaults !== undefined && defaults !== hashOfDefaults(table, fields)) return undefined;
  if (migrations !== undefined && migrations !== hashOfMigrations(table, index)) return undefined;
  const readsWholeRow = fieldsOf(table, fields).some(({ effect }) => effect === 'computed');
  for (let to = firstVersion + 1; to <= version; to++)
    if (readsWholeRow || mayChange(table, to, fields)) return undefined;
  if (version === index.version) return index;
  if (version < index.version || index.build !== undefined) return undefined;
  const build = start === undefined ? undefined : { from: OF_ROOM.rows, start, end };
  return { ...index, version, firstVersion, build, newerFrom: undefined };
}

/** Whether functions of the app have made entries of the index. `carriedOver` sees only their source. */
export function dependsOnFunctions(index: StoredIndex, table: IndexedTable): boolean {
  if (fieldsOf(table, index.fields).some(({ mayChangeUnseen }) => mayChangeUnseen)) return true;
  if (index.migrations === undefined) return false;
  for (let to = 2; to <= firstVersionOf(index); to++) if (hasFunction(table, to)) return true;
  return false;
}

function hasFunction(table: Versioned, to: number): boolean {
  const { convert = {}, add = {}, value } = changesTo(table, to);
  const given = [value, ...Object.values(convert), ...Object.values(add)];
  return given.some((it) => typeof it === 'function');
}

/** Any function can throw, which takes the row out of all indexes. */
function mayChange(table: Versioned, to: number, fields: readonly string[]): boolean {
  const { rename = {}, add = {}, remove = [] } = changesTo(table, to);
  const named = [...Object.entries(rename).flat(), ...Object.keys(add), ...remove];
  const read = fields.flatMap((it) => (isWords(it) ? searchedFieldsOf(it) : it));
  return hasFunction(table, to) || named.some((it) => [...read, ...read.map(rootOf)].includes(it));
}
