/** Counts the records of a room's tables, as far as that is cheap. */
import type { AnyTopic } from '../../../app/rules.ts';
import { wholeTable } from '../../../queries/selection.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { EVERYTHING } from '../../../store/table/keys.ts';
import { IndexCursor } from '../../log/index-cursor.ts';
import { ROWS_PER_STEP } from '../../log/select-rows.ts';
import type { Services } from '../../services.ts';
import { roomTableOf, type RoomTable } from './room-table.ts';

const COUNTED_MAX = 10_000;

export async function countRecords(
  services: Services,
  room: string,
  tables: readonly AnyTopic[],
): Promise<Record<string, number>> {
  const counts: [string, number][] = [];
  for (const table of tables) {
    const place = roomTableOf(services, room, table);
    const { partition } = place;
    const count = await partition.whenSynced(() => partition.ask((store) => countIn(store, place)));
    if (count !== undefined) counts.push([table.name, count]);
  }
  return Object.fromEntries(counts);
}

async function countIn(
  store: RoomStore,
  { partition, room, tableName }: RoomTable,
): Promise<number | undefined> {
  if (!partition.hasRows) {
    const { offsets, reached } = await store.step(() =>
      store.events.scan(room, EVERYTHING, COUNTED_MAX + 1, false),
    );
    return reached === undefined ? offsets.length : undefined;
  }
  if (!store.rows.hasTableRows(room)) return tableName === '' ? store.rooms.get(room).rows : 0;
  const cursor = new IndexCursor(room, wholeTable(tableName));
  let count = 0;
  for (let keys = 0; keys <= COUNTED_MAX;) {
    const step = await store.step(() => cursor.count(store, ROWS_PER_STEP));
    count += step.count;
    keys += step.keys;
    if (cursor.isAll) return count;
  }
  return undefined;
}
