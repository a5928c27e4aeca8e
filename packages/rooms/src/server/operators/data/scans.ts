/** Goes through the rows or the events of a table in small steps. A later request can continue at any position. */
import { messageOf } from '@odradek/ports/errors';
import { BrowseError, type RowsRequest } from '../../../operator/data/api.ts';
import type { QueryOptions } from '../../../queries/api.ts';
import { IndexedField } from '../../../queries/indexed-field.ts';
import { selectionOf, type Selection } from '../../../queries/selection.ts';
import { EVERYTHING } from '../../../store/table/keys.ts';
import { eventsAt } from '../../log/current-events.ts';
import { IndexCursor } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { isIndexed } from '../../log/select-rows.ts';
import { invalid } from './requests.ts';
import type { RoomTable } from './room-table.ts';
import type { Seen, UserView } from './rule-trial.ts';

/** The log is read forwards, so a step has to hold all its events before it can return the newest. */
const EVENTS_PER_STEP = 32;

const LACKS_NEWER =
  'This index lacks the rows that a newer version of the app has written. Sort by key to see them.';

export interface Found {
  readonly record: LogRecord;
  readonly position: string;
  readonly seen: Seen | undefined;
}

export interface Step {
  readonly found: readonly Found[];
  readonly scanned: number;
  /** Undefined at the end. */
  readonly reached: string | undefined;
}

export interface Scan {
  readonly notice?: string | undefined;
  step(after: string | undefined, count: number): Promise<Step>;
}

function selectionIn(
  { table }: RoomTable,
  { index, where, key, filter, order }: RowsRequest,
): Selection {
  const given = Object.entries({ index, where, key, filter, order }).filter(
    ([, value]) => value !== undefined,
  );
  try {
    return selectionOf(table, Object.fromEntries(given) as QueryOptions, Infinity);
  } catch (error) {
    throw invalid(`The server cannot run ${messageOf(error)}.`);
  }
}

function noticeOfMissing(
  { table }: RoomTable,
  { where = {} }: RowsRequest,
  { fields: [first] }: Selection,
): string | undefined {
  if (
    first === undefined ||
    Object.keys(where).length > 0 ||
    IndexedField.of(table.value, first).isRequired
  )
    return undefined;
  return `This index leaves out any rows without ${first}. Sort by key to see them.`;
}

export async function scanOfRows(
  place: RoomTable,
  request: RowsRequest,
  userView: UserView | undefined,
): Promise<Scan> {
  const { partition, room, table } = place;
  const selection = selectionIn(place, request);
  if (!(await isIndexed(partition, room, selection)))
    throw new BrowseError(
      'Unavailable',
      'The server is still building this index. Try again soon, or sort by key.',
    );
  const cursor = new IndexCursor(room, selection, table);
  const viewed = new WeakMap<LogRecord, Omit<Found, 'position'>>();
  const view = (record: LogRecord): LogRecord | undefined => {
    const seen = userView!.see(record);
    if (seen.shown) viewed.set(seen.shown, { record, seen });
    return seen.shown;
  };
  // With a viewer, the cursor sorts and filters by what the user sees, as it does for a page.
  const viewer = userView && !request.withHidden ? { table, view } : undefined;
  const lacksRows = await partition.ask(({ indexes }) => indexes.lacksNewerRows(room, selection));
  return {
    notice: lacksRows ? LACKS_NEWER : noticeOfMissing(place, request, selection),
    step: (after, count) =>
      partition.ask((store) => {
        if (after !== undefined) cursor.moveTo(after);
        const { rows, cost } = cursor.read(store, count, viewer);
        const found = Array.from(rows, ({ row, indexKey }) => ({
          ...(viewed.get(row) ?? { record: row, seen: userView?.see(row) }),
          position: indexKey,
        }));
        return { found, scanned: Math.ceil(cost), reached: cursor.edge };
      }),
  };
}

export function scanOfEvents(
  { partition, room, table }: RoomTable,
  request: RowsRequest,
  userView: UserView | undefined,
): Scan {
  if (['index', 'where', 'key', 'filter'].some((name) => name in request))
    throw invalid(`${table.name} has events, which take only \`order\` and \`contains\`.`);
  const isBackward = request.order === 'desc';
  return {
    async step(after, count) {
      const range =
        after === undefined
          ? EVERYTHING
          : { ...EVERYTHING, [isBackward ? 'before' : 'after']: Number(after) };
      const { offsets, scanned, reached } = await partition.ask(({ events }) =>
        events.scan(room, range, Math.min(count, EVENTS_PER_STEP), isBackward),
      );
      const records: LogRecord[] = [];
      for await (const some of eventsAt(
        partition,
        room,
        isBackward ? offsets.toReversed() : offsets,
      ))
        records.push(...some);
      const found = (isBackward ? records.toReversed() : records).map((record) => ({
        record,
        position: String(record.offset),
        seen: userView?.see(record),
      }));
      return { found, scanned, reached: reached?.toString() };
    },
  };
}
