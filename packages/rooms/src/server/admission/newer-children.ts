/**
 * After a rollback, the index of a child table lacks the rows of the later version. That version may have renamed the field
 * with the parent's key, but no migration changes a key. So such a row is judged by all its stored fields.
 */
import { utf8Decode } from '@odradek/protocol/core';
import type { ChildTable } from '../../app/ancestry.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { ROWS_PER_STEP } from '../log/select-rows.ts';
import { parentKeyOf, selectionOfChildren } from './parent-rows.ts';

const EXAMINED_MAX = 20_000;

/** Whether a row of a later version, other than the `skipped` ones, may be a child of this stored key. In doubt it may. */
export async function mayHaveNewerChild(
  partition: FollowedPartition,
  room: string,
  child: ChildTable,
  key: string,
  skipped: ReadonlySet<string>,
): Promise<boolean> {
  const selection = selectionOfChildren(child, key);

  function mayBeChild({ rows }: RoomStore, row: RoomRecord): boolean {
    const fields = storedFieldsOf(row);
    const named = Object.keys(fields).map((field) => parentKeyOf({ ...child.link, field }, fields));
    if (named.includes(key)) return true;
    if (parentKeyOf(child.link, fields) !== undefined) return false;
    return !named.some((other) => other !== undefined && rows.offsetOf(room, other) !== undefined);
  }

  for (let after = -1, examined = 0; examined < EXAMINED_MAX;) {
    const { rows, isFound } = await partition.ask((store) =>
      store.step(() => {
        const some = store.indexes.newerRows(room, selection, after, ROWS_PER_STEP);
        const isFound = some.some((row) => !skipped.has(row.key!) && mayBeChild(store, row));
        return { rows: some, isFound };
      }),
    );
    if (isFound || rows.length === 0) return isFound;
    after = rows.at(-1)!.offset;
    examined += rows.length;
  }
  return true;
}

function storedFieldsOf({ value }: RoomRecord): object {
  try {
    return Object(JSON.parse(utf8Decode(value!))) as object;
  } catch {
    return {};
  }
}
