/** The rows of a room, as one run of a mutation reads them on the server. It remembers which, and in which ranges. */
import { describeExcess } from '@odradek/ports/errors';
import type { AnyTopic, App } from '../../../app/rules.ts';
import { tableOf } from '../../../app/tables.ts';
import { RoomError } from '../../../client/errors.ts';
import type { StoredRows } from '../../../mutations/draft.ts';
import { ABOVE } from '../../../queries/index-key.ts';
import { QUERY_ROWS_MAX, type Selection } from '../../../queries/selection.ts';
import { joinName, tableOfKey } from '../../../queries/tables.ts';
import type { Indexes, ScanStep } from '../../../store/state/indexes.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord } from '../../log/log-record.ts';
import { countRows, mapRows } from '../../log/room-rows.ts';
import {
  KEYS_PER_READ,
  KEYS_PER_STEP,
  ROWS_PER_STEP,
  isIndexed,
  isUpTo,
  placeIn,
} from '../../log/select-rows.ts';
import { ServerOutdated } from '../../log/writes/write.ts';
import { checkVersion, isNewer } from '../gate.ts';

const READ_BYTES_MAX = 16 * 1024 * 1024;
const KEYS_MAX = 1_000_000;
/** Each write of another server is compared with each range. With more, any write voids the run. */
const RANGES_COMPARED_MAX = 32;

interface ReadRange {
  readonly selection: Selection;
  /** Set if the limit has ended it at this index key. */
  last?: string | undefined;
}

export class ReadRows implements StoredRows {
  bytes = 0;
  readonly #app: App;
  readonly #partition: FollowedPartition;
  readonly #topic: string;
  readonly #room: string;
  /** A key or a range is here from the moment at which the store is asked. */
  readonly #rows = new Map<string, LogRecord | undefined>();
  readonly #ranges: ReadRange[] = [];
  #rowCount = 0;
  #keyCount = 0;

  constructor(app: App, partition: FollowedPartition, room: string) {
    this.#app = app;
    this.#partition = partition;
    this.#topic = partition.client.topic;
    this.#room = room;
  }

  /** The work so far, in rows. */
  get reads(): number {
    return this.#rowCount + this.#keyCount / KEYS_PER_READ;
  }

  /** Whether the run might have seen something else after this change of a row, or without `change` after any. */
  includes(key: string, change?: LogRecord): boolean {
    if (this.#rows.has(key) || this.#ranges.length > RANGES_COMPARED_MAX) return true;
    return this.#ranges.some(({ selection, last }) => {
      if (selection.table !== tableOfKey(key)) return false;
      const table = this.#tableOf(selection.table);
      // A count does not know its rows, so it cannot tell whether this one has left.
      const isUnknown = !change || selection.limit === 0 || isNewer(table, change);
      if (selection.fields.length > 0 && isUnknown) return true;
      const place = placeIn(table, selection, key, change);
      return place !== undefined && (last === undefined || isUpTo(selection, place, last));
    });
  }

  async get(key: string): Promise<LogRecord | undefined> {
    if (this.#rows.has(key)) return this.#rows.get(key);
    const table = this.#tableOf(tableOfKey(key));
    this.#rows.set(key, undefined);
    const row = await this.#partition.row(this.#room, key);
    this.#take(table, key, row);
    return row;
  }

  async select(
    selection: Selection,
    skipped: { has(key: string): boolean },
  ): Promise<Map<string, LogRecord>> {
    const [room, table] = [this.#room, this.#tableOf(selection.table)];
    const range = await this.#open(selection);
    const found = new Map<string, LogRecord>();
    const add = (row: LogRecord): void => {
      this.#take(table, row.key!, row);
      if (!skipped.has(row.key!)) found.set(row.key!, row);
      checkLimit(found.size, QUERY_ROWS_MAX, 'rows in one list');
    };
    if (await this.#isWholeRoom(selection)) {
      checkLimit(await countRows(this.#partition, room), QUERY_ROWS_MAX, 'rows in one list');
      await mapRows(this.#partition, room, (rows) => (rows.forEach(add), []));
      return found;
    }
    let step: ScanStep | undefined;
    while (!step?.isAll && found.size < selection.limit) {
      const count = Math.min(ROWS_PER_STEP, selection.limit - found.size);
      const options = { after: step?.reached, count };
      step = await this.#step((indexes) => {
        const some = indexes.scan(room, selection, options);
        for (const { row } of some.rows) add(new LogRecord({ room, row }));
        return some;
      });
    }
    if (!step?.isAll) range.last = step?.reached;
    return found;
  }

  async count(selection: Selection): Promise<number> {
    await this.#open({ ...selection, limit: 0 });
    for (let sum = 0, after: string | undefined; ;) {
      const options = { after, count: KEYS_PER_STEP };
      const step = await this.#step((indexes) => indexes.count(this.#room, selection, options));
      [sum, after] = [sum + step.count, step.reached];
      if (step.isAll) return sum;
    }
  }

  async #open(selection: Selection): Promise<ReadRange> {
    const [room, table] = [this.#room, this.#tableOf(selection.table)];
    const range = { selection };
    this.#ranges.push(range);
    this.#keyCount += KEYS_PER_READ * Math.max(1, selection.ranges.length);
    // The call is tried again. If it waited here, it would hold up all writes of the room.
    if (!(await isIndexed(this.#partition, room, selection)))
      throw new Error(`an index of ${table.name} is being built`);
    if (await this.#partition.ask(({ indexes }) => indexes.lacksNewerRows(room, selection)))
      throw new ServerOutdated(`${table.name} has version ${table.version ?? 1} on this server`);
    return range;
  }

  /** Then the rows are read as they lie, which is faster. */
  async #isWholeRoom({ table, fields, ranges, limit }: Selection): Promise<boolean> {
    const isAll = limit === Infinity && ranges[0]?.[0] === '' && ranges[0][1] === ABOVE;
    if (!isAll || table !== '' || fields.length > 0) return false;
    return this.#partition.ask(({ rows }) => !rows.hasTableRows(this.#room));
  }

  async #step<Step extends ScanStep>(read: (indexes: Indexes) => Step): Promise<Step> {
    const step = await this.#partition.ask((store) => store.step(() => read(store.indexes)));
    this.#keyCount += step.scanned;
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
