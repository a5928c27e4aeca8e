/** What all readers of indexes share. */
import type { Valued, Versioned } from '@odradek/client/versions';
import { indexKeyOf, jsonOf } from '../../queries/index-key.ts';
import { isWithin } from '../../queries/selection.ts';
import { joinName, keyInTable } from '../../queries/tables.ts';
import type { Scanned } from '../../store/state/indexes.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { ServerOutdated } from './writes/write.ts';

export const ROWS_PER_STEP = 128;

/** False while the index is being built for the room. Rejects with `ServerOutdated` if the app does not declare it. */
export const isIndexed = (
  partition: FollowedPartition,
  room: string,
  selection: Scanned,
): Promise<boolean> =>
  partition.ask(({ indexes }) => {
    if (indexes.has(selection)) return indexes.isBuilt(room, selection);
    const name = joinName(partition.client.topic, selection.table);
    throw new ServerOutdated(
      `${name} has no index over ${selection.fields.join(', ')} on this server`,
    );
  });

/** Waits until `isIndexed`. */
export async function whenIndexed(
  partition: FollowedPartition,
  room: string,
  selection: Scanned,
): Promise<void> {
  for (;;) {
    const { restarts, buildSteps } = partition;
    if (await isIndexed(partition, room, selection)) return;
    await partition.changes.until(
      () => partition.buildSteps !== buildSteps || partition.restarts !== restarts,
    );
  }
}

/** The index key of a row of the table, if it is in the ranges. */
export function placeIn(
  table: Versioned,
  { fields, ranges }: Scanned,
  storedKey: string,
  row: Valued | undefined,
): string | undefined {
  const json = fields.length > 0 && row?.value ? jsonOf(table, row) : undefined;
  const indexKey = indexKeyOf(fields, keyInTable(storedKey), json);
  return isWithin(ranges, indexKey) ? indexKey : undefined;
}

/** In the direction of the selection. */
export const isUpTo = ({ isDescending }: Scanned, indexKey: string, last: string): boolean =>
  isDescending ? indexKey >= last : indexKey <= last;
