/** The rows as a prediction reads them. It ends at a read whose answer the page cannot know. */
import type { Valued } from '@odradek/client/versions';
import { describeExcess } from '@odradek/ports/errors';
import { RoomError } from '../client/errors.ts';
import { isNewer, type AnyTopic, type Holdings } from '../client/front/messages.ts';
import type { Below } from '../client/store/overlay.ts';
import { selectedOf } from '../queries/selected-rows.ts';
import { QUERY_ROWS_MAX, needsValues, selectionOf, type Selection } from '../queries/selection.ts';
import { keyInTable, tableOfKey } from '../queries/tables.ts';
import type { StoredRows } from './table-draft.ts';

export class RowsLacking extends Error {}

/** Without `held` the page has the topic's own rows, and no table. A view may hide any row of the tables in `viewed`. */
export function knownRows(
  topic: AnyTopic,
  below: Below,
  viewed: readonly string[],
  held: Holdings | undefined,
): StoredRows {
  const described = (table: string): AnyTopic => topic.tables?.get(table) ?? topic;

  function need(selection: Selection, last?: string): void {
    const { name } = described(selection.table);
    if (!(held?.need(selection, last) ?? !selection.table) || viewed.includes(name))
      throw new RowsLacking(`this page may lack rows of ${name} that the mutation reads`);
  }

  function select(
    selection: Selection,
    skipped?: { has(key: string): boolean },
  ): Map<string, Valued> {
    const { table, limit } = selection;
    const keys = [...new Set(below.ids())].filter((key) => !skipped?.has(key));
    const all = keys.map((key) => [key, below.get(key)] as const);
    const isUnreadable = ([key, row]: (typeof all)[number]): boolean =>
      !!row && tableOfKey(key) === table && isNewer(described(table), row);
    if (needsValues(selection) && all.some(isUnreadable))
      throw new RowsLacking(`this page cannot read the newer rows of ${described(table).name}`);
    const rows = selectedOf(described(table), selection, all);
    need(selection, rows[limit - 1]?.[2]);
    if (limit && rows.length > QUERY_ROWS_MAX)
      throw new RoomError({
        errorName: 'RecordTooLarge',
        reason: describeExcess(
          'the list',
          rows.length,
          'the fixed limit of a mutation',
          QUERY_ROWS_MAX,
          'rows',
        ),
      });
    return new Map(rows.map(([key, row]) => [key, row]));
  }

  return {
    get(key) {
      const row = below.get(key);
      // A row that is held, and is not below, was deleted by an earlier write.
      if (!row && !held?.has(key))
        need(selectionOf(described(tableOfKey(key)), { key: keyInTable(key) }));
      return row;
    },
    select,
    count: (selection) => select(selection).size,
  };
}
