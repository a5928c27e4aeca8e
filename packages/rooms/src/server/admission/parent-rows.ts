/** Finds the parent of a row, for a view that `childOf` has made. */
import { indexOfChildren, type ChildTable } from '../../app/ancestry.ts';
import type { ParentLink } from '../../app/child-of.ts';
import { ABOVE, partOf } from '../../queries/index-key.ts';
import { indexingOf } from '../../queries/row-keys.ts';
import type { IndexRange, Selection } from '../../queries/selection.ts';
import { keyInTable, splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LogRecord } from '../log/log-record.ts';
import { Later } from '../waiting.ts';

/** Takes a row and its value as the schema returns it. Throws if the store cannot be read. */
export type ParentFinder = (child: LogRecord, value: unknown) => LogRecord | undefined;

const pinnedParents = /*@__PURE__*/ new WeakMap<LogRecord, { parent: LogRecord | undefined }>();

/**
 * From now on a view takes this row for the child's parent, whatever the store has. So an answer can ask what the view
 * made of a row before a change.
 */
export function pinParent(child: LogRecord, parent: LogRecord | undefined): void {
  pinnedParents.set(child, { parent });
}

/** The stored key of a row's parent. A number stands for its text, because many databases have numbers as keys. */
export function parentKeyOf({ parent, field }: ParentLink, value: unknown): string | undefined {
  const key = (value as Record<string, unknown> | null | undefined)?.[field];
  if ((typeof key !== 'string' && !Number.isFinite(key)) || key === '') return undefined;
  const table = splitName(parent.name)[1];
  const storedKey = storedKeyOf(table, String(key));
  // A key of the topic's own rows must not lead into one of its tables.
  return tableOfKey(storedKey) === table ? storedKey : undefined;
}

/** The ranges with the children of a row, in any index that begins with the field that holds its key. */
export function rangesOfChildren(storedKey: string): IndexRange[] {
  const key = keyInTable(storedKey);
  const values = String(Number(key)) === key ? [Number(key), key] : [key];
  return values.flatMap((value) => partOf(value) ?? []).map((part) => [part, part + ABOVE]);
}

/** Selects all children of a row in one table. */
export function selectionOfChildren({ described, link }: ChildTable, storedKey: string): Selection {
  const fields = indexOfChildren(described, link.field)!;
  return {
    table: splitName(described.name)[1],
    fields,
    // In this way the index has the key that the view gets, also of a row that lacks a later field.
    indexing: indexingOf(described.value, fields) ?? 'stored',
    ranges: rangesOfChildren(storedKey),
    isDescending: false,
    limit: Infinity,
  };
}

export function parentFinder(
  partition: FollowedPartition,
  room: string,
  link: ParentLink,
): ParentFinder {
  // Siblings often come one after the other, and then their parent is parsed once. It is kept only until the
  // present synchronous code ends, so that an idle query holds no row.
  let last: LogRecord | undefined;
  const forgetSoon = new Later(() => (last = undefined)).request;
  return (child, value) => {
    const pinned = pinnedParents.get(child);
    if (pinned !== undefined) return pinned.parent;
    const key = parentKeyOf(link, value);
    const row = key === undefined ? undefined : readNow(partition, room, key);
    if (row === undefined) return undefined;
    if (last?.offset !== row.record.offset) last = new LogRecord({ room, row });
    forgetSoon();
    return last;
  };
}

function readNow(partition: FollowedPartition, room: string, key: string): StoredRow | undefined {
  const read = ({ rows }: RoomStore) => ({ row: rows.get(room, key) });
  const found = partition.peek(read);
  if (found !== undefined) return found.row;
  // This makes the server build a damaged store again, and disconnect the pages.
  partition.ask(read).catch(() => {});
  throw new Error('the parent of the row cannot be read');
}
