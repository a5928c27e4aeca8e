/** Applies a selection to rows in memory. */
import type { Valued } from '@odradek/client/versions';
import { indexKeyOfRow, type RowsDescription } from './row-keys.ts';
import { isWithin, type Selection } from './selection.ts';
import { keyInTable, tableOfKey } from './tables.ts';

/** The index key of a row. Undefined if there is no row, or it is not in the selection's table and index. */
export const placeIn = (
  described: RowsDescription,
  selection: Selection,
  storedKey: string,
  row: Valued | undefined,
): string | undefined =>
  row?.value && tableOfKey(storedKey) === selection.table
    ? indexKeyOfRow(described, selection, keyInTable(storedKey), row)
    : undefined;

/** In the selection's order. A count has all of its rows. */
export const selectedOf = (
  described: RowsDescription,
  selection: Selection,
  rows: readonly (readonly [storedKey: string, row: Valued | undefined])[],
): (readonly [storedKey: string, row: Valued, indexKey: string])[] =>
  rows
    .map(([key, row]) => [key, row!, placeIn(described, selection, key, row)!] as const)
    .filter((it) => isWithin(selection.ranges, it[2]))
    .sort((one, other) => (one[2] < other[2] === selection.isDescending ? 1 : -1))
    .slice(0, selection.limit || Infinity);
