/** Finds the rows on which a write may depend, from what the tab shows. The server knows which of them count (server/admission/premises.ts). */
import { utf8Decode } from '@odradek/protocol/utf8';
import { joinName, splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import type { Content } from '../../records/room-record.ts';
import { parentIn } from '../../wire/patterns.ts';
import { SEEN_ROWS_MAX } from '../../wire/seen.ts';
import type { NewWrite } from '../storage/format.ts';
import { contentOf } from './messages.ts';
import type { Reach } from './pending-changes.ts';
import type { View } from './view.ts';

export type Views = readonly View<unknown, unknown>[];

/** A stored key, and what a write puts there. */
export type WrittenRow = readonly [key: string, row: Content | undefined];

function valueOf(row: Content | undefined): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(utf8Decode(row!.value!));
    // The only argument of a call may be a key.
    return typeof value === 'object' ? { ...value } : { value };
  } catch {
    return {};
  }
}

/** The keys of the rows to which a row may refer. */
export const keysIn = (row: Content | undefined, tables: readonly string[]): string[] =>
  Object.values(valueOf(row)).flatMap((field) =>
    typeof field === 'object' ? [] : tables.map((table) => storedKeyOf(table, `${field}`)),
  );

export const tablesIn = (views: Views): string[] => [
  '',
  ...views.flatMap(({ topic }) => [...(topic.tables?.keys() ?? [])]),
];

const shownAt = (key: string, views: Views): Content | undefined =>
  views.map(({ shown }) => shown.table.entries.get(key)?.record).find(Boolean);

/** The keys in a write's fields or arguments, those in the shown rows with these keys, and so on. */
export function keysBehind(write: NewWrite, views: Views): Set<string> {
  const tables = tablesIn(views);
  const keys = new Set([...(write.key ? [write.key] : []), ...keysIn(contentOf(write), tables)]);
  let count = 0;
  for (const key of keys) {
    const row = shownAt(key, views);
    if (row && ++count <= SEEN_ROWS_MAX) for (const next of keysIn(row, tables)) keys.add(next);
  }
  return keys;
}

/**
 * Adds the ancestors of the written rows to `keys`. Where the tab lacks a row of that chain, any row of the tables above it may be one.
 *
 * @param written - is empty for a call whose rows are unknown, so that they may be any
 * @param viewed - as in `RoomPattern`, or undefined if no server has told the parents yet
 */
export function reachOf(
  { topic }: NewWrite,
  written: readonly WrittenRow[],
  keys: Set<string>,
  views: Views,
  viewed: readonly string[] | undefined,
): Reach {
  if (written.length === 0) return { keys, hasTable: () => true };
  // A table is never among its own ancestors.
  if (!viewed) return { keys, hasTable: (it) => written.some(([key]) => tableOfKey(key) !== it) };
  const tables = new Set<string>();
  for (const [ownKey, row] of written) {
    let key: string | undefined = ownKey;
    let link = parentIn(viewed, joinName(topic, tableOfKey(key)));
    for (; link; link = parentIn(viewed, link[0])) {
      const [, table] = splitName(link[0]);
      // An update need not name its parent.
      const parent: unknown =
        (key === ownKey ? valueOf(row)[link[1]] : undefined) ??
        (key && valueOf(shownAt(key, views))[link[1]]);
      key = parent === undefined ? undefined : storedKeyOf(table, `${parent}`);
      if (key === undefined) tables.add(table);
      else keys.add(key);
    }
  }
  return { keys, hasTable: tables.size > 0 ? (it) => tables.has(it) : undefined };
}
