/**
 * An orphan is a child whose parent has been deleted. A new row with the parent's key would become its parent, and so show
 * it to whoever has chosen that key. So such a row cannot be created by a user, or in a user's name. A page gets the same
 * refusal as for a hidden row, and only the server's log tells why.
 */
import { childTablesOf, type ChildTable } from '../../app/ancestry.ts';
import { isEventTable, tableOf } from '../../app/tables.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { whenIndexed } from '../log/select-rows.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { ReadRows } from './mutations/read-rows.ts';
import { mayHaveNewerChild } from './newer-children.ts';
import { selectionOfChildren } from './parent-rows.ts';
import { refused } from './validate-form.ts';

/** Where rows are written. The topic is the one that stores them. */
export interface Place {
  readonly services: Services;
  readonly room: string;
  readonly topic: string;
}

/** For the app's own code, which may know the reason. */
export const HAS_ORPHANS: Refused = /*@__PURE__*/ refused(
  'NotAllowed',
  "a row whose key still has children cannot be created in a user's name: delete the children first, or restore the row without a user or an author",
);

/** The tables in which a new row with this stored key could find orphans. */
export function tablesBelow({ services, room, topic }: Place, key: string): ChildTable[] {
  const { app } = services;
  const views = app.rulesOf(room)?.view;
  const table = views && tableOf(app, topic, tableOfKey(key));
  // The server makes the keys of events.
  return table && !isEventTable(table) ? childTablesOf(app, views, table.name) : [];
}

/** For a user's write of a row that does not exist. `key` is the stored key. */
export async function wouldAdopt(
  place: Place,
  children: readonly ChildTable[],
  key: string,
): Promise<boolean> {
  const { services, room, topic } = place;
  const { partition } = services.logs.of(topic, room);
  await partition.sync();
  for (const child of children) await whenIndexed(partition, room, selectionOfChildren(child, key));
  return hasOrphans(place, new ReadRows(services.app, partition, room), children, key, new Set());
}

/** For the changes of a mutation that has a user. A child that the mutation itself writes is no orphan. */
export async function wouldAdoptAny(
  place: Place,
  read: ReadRows,
  changed: readonly { readonly key: string | null; readonly value: unknown }[],
): Promise<boolean> {
  if (place.services.app.rulesOf(place.room)?.view === undefined) return false;
  const written = new Set(changed.map(({ key }) => key!));
  for (const { key, value } of changed) {
    const children = value === null ? [] : tablesBelow(place, key!);
    if (children.length === 0 || (await read.get(key!)) !== undefined) continue;
    if (await hasOrphans(place, read, children, key!, written)) return true;
  }
  return false;
}

/** Fails with `ServerOutdated` if only a later version can tell. */
export async function hasChildIn(
  { services, room, topic }: Place,
  read: ReadRows,
  child: ChildTable,
  key: string,
  skipped: ReadonlySet<string>,
): Promise<boolean> {
  const found = await read.select({ ...selectionOfChildren(child, key), limit: 1 }, skipped, () =>
    mayHaveNewerChild(services.logs.of(topic, room).partition, room, child, key, skipped),
  );
  return found.size > 0;
}

async function hasOrphans(
  place: Place,
  read: ReadRows,
  children: readonly ChildTable[],
  key: string,
  written: ReadonlySet<string>,
): Promise<boolean> {
  const { services, room } = place;
  for (const child of children) {
    if (!(await hasChildIn(place, read, child, key, written))) continue;
    const message = 'a user may not create a row whose key still has children: delete those first';
    services.warnings.warn(message, { topic: child.described.name, room, key: keyInTable(key) });
    return true;
  }
  return false;
}
