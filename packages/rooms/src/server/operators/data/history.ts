/** Reads the earlier versions of a row or an event. The store knows their offsets, so the log is not searched. */
import type { RoomData } from '../../../operator/data/api.ts';
import { changeIn, erasedRows, withEdit } from '../../log/change-marks.ts';
import { purgedAt } from '../../log/erased-events.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { browsedRecord } from './browsed-record.ts';
import type { ArgumentsOf } from './requests.ts';
import { findRecord, storedKeyIn, type RoomTable } from './room-table.ts';

const VERSIONS_PER_PAGE = 20;
const ERASURES_MAX = 256;

export async function readHistory(
  place: RoomTable,
  { id, before = Infinity }: ArgumentsOf<'history'>,
): ReturnType<RoomData['history']> {
  const { partition, room } = place;
  const present = await findRecord(place, id);
  if (present === undefined && 'offset' in id) return { versions: [], older: undefined };
  const event = partition.hasRows ? undefined : present;
  const name = event ? String(event.offset) : (present?.key ?? storedKeyIn(place, id));
  const known = await offsetsOf(place, name, event, Math.min(before, partition.nextOffset));
  const offsets = known.slice(-VERSIONS_PER_PAGE);
  // The store finds versions by a hash, so each record has to be checked.
  const records = (await partition.readAll(offsets)).filter(
    (it) =>
      it.room === room &&
      (event ? isVersionOf(event, it) : it.mark === undefined && it.key === name),
  );
  const kept = await withoutErased(place, records, event);
  const versions = kept
    .toReversed()
    .map((it) =>
      browsedRecord(
        place,
        it.mark === 'edited' ? withEdit(event!, it).with({ author: it.author }) : it,
        'listed',
      ),
    );
  return {
    versions: await Promise.all(versions),
    older: known.length > offsets.length ? offsets[0] : undefined,
  };
}

/** In ascending order. They are more than a page if older versions exist. */
function offsetsOf(
  { partition, room }: RoomTable,
  name: string,
  event: LogRecord | undefined,
  before: number,
): Promise<number[]> {
  return partition.ask(({ rooms, rows, history }) => {
    const { key } = rooms.get(room);
    const offsets = new Set(history.versionsBefore(key, name, before, VERSIONS_PER_PAGE + 1));
    if (event) offsets.add(event.offset);
    else Array.from(rows.lastVersions(key, name, (offset) => offsets.add(offset)));
    return [...offsets]
      .filter((it) => it >= partition.logStart && it < before)
      .sort((a, b) => a - b);
  });
}

function isVersionOf(event: LogRecord, record: LogRecord): boolean {
  if (record.mark === undefined) return record.offset === event.offset;
  const change = changeIn(record);
  return change?.type === 'edited' && change.offset === event.offset;
}

/** A log can keep erased records for a while, and Apache Kafka keeps them until compaction or retention. */
async function withoutErased(
  place: RoomTable,
  records: readonly LogRecord[],
  event: LogRecord | undefined,
): Promise<LogRecord[]> {
  const { partition, room } = place;
  if (records.length === 0) return [];
  const start = event ? 0 : await rowErasedBefore(place, records[0]!);
  return partition.ask((store) => {
    const presentAt = event
      ? store.events.valueAt(room, event.offset)
      : store.rows.get(room, records[0]!.key!)?.record.offset;
    if (event && presentAt === undefined) return [];
    const isErased = ({ offset, author }: LogRecord): boolean =>
      offset < start ||
      offset <= store.rooms.get(room).deletedAt ||
      (author !== null && offset < store.events.erasedAt(room, author)) ||
      purgedAt(store, room, offset) !== undefined;
    return records.filter((it) => it.offset === presentAt || !isErased(it));
  });
}

/**
 * The erasure of an author can also take the versions that others have written, because these repeat the author's text.
 * Only the erasure's record in the log lists those rows. An erasure that is not read counts as if it listed this row.
 */
async function rowErasedBefore({ partition, room }: RoomTable, oldest: LogRecord): Promise<number> {
  const range = { after: oldest.offset, before: Infinity };
  const offsets = await partition.ask(({ events }) =>
    events.changes(room, range, ERASURES_MAX + 1),
  );
  if (offsets.length > ERASURES_MAX) return partition.ask(({ rooms }) => rooms.get(room).erasedAt);
  const marks = (await partition.readAll(offsets)).filter(({ mark }) => mark === 'erased');
  const unread = offsets.filter((offset) => !marks.some((it) => it.offset === offset));
  const listed = marks.flatMap(erasedRows).filter(([key]) => key === oldest.key);
  return Math.max(0, ...unread, ...listed.map(([, before]) => before));
}
