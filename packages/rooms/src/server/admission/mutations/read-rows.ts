/** The rows of a room, as one run of a mutation reads them on the server. It remembers which, and in which ranges. */
import { describeExcess } from '@odradek/ports/errors';
import type { AnyTopic, App } from '../../../app/rules.ts';
import { tableOf } from '../../../app/tables.ts';
import { RoomError } from '../../../client/errors.ts';
import type { StoredRows } from '../../../mutations/draft.ts';
import { ABOVE } from '../../../queries/index-key.ts';
import type { LinkChecks } from '../../../queries/relations/steps.ts';
import { QUERY_ROWS_MAX, type Selection } from '../../../queries/selection.ts';
import { joinName, tableOfKey } from '../../../queries/tables.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { IndexCursor, KEYS_PER_ROW, type CursorStep } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { countRows, mapRows } from '../../log/room-rows.ts';
import { ROWS_PER_STEP, isIndexed, isUpTo, placeIn } from '../../log/select-rows.ts';
import { ServerOutdated } from '../../log/writes/write.ts';
import { checkVersion, isNewer } from '../gate.ts';

const READ_BYTES_MAX = 16 * 1024 * 1024;
const KEYS_MAX = 1_000_000;
/** More would bring a mutation near its time limit, after which it is repeated and not refused. */
const FILTERED_MAX = 2 * QUERY_ROWS_MAX;
/** Each write of another server is compared with each range. With more, any write voids the run. */
const RANGES_COMPARED_MAX = 32;

interface ReadRange {
  readonly selection: Selection;
  /** Set if the limit has ended it at this index key. */
  last?: string | undefined;
}

export class ReadRows implements StoredRows {
  bytes = 0;
  /** The work so far, in rows. */
  reads = 0;
  readonly links: LinkChecks | undefined;
  readonly #app: App;
  readonly #partition: FollowedPartition;
  readonly #topic: string;
  readonly #room: string;
  /** A key or a range is here from the moment at which the store is asked. */
  readonly #rows = new Map<string, LogRecord | undefined>();
  readonly #ranges: ReadRange[] = [];
  #rowCount = 0;
  #keyCount = 0;
  #filteredCount = 0;

  constructor(app: App, partition: FollowedPartition, room: string, links?: LinkChecks) {
    this.links = links;
    this.#app = app;
    this.#partition = partition;
    this.#topic = partition.client.topic;
    this.#room = room;
  }

