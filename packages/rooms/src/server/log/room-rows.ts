/** For the server's own work. Reads the rows of a room as they were at one moment, in steps, while writes go on. */
import { retired } from '../../store/table/buffered-table.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { hasNoRowBehind, type Room } from '../../store/state/rooms.ts';
import { readCurrent } from './current-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { LogRecord } from './log-record.ts';

const ROWS_PER_STEP = 500;

export interface SnapshotOptions {
  /** Only what has changed behind this offset, with the tombstones. */
  readonly after?: number;
  /** About the most rows of one step. */
  readonly count?: number;
}

export interface Step {
  /** In the order of their offsets. */
  readonly records: LogRecord[];
  readonly reached: number;
}

/** It holds only the offsets of rows that are replaced before their turn, and reads those from the log. Close it. */
class RowSnapshot {
  /** As it was at that moment. */
  readonly room: Room;
  /** Everything up to this offset was read. The reader sets it to the `reached` of each step that it has used. */
  after: number;
  readonly #partition: FollowedPartition;
  readonly #store: RoomStore;
  readonly #name: string;
  readonly #end: number;
  readonly #count: number;
  readonly #hasTombstones: boolean;
  #inLog: number[] = [];
  #steps = 0;
  #unwatch: (() => void) | undefined;

  constructor(
    partition: FollowedPartition,
    store: RoomStore,
    room: string,
    { after = -1, count = ROWS_PER_STEP }: SnapshotOptions,
  ) {
    this.room = store.rooms.get(room);
    this.after = after;
    this.#partition = partition;
    this.#store = store;
    this.#name = room;
    this.#end = partition.nextOffset;
    this.#hasTombstones = after >= 0;
    this.#count = count;
    this.#unwatch = store.rows.watch(room, (offset, isTombstone) => {
      if (offset <= this.after || offset >= this.#end || (isTombstone && after < 0)) return;
      this.#inLog.push(offset);
    });
    if (hasNoRowBehind(this.room, after)) this.after = this.#end - 1;
  }

  get isDone(): boolean {
    return this.after + 1 >= this.#end;
  }

  /** The records behind `after`. Undefined if the snapshot is lost: with its room or its store. */
  async read(): Promise<Step | undefined> {
    const partition = this.#partition;
    // What the reader does with the rows holds the thread, too.
    if (this.#steps++ > 0) await partition.changes.pause(0);
    const found = await partition.ask((store) =>
      store === this.#store ? store.step(() => this.#fromStore()) : undefined,
    );
    if (found === undefined || found.inLog.length === 0) return found;
    const { records, count } = await readCurrent(partition, this.#name, found.inLog);
    const reached = count < found.inLog.length ? found.inLog[count]! - 1 : found.reached;
    return { records: upTo(reached, [...found.records, ...records]), reached };
  }

  /** Ends early if the room is deleted meanwhile. */
  async *steps(): AsyncGenerator<LogRecord[], undefined> {
    while (!this.isDone) {
      const step = await this.read();
      if (await this.#partition.ask((store) => store !== this.#store)) throw retired();
      if (step === undefined) return;
      this.after = step.reached;
      yield step.records;
    }
  }

  close(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#inLog = [];
  }

  #fromStore(): (Step & { readonly inLog: number[] }) | undefined {
    const { rooms, rows } = this.#store;
    if (this.#unwatch === undefined || rooms.get(this.#name).id !== this.room.id) return undefined;
    const records: LogRecord[] = [];
    let reached = this.#end - 1;
    for (const ofTombstones of this.#hasTombstones ? [true, false] : [false]) {
      const range = { after: this.after, before: reached + 1 };
      const some = rows.between(this.#name, range, { count: this.#count, ofTombstones });
      for (const row of some.rows) records.push(new LogRecord({ room: this.#name, row }));
      if (!some.isAll) reached = records.at(-1)!.offset;
    }
    this.#inLog = this.#inLog.filter((offset) => offset > this.after);
    const inLog = this.#inLog.filter((offset) => offset <= reached).sort((a, b) => a - b);
    return { records: upTo(reached, records), reached, inLog };
  }
}

const upTo = (reached: number, records: readonly LogRecord[]): LogRecord[] =>
  records.filter(({ offset }) => offset <= reached).sort((a, b) => a.offset - b.offset);

/** Ends early if the room is deleted meanwhile. */
export async function* rowsIn(
  partition: FollowedPartition,
  room: string,
  options: Pick<SnapshotOptions, 'after' | 'count'> = {},
): AsyncGenerator<LogRecord[], undefined> {
  const snapshot = await partition.ask((it) => new RowSnapshot(partition, it, room, options));
  try {
    yield* snapshot.steps();
  } finally {
    snapshot.close();
  }
}

/** All rows, each as `convert` returns it. That is called for one step at a time, and can end the read with an error. */
export async function mapRows<Row>(
  partition: FollowedPartition,
  room: string,
  convert: (records: LogRecord[]) => readonly Row[] | Promise<readonly Row[]>,
): Promise<Row[]> {
  const end = partition.nextOffset;
  const rows: Row[] = [];
  for await (const records of rowsIn(partition, room)) rows.push(...(await convert(records)));
  // Otherwise the result could be a part of the rows that the room never had by itself.
  return (await partition.ask(({ rooms }) => rooms.get(room))).deletedAt < end ? rows : [];
}

export const readRows = (partition: FollowedPartition, room: string): Promise<LogRecord[]> =>
  mapRows(partition, room, (records) => records);

export const countRows = (partition: FollowedPartition, room: string): Promise<number> =>
  partition.ask(({ rooms }) => rooms.get(room).rows);
