/** What all readers of indexes share. */
import type { Valued } from '@odradek/client/versions';
import { indexKeyOfRow, type RowsDescription } from '../../queries/row-keys.ts';
import { isWithin } from '../../queries/selection.ts';
import { RoomError } from '../../client/errors.ts';
import { joinName, keyInTable } from '../../queries/tables.ts';
import type { Scanned } from '../../store/state/indexes.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { ServerOutdated } from './writes/write.ts';

export const ROWS_PER_STEP = 128;

/** The check of an index in most rooms takes less. A mutation that waits for it need not be tried again. */
const CHECK_WAIT_MS = 200;

/**
 * False while the index is being built for the room, or needs a long check. Rejects with `ServerOutdated` if the app does
 * not declare it, and with a `RoomError` if it cannot work.
 */
export const isIndexed = (
  partition: FollowedPartition,
  room: string,
  selection: Scanned,
): Promise<boolean> =>
  partition.ask(({ indexes }) => {
    const reason = partition.whyUnstable(selection);
    if (reason !== undefined) throw new RoomError({ errorName: 'InvalidRequest', reason }, room);
    if (!indexes.has(selection)) {
      const name = joinName(partition.client.topic, selection.table);
      throw new ServerOutdated(
        `${name} has no index over ${selection.fields.join(', ')} on this server`,
      );
    }
    if (indexes.isBuilt(room, selection)) return true;
    return indexes.isBeingChecked(room, selection) && passesCheckSoon(partition, room, selection);
  });

const passesCheckSoon = (
  partition: FollowedPartition,
  room: string,
  selection: Scanned,
): Promise<boolean> =>
  partition.changes.until(
    () => partition.peek(({ indexes }) => indexes.isBuilt(room, selection)) === true,
    CHECK_WAIT_MS,
  );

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
  table: RowsDescription,
  selection: Scanned,
  storedKey: string,
  row: Valued | undefined,
): string | undefined {
  const indexKey = indexKeyOfRow(table, selection, keyInTable(storedKey), row);
  return isWithin(selection.ranges, indexKey) ? indexKey : undefined;
}

/** In the direction of the selection. */
export const isUpTo = ({ isDescending }: Scanned, indexKey: string, last: string): boolean =>
  isDescending ? indexKey >= last : indexKey <= last;