  /** Whether the run might have seen something else after this change of a row, or without `change` after any. */
  includes(key: string, change?: LogRecord): boolean {
    if (this.#rows.has(key) || this.#ranges.length > RANGES_COMPARED_MAX) return true;
    return this.#ranges.some(({ selection, last }) => {
      if (selection.table !== tableOfKey(key)) return false;
      const table = this.#tableOf(selection.table);
      // A count does not know its rows, so it cannot tell whether this one has left.
      const isUnknown = !change || selection.limit === 0 || isNewer(table, change);
      if ((selection.fields.length > 0 || selection.filter) && isUnknown) return true;
      const place = placeIn(table, selection, key, change);
      return place !== undefined && (last === undefined || isUpTo(selection, place, last));
    });
  }

  /** Those that were read so far. */
  rows(): LogRecord[] {
    return [...this.#rows.values()].filter((row) => row !== undefined);
  }

  async get(key: string): Promise<LogRecord | undefined> {
    if (this.#rows.has(key)) return this.#rows.get(key);
    const table = this.#tableOf(tableOfKey(key));
    this.#rows.set(key, undefined);
    const row = await this.#partition.row(this.#room, key);
    this.reads++;
    this.#take(table, key, row);
    return row;
  }

  /** If the index lacks rows of a later version, it fails unless `mayBeAmongNewer` rules out that any of them is selected. */
  async select(
    selection: Selection,
    skipped: { has(key: string): boolean },
    mayBeAmongNewer?: () => Promise<boolean>,
  ): Promise<Map<string, LogRecord>> {
    const [room, table] = [this.#room, this.#tableOf(selection.table)];
    const range = await this.#open(selection, mayBeAmongNewer);
    const found = new Map<string, LogRecord>();
    const add = (row: LogRecord): void => {
      this.#take(table, row.key!, row);
      if (!skipped.has(row.key!)) found.set(row.key!, row);
      checkLimit(found.size, QUERY_ROWS_MAX, 'rows in one list');
    };
    if (await this.#isWholeRoom(selection)) {
      checkLimit(await countRows(this.#partition, room), QUERY_ROWS_MAX, 'rows in one list');
      await mapRows(this.#partition, room, (rows) => {
        this.reads += rows.length;
        rows.forEach(add);
        return [];
      });
      return found;
    }
    const cursor = this.#cursorOf(selection);
    // The steps grow while a filter refuses what they find.
    for (let spent = 0; !cursor.isAll && found.size < selection.limit;) {
      const count = Math.min(ROWS_PER_STEP, selection.limit - found.size + spent);
      const { cost } = await this.#step(selection, (store) => {
        const step = cursor.read(store, count);
        for (const { indexKey, row } of step.rows) {
          add(row);
          if (found.size < selection.limit) continue;
          cursor.moveTo(indexKey);
          break;
        }
        return step;
      });
      spent += cost;
    }
    range.last = cursor.edge;
    return found;
  }

  async count(selection: Selection): Promise<number> {
    await this.#open({ ...selection, limit: 0 });
    const cursor = this.#cursorOf(selection);
    let sum = 0;
    while (!cursor.isAll)
      sum += (await this.#step(selection, (store) => cursor.count(store, ROWS_PER_STEP))).count;
    return sum;
  }

  #cursorOf(selection: Selection): IndexCursor {
    const table = this.#tableOf(selection.table);
    const cursor = new IndexCursor(this.#room, selection, table);
    // A filter refuses a row of a later version because it cannot read it.
    cursor.onRefused = (row) => checkVersion(table, row);
    return cursor;
  }

  async #open(selection: Selection, mayBeAmongNewer?: () => Promise<boolean>): Promise<ReadRange> {
    const [room, table] = [this.#room, this.#tableOf(selection.table)];
    const range = { selection };
    this.#ranges.push(range);
    // To find the start of a range costs about as much as to read a row.
    const starts = Math.max(1, selection.ranges.length);
    this.reads += starts;
    this.#keyCount += starts * KEYS_PER_ROW;
    const reason = this.#partition.whyUnstable(selection);
    if (reason !== undefined) throw new RoomError({ errorName: 'MutationFailed', reason });
    // The call is tried again. If it waited here, it would hold up all writes of the room.
    if (!(await isIndexed(this.#partition, room, selection)))
      throw new Error(`an index of ${table.name} is being built`);
    const hasGaps = await this.#partition.ask(({ indexes }) =>
      indexes.lacksNewerRows(room, selection),
    );
    if (hasGaps && (await mayBeAmongNewer?.()) !== false)
      throw new ServerOutdated(`${table.name} has version ${table.version ?? 1} on this server`);
    return range;
  }

  /** Then the rows are read as they lie, which is faster. */
  async #isWholeRoom({ table, fields, ranges, limit, filter }: Selection): Promise<boolean> {
    const isAll = limit === Infinity && ranges[0]?.[0] === '' && ranges[0][1] === ABOVE;
    if (!isAll || table !== '' || fields.length > 0 || filter) return false;
    return this.#partition.ask(({ rows }) => !rows.hasTableRows(this.#room));
  }

  async #step<Step extends CursorStep>(
    { filter }: Selection,
    read: (store: RoomStore) => Step,
  ): Promise<Step> {
    const step = await this.#partition.ask((store) => store.step(() => read(store)));
    this.reads += step.cost;
    this.#keyCount += step.keys;
    if (filter) this.#filteredCount += step.cost;
    checkLimit(Math.floor(this.#filteredCount), FILTERED_MAX, 'rows for filters');
    checkLimit(this.#keyCount, KEYS_MAX, 'keys');
    return step;
  }

  #tableOf(name: string): AnyTopic {
    const table = tableOf(this.#app, this.#topic, name);
    if (table !== undefined) return table;
    throw new ServerOutdated(`this server has no table ${joinName(this.#topic, name)}`);
  }

  #take(table: AnyTopic, key: string, row: LogRecord | undefined): void {
    this.#rows.set(key, row);
    this.#rowCount++;
    this.bytes += row?.sizeBytes ?? 0;
    checkVersion(table, row);
    checkLimit(this.bytes, READ_BYTES_MAX, 'bytes');
    checkLimit(this.#rowCount, 2 * QUERY_ROWS_MAX, 'rows');
  }
}

/** A read ends as soon as it passes a limit, so the whole amount may be larger than `reached`. */
function checkLimit(reached: number, limit: number, unit: string): void {
  if (reached <= limit) return;
  const subject = 'what the mutation has read so far';
  const reason = describeExcess(subject, reached, 'the fixed limit', limit, unit);
  throw new RoomError({ errorName: 'RecordTooLarge', reason });
}
