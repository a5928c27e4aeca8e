/** Reads the rows of a partition for a reconciliation. */
import { versionOf } from '@odradek/client/versions';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { Effect, OutsideChange, StoredRow } from './api.ts';
import { LogRecord } from '../log/log-record.ts';
import type { Source } from './chunks.ts';
import { rowsIn } from '../log/room-rows.ts';

const LOOKUPS_PER_STEP = 64;

export async function* rowsOf(
  partition: FollowedPartition,
  { tag }: Source,
  count: number,
  {
    afterRoom,
    before = partition.nextOffset,
  }: { afterRoom?: string | undefined; before?: number } = {},
): AsyncGenerator<StoredRow[], void> {
  const { restarts } = partition;
  const rows: StoredRow[] = [];
  const names = await partition.ask(({ rooms }) => rooms.names(afterRoom));
  const nextRoom = (): Promise<string | undefined> =>
    partition.ask((store) => store.step(() => names.next().value));
  for (let room = await nextRoom(); room !== undefined; room = await nextRoom())
    for await (const records of rowsIn(partition, room)) {
      for (const { key, offset, group } of records)
        if (offset < before) rows.push({ room, key: key!, isOfTable: group?.table === tag });
      while (rows.length >= count) yield rows.splice(0, count);
    }
  if (partition.restarts !== restarts)
    throw new Error(`the log of ${partition.client.topic} was replaced while its rows were read`);
  if (rows.length > 0) yield rows;
}

/** With the `tag` of a source, it gives the record of a row that has its value but lacks the tag. */
export async function effectsOf(
  partition: FollowedPartition,
  room: string,
  changes: readonly OutsideChange[],
  tag: string | undefined,
): Promise<(Effect | LogRecord)[]> {
  const effects: (Effect | LogRecord)[] = [];
  for (let at = 0; at < changes.length; at += LOOKUPS_PER_STEP) {
    const some = changes.slice(at, at + LOOKUPS_PER_STEP);
    effects.push(
      ...(await partition.ask((store) =>
        store.step(() => some.map((it) => effectOf(store, room, it, tag))),
      )),
    );
  }
  return effects;
}

function effectOf(
  { rows }: RoomStore,
  room: string,
  change: OutsideChange,
  tag: string | undefined,
): Effect | LogRecord {
  if (change.call || change.isVoid) return 'none';
  const row = change.key === null ? undefined : rows.get(room, change.key);
  if (row === undefined) return change.value === null ? 'none' : 'added';
  if (change.value === null) return 'deleted';
  if (!isSame(row.record, change)) return 'changed';
  if (tag === undefined || !change.isOfTable) return 'none';
  const record = new LogRecord({ room, row });
  return record.group?.table === tag ? 'none' : record;
}

const isSame = (row: RoomRecord, { value, version }: OutsideChange): boolean =>
  versionOf(row) === version &&
  row.value?.length === value!.length &&
  row.value.every((byte, at) => byte === value![at]);
