/** The present state of all rooms in one partition, which has either events or rows. */
import { EVERYTHING } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { EventQueue } from './event-queue.ts';
import { Events } from './events.ts';
import { FileIndex } from './files.ts';
import { History } from './history.ts';
import { IndexEntries } from './index-entries.ts';
import { Indexes } from './indexes.ts';
import { SPACES, type Shared } from './layout.ts';
import { Rooms } from './rooms.ts';
import { Rows } from './rows.ts';
import { Usage } from './usage.ts';
import { Writes } from './writes.ts';

/** Writes and tombstones are kept for at least so long. */
export const REMEMBERED_MS: number = 30 * 86_400_000;

export interface Summary {
  /** Of its events, or its existing rows. */
  readonly count: number;
  /** Of the latest of these. */
  readonly lastTimestampMs: number;
}

/** A query that returns a promise leaves out what is applied after the call, but may see its removals. */
export class RoomStore {
  readonly rooms: Rooms;
  readonly rows: Rows;
  readonly indexes: Indexes;
  readonly indexEntries: IndexEntries;
  readonly events: Events;
  readonly writes: Writes;
  readonly history: History;
  readonly usage: Usage;
  readonly eventQueue: EventQueue;
  /** Undefined in an app without files. */
  readonly files: FileIndex | undefined;
  readonly #shared: Shared;
  /** Counts the calls of `requestErasure` that have left work for `collectGarbage`. */
  #erasureCount = 0;

  constructor(shared: Shared) {
    this.#shared = shared;
    this.rooms = new Rooms(shared);
    this.history = new History(shared, this.rooms);
    this.indexEntries = new IndexEntries(shared);
    this.rows = new Rows(shared, this.rooms, this.history, this.indexEntries);
    this.indexes = new Indexes(shared, this.rooms, this.rows, this.indexEntries);
    this.events = new Events(shared, this.rooms);
    this.writes = new Writes(shared);
    this.eventQueue = new EventQueue(shared, this);
    this.usage = new Usage(shared, this);
    this.files = shared.unusedFileMs === undefined ? undefined : new FileIndex(shared, this);
  }

  /** As in `Header`. */
  get reusesFrom(): number {
    return this.#shared.header.reusesFrom ?? 0;
  }

  /** Runs one step of a long read when it is its turn. */
  step<Result>(work: () => Result): Promise<Result> {
    return this.#shared.slices.step(work);
  }

  async summary(room: string): Promise<Summary> {
    return this.step<Summary | Promise<Summary>>(() => {
      if (!this.#shared.hasRows) return this.events.summary(room);
      const [last] = this.rows.between(room, EVERYTHING, { count: 1, isBackward: true }).rows;
      return { count: this.rooms.get(room).rows, lastTimestampMs: last?.record.timestampMs ?? -1 };
    });
  }

  /**
   * Visits the offsets of the versions and tombstones of rows, or of the edits of events, since the room's last deletion.
   * They come in no order, and some twice.
   */
  async versions(
    room: string,
    keys: Iterable<string> | 'all',
    visit: (offset: number) => void,
  ): Promise<void> {
    const { header, run } = this.#shared;
    const roomKey = this.rooms.get(room).key;
    const ifInLog = (offset: number): void => void (offset >= header.logStart && visit(offset));
    for (const key of keys === 'all' ? [undefined] : keys) {
      // In this order, because versions can move to the history meanwhile.
      await this.step(() => run(this.rows.lastVersions(roomKey, key, ifInLog)));
      await run(this.history.versions(roomKey, key, ifInLog));
    }
  }

  /** Makes garbage of what indexes still have of deleted and replaced rows. */
  requestErasure(): void {
    if (!this.indexEntries.leavesRemains) return;
    this.#shared.header.hasGarbage = true;
    this.#erasureCount++;
  }

  /** Removes the entries of dropped indexes and of deleted rooms, and the remains of rows in indexes. */
  *collectGarbage(): Steps {
    const { table, header } = this.#shared;
    yield* this.indexEntries.removeDropped();
    for (let served = -1; served < this.#erasureCount || table.hasKeysUnder(SPACES.garbage);) {
      yield* this.rooms.collectGarbage(
        (roomKey) => this.#release(roomKey),
        (roomKey) => this.indexEntries.removeRoom(roomKey),
      );
      served = this.#erasureCount;
      yield* this.indexEntries.removeRemains();
    }
    header.hasGarbage = false;
  }

  *#release(roomKey: string): Steps {
    yield* this.rows.release(roomKey);
    if (this.files) yield* this.files.releaseRoom(roomKey);
  }

  /** Drops what is too old, or points to records that the log does not have any more. */
  *expire(isCompacted: (offset: number) => boolean): Steps {
    const sinceMs = this.#shared.clock.wallTimeMs() - REMEMBERED_MS;
    yield* this.rows.expire(sinceMs);
    yield* this.events.expire();
    yield* this.history.expire(isCompacted);
    yield* this.writes.expire(sinceMs);
    yield* this.usage.expire();
    if (this.files) yield* this.files.expire(sinceMs - this.#shared.unusedFileMs!);
    yield* this.rooms.expire();
    if (this.indexEntries.leavesRemains) this.#shared.header.hasGarbage = true;
  }
}
