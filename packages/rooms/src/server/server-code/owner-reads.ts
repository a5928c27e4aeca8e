/** Reads all rows of a room, or its last events, on a server that follows its partition. */
import type { AnyTopic, User } from '../../app/rules.ts';
import { isEventTable, tablesOf } from '../../app/tables.ts';
import { wholeTable } from '../../queries/selection.ts';
import { splitName, tableOfKey } from '../../queries/tables.ts';
import { ownTopic, type InTopic } from '../peers/calls/same-topic.ts';
import { eventsAt } from '../log/current-events.ts';
import type { LogRecord } from '../log/log-record.ts';
import { mapRows } from '../log/room-rows.ts';
import { ROWS_PER_STEP } from '../log/select-rows.ts';
import { latestOffsets } from '../readers/latest-rows.ts';
import { newerRowsError, selectOnce } from '../readers/select-once.ts';
import type { Services } from '../services.ts';

export interface RoomRead extends InTopic {
  readonly last: number;
  readonly before: number;
}

type Convert<Row, From = LogRecord> = (records: readonly From[]) => Promise<Row[]>;

export async function readRoom<Row>(
  services: Services,
  request: RoomRead,
  convert: Convert<Row>,
): Promise<Row[]> {
  const { room, last, before } = request;
  const topic = ownTopic(services.app, request);
  const [name, table] = splitName(topic.name);
  const { partition } = services.logs.of(name, room);
  if (!isEventTable(topic) && tablesOf(services.app, name).length > 0)
    return convertInSteps(services, await rowsOfTable(services, room, topic, undefined), convert);
  return partition.whenSynced(async () => {
    if (isEventTable(topic)) {
      const offsets = await latestOffsets(partition, { room, table, before, count: last });
      return convert(await partition.readAll(offsets));
    }
    if (partition.hasRows)
      return mapRows(partition, room, (rows) =>
        convert(rows.filter(({ key }) => tableOfKey(key) === table)),
      );
    const offsets = await partition.ask(({ events }) =>
      events.offsets(room, { after: -1, before }, last, 'newest'),
    );
    const events: Row[] = [];
    for await (const step of eventsAt(partition, room, offsets))
      events.push(...(await convert(step)));
    return events;
  });
}

/** It passes over no row of another table. */
export async function rowsOfTable(
  services: Services,
  room: string,
  table: AnyTopic,
  user: User | undefined,
): Promise<LogRecord[]> {
  const selection = wholeTable(splitName(table.name)[1]);
  const limits = { rowsMax: Number.MAX_SAFE_INTEGER, bytesMax: Infinity };
  const { rows, lacksNewerRows } = await selectOnce(services, {
    room,
    table,
    selection,
    user,
    ...limits,
  });
  if (lacksNewerRows) throw newerRowsError({ room, table });
  return rows.sort((a, b) => a.offset - b.offset);
}

export async function convertInSteps<Row, From>(
  { logs }: Services,
  records: readonly From[],
  convert: Convert<Row, From>,
): Promise<Row[]> {
  const converted: Row[] = [];
  for (let at = 0; at < records.length; at += ROWS_PER_STEP) {
    if (at > 0) await logs.state.partition.changes.pause(0);
    converted.push(...(await convert(records.slice(at, at + ROWS_PER_STEP))));
  }
  return converted;
}
