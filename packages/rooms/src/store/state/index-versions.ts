/** Decides whether the entries of an index still hold for the present version of its table. */
import { changesTo, type Versioned } from '@odradek/client/versions';
import { hashOfText } from '../../records/digest.ts';
import { OF_ROOM, type StoredIndex } from './layout.ts';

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
  table: Versioned,
  end: number,
): StoredIndex | undefined {
  const { version = 1 } = table;
  const { migrations, newerFrom: start } = index;
  const firstVersion = firstVersionOf(index);
  if (migrations !== undefined && migrations !== hashOfMigrations(table, index)) return undefined;
  for (let to = firstVersion + 1; to <= version; to++)
    if (mayChange(table, to, index.fields)) return undefined;
  if (version === index.version) return index;
  if (version < index.version || index.build !== undefined) return undefined;
  const build = start === undefined ? undefined : { from: OF_ROOM.rows, start, end };
  return { ...index, version, firstVersion, build, newerFrom: undefined };
}

/** Any function can throw, which takes the row out of all indexes. */
function mayChange(table: Versioned, to: number, fields: readonly string[]): boolean {
  const { rename = {}, convert = {}, add = {}, remove = [], value } = changesTo(table, to);
  const named = [...Object.entries(rename).flat(), ...Object.keys(add), ...remove];
  const given = [value, ...Object.values(convert), ...Object.values(add)];
  return given.some((it) => typeof it === 'function') || named.some((it) => fields.includes(it));
}
