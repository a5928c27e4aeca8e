/** One table in one room, which is what most requests of the data browser are about. */
import type { AnyTopic } from '../../../app/rules.ts';
import type { RecordId } from '../../../operator/data/api.ts';
import { splitName, storedKeyOf, tableOfKey } from '../../../queries/tables.ts';
import { EVERYTHING } from '../../../store/table/keys.ts';
import { currentEvent } from '../../log/current-events.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { Services } from '../../services.ts';
import { isEventTable } from '../../../app/tables.ts';
import { invalid } from './requests.ts';

export interface RoomTable {
  readonly services: Services;
  readonly room: string;
  readonly table: AnyTopic;
  /** The name of the topic that stores the records. */
  readonly topic: string;
  /** Empty for the topic's own records. */
  readonly tableName: string;
  readonly partition: FollowedPartition;
}

export function roomTableOf(services: Services, room: string, table: AnyTopic): RoomTable {
  const [topic, tableName] = splitName(table.name);
  return {
    services,
    room,
    table,
    topic,
    tableName,
    partition: services.logs.of(topic, room).partition,
  };
}

export function storedKeyIn({ table, tableName }: RoomTable, id: RecordId | undefined): string {
  if (id === undefined || !('key' in id)) throw invalid(`A record of ${table.name} needs a key.`);
  const key = storedKeyOf(tableName, id.key);
  if (tableOfKey(key) !== tableName)
    throw invalid(`A key of ${table.name} cannot begin like that of a table.`);
  return key;
}

/** An event of a table is stored as a row, so both its key and its offset identify it. */
export async function findRecord(place: RoomTable, id: RecordId): Promise<LogRecord | undefined> {
  const { partition, room, table, tableName } = place;
  if ('offset' in id && isEventTable(table)) {
    const row = await partition.ask(({ rows }) => rows.at(room, id.offset));
    return row && tableOfKey(row.record.key) === tableName
      ? new LogRecord({ room, row })
      : undefined;
  }
  if (partition.hasRows) return partition.row(room, storedKeyIn(place, id));
  if ('key' in id) throw invalid(`An event of ${table.name} is identified by its offset.`);
  return id.offset < partition.nextOffset ? currentEvent(partition, room, id.offset) : undefined;
}

/** It also changes with a restart of the server, which may bring other migrations and rules. */
export const revisionOf = ({ services, table, partition, room }: RoomTable): Promise<string> =>
  partition.ask(({ rooms, events }) => {
    const { deletedAt, changedAt, lastRowAt, digest } = rooms.get(room);
    const last = partition.hasRows ? lastRowAt : events.scan(room, EVERYTHING, 1, true).reached;
    return [services.serverId, table.version, deletedAt, changedAt, last, digest].join(':');
  });
