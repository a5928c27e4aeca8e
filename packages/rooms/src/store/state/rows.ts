/**
 * The rows of each room with their values. They lie in the order of their positions, in which pages get them. Tombstones
 * lie apart, so that a first join does not pass over them.
 */
import { TABLE_MARK, tableOfKey } from '../../queries/tables.ts';
import { toggleRow } from '../../records/digest.ts';
import { DamagedStore, SCAN_BYTES } from '../engine/port.ts';
import { BYTES, integersCodec } from '../table/codecs.ts';
import {
  endOfNumber,
  keyAfter,
  keysBetween,
  keysUnder,
  numberKey,
  textIn,
  textKey,
  type Between,
} from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import type { History } from './history.ts';
import type { IndexEntries } from './index-entries.ts';
import { NO_AUTHOR } from './keyed-hash.ts';
import { OF_ROOM, SPACES, stampOf, type Shared } from './layout.ts';
import type { Room, Rooms } from './rooms.ts';
import { decodeRow, encodeNotes, type StoredRow } from './row-format.ts';

const ROWS_PER_STEP = 128;

/**
 * `bytes` is what the row counts for in a quota. `earlier` has the offsets of its last versions. A tombstone has 0 bytes, and
 * its `stamp`, which no digest needs, is the time at which the store has got it.
 */
type Place = readonly [
  offset: number,
  stamp: number,
  author: number,
  bytes: number,
  ...earlier: number[],
];
const PLACE = integersCodec<Place>(Infinity);
/** With more they move to the history, which changes another page of the engine. */
const EARLIER_MAX = 16;
const versionsIn = (place: Place): number[] => [...place.slice(4), place[0]];
const SUM = integersCodec<[number]>(1);

export interface RowsOptions {
  readonly count: number;
  readonly isBackward?: boolean;
  /** In place of the rows. */
  readonly ofTombstones?: boolean;
}

export interface SomeRows {
  readonly rows: StoredRow[];
  /** False if the count or the size has ended the list. Then it has at least one. */
  readonly isAll: boolean;
}

export interface Replaced {
  readonly offset: number;
  readonly isTombstone: boolean;
}

/** Without `to` it has no end. */
interface RangeOfKeys {
  readonly from: string;
  readonly to: string | undefined;
  readonly isBackward?: boolean;
}

/** `before` is never a tombstone. `after` can be one, and is undefined if retention has taken the row. */
export type ChangeWatcher = (before: StoredRow | undefined, after: StoredRow | undefined) => void;

function addWatcher<W>(all: Map<string, Set<W>>, name: string, watcher: W): () => void {
  const watchers = all.get(name) ?? new Set();
  all.set(name, watchers.add(watcher));
  return () => {
    if (watchers.delete(watcher) && watchers.size === 0) all.delete(name);
  };
}

const placeKeyOf = (roomKey: string, key: string): string => OF_ROOM.keys + roomKey + textKey(key);

const recordKeyOf = (roomKey: string, place: Place): string =>
  (place[3] > 0 ? OF_ROOM.rows : OF_ROOM.tombstones) + roomKey + numberKey(place[0]);

export class Rows {
  readonly #shared: Shared;
  readonly #rooms: Rooms;
  readonly #history: History;
  readonly #watchers = new Map<string, Set<(offset: number, isTombstone: boolean) => void>>();
  readonly #changeWatchers = new Map<string, Set<ChangeWatcher>>();
  /** Each `follow` asks. A new row makes a new `Room`, which is not in here. */
  readonly #withoutTables = new WeakSet<Room>();
  readonly #indexes: IndexEntries;

  constructor(shared: Shared, rooms: Rooms, history: History, indexes: IndexEntries) {
    this.#indexes = indexes;
    this.#shared = shared;
    this.#rooms = rooms;
    this.#history = history;
  }

  put(name: string, row: StoredRow, bytes: number): Replaced | undefined {
    const { table, hashes, clock } = this.#shared;
    const { key, offset, timestampMs, author, value } = row.record;
    let room = this.#rooms.getOrCreate(name, offset);
    const placeKey = placeKeyOf(room.key, key!);
    const earlier = table.get(placeKey, PLACE);
    const isFollowed = this.#indexes.covers(key!) || this.#changeWatchers.has(name);
    const before = isFollowed && earlier?.[3] ? this.#at(room.key, earlier) : undefined;
    if (earlier !== undefined) room = this.#without(name, room, earlier);
    const versions = earlier ? versionsIn(earlier) : [];
    if (versions.length > EARLIER_MAX)
      this.#history.addVersions(room.key, key!, versions.splice(0));
    const place: Place = [
      offset,
      stampOf(value ? timestampMs : clock.wallTimeMs()),
      hashes.author(author),
      value ? bytes : 0,
      ...versions,
    ];
    table.put(placeKey, place, PLACE);
    table.insert(recordKeyOf(room.key, place), row.encoded, encodeNotes(row));
    this.#rooms.put(name, this.#counted(room, place, 1, offset));
    if (isFollowed) this.#changed(name, room.key, before, row);
    return earlier && { offset: earlier[0], isTombstone: earlier[3] === 0 };
  }

  /** Undefined unless a present row of the room has this offset. */
  at(name: string, offset: number): StoredRow | undefined {
    const key = OF_ROOM.rows + this.#rooms.get(name).key + numberKey(offset);
    const bytes = this.#shared.table.get(key, BYTES);
    return bytes && decodeRow(bytes);
  }

  /** Undefined if it is missing, or deleted unless `orTombstone` is set. */
  get(name: string, key: string, orTombstone = false): StoredRow | undefined {
    const { table } = this.#shared;
    const room = this.#rooms.get(name);
    const place = room.id === 0 ? undefined : table.get(placeKeyOf(room.key, key), PLACE);
    if (place === undefined || (place[3] === 0 && !orTombstone)) return undefined;
    return this.#at(room.key, place);
  }

  /** Undefined if the row is missing or deleted. It does not read the row's value. */
  offsetOf(name: string, key: string): number | undefined {
    const room = this.#rooms.get(name);
    const place =
      room.id === 0 ? undefined : this.#shared.table.get(placeKeyOf(room.key, key), PLACE);
    return place === undefined || place[3] === 0 ? undefined : place[0];
  }

  /** The keys of rows and tombstones in their order. The caller does not wait between two, and expects to take `count`. */
  *keys(
    name: string,
    { from, to, isBackward }: RangeOfKeys,
    count: number,
  ): Generator<readonly [key: string, exists: boolean, offset: number], undefined> {
    const prefix = placeKeyOf(this.#rooms.get(name).key, '');
    const end = to === undefined ? keysUnder(prefix).to : prefix + textKey(to);
    const range = { from: prefix + textKey(from), to: end, isBackward };
    for (const [key, place] of this.#shared.table.entries(range, PLACE, count))
      yield [textIn(key.slice(prefix.length)), place[3] > 0, place[0]];
  }

  /** Whether the room has a row or a tombstone of any table. True if in doubt. */
  hasTableRows(name: string): boolean {
    const room = this.#rooms.get(name);
    if (room.id === 0 || this.#withoutTables.has(room)) return false;
    let others = 0;
    for (const [key] of this.keys(name, { from: TABLE_MARK, to: ' ' }, 1))
      if (tableOfKey(key) !== '' || ++others === ROWS_PER_STEP) return true;
    this.#withoutTables.add(room);
    return false;
  }

  /** The first rows in a range of offsets, of about `SCAN_BYTES` at most. */
  between(name: string, range: Between, options: RowsOptions): SomeRows {
    const { count, isBackward, ofTombstones } = options;
    const prefix = (ofTombstones ? OF_ROOM.tombstones : OF_ROOM.rows) + this.#rooms.get(name).key;
    const keys = { ...keysBetween(prefix, range), isBackward };
    const rows: StoredRow[] = [];
    let size = 0;
    for (const [, bytes] of this.#shared.table.entries(keys, BYTES, count)) {
      size += bytes.length;
      if (rows.push(decodeRow(bytes)) >= count || size >= SCAN_BYTES) return { rows, isAll: false };
    }
    return { rows, isAll: true };
  }

  /** `watcher` hears of each record that leaves the room, unless the whole room is deleted. The result ends that. */
  watch(name: string, watcher: (offset: number, isTombstone: boolean) => void): () => void {
    return addWatcher(this.#watchers, name, watcher);
  }

  /** As `watch`, for each change of a row, when the store and its indexes have it. If `watcher` throws, the store fails. */
  watchChanges(name: string, watcher: ChangeWatcher): () => void {
    return addWatcher(this.#changeWatchers, name, watcher);
  }

  /** The last versions of a row, or without a key of all rows. The history has the others. */
  *lastVersions(roomKey: string, key: string | undefined, visit: (offset: number) => void): Steps {
    const from = placeKeyOf(roomKey, key ?? '');
    const range = key === undefined ? keysUnder(from) : { from, to: keyAfter(from) };
    for (const entries of this.#shared.table.pages(range, PLACE, ROWS_PER_STEP)) {
      for (const [, place] of entries) for (const offset of versionsIn(place)) visit(offset);
      yield;
    }
  }

  /** Makes `bytesOf` true. No record is applied meanwhile. */
  *sumUp(): Steps {
    const { table, header } = this.#shared;
    yield* table.deleteUnder(SPACES.rowBytes);
    for (const entries of table.pages(keysUnder(OF_ROOM.keys), PLACE, ROWS_PER_STEP)) {
      for (const [, place] of entries) this.#addToSum(place, 1);
      yield;
    }
    header.hasRowBytes = true;
  }

  /** What the rows that the author has written last count for. */
  bytesOf(author: number): number {
    return this.#shared.table.get(SPACES.rowBytes + numberKey(author), SUM)?.[0] ?? 0;
  }

  /** Takes the rows of a deleted room from their authors' sums. */
  *release(roomKey: string): Steps {
    const { table } = this.#shared;
    for (const entries of table.pages(keysUnder(OF_ROOM.keys + roomKey), PLACE, ROWS_PER_STEP)) {
      for (const [key, place] of entries) {
        table.delete(key);
        this.#charge(place, -1);
      }
      yield;
    }
  }

  /** Removes the rows that retention has taken from the log. */
  *followLogStart(): Steps {
    const { table, header } = this.#shared;
    const before = header.logStart;
    for (const name of this.#rooms.names())
      for (let after = -1, isDone = false; !isDone; yield) {
        const { rows, isAll } = this.between(name, { after, before }, { count: ROWS_PER_STEP });
        for (const row of rows) {
          const { record } = row;
          const room = this.#rooms.get(name);
          const placeKey = placeKeyOf(room.key, record.key!);
          this.#rooms.put(name, this.#without(name, room, table.get(placeKey, PLACE)!));
          table.delete(placeKey);
          this.#changed(name, room.key, row, undefined);
          after = record.offset;
        }
        isDone = isAll;
      }
    header.rowsStart = before;
  }

  /**
   * Removes the tombstones that have arrived before `sinceMs`. Their timestamps do not tell, because a Kafka program can write
   * any. A page that was away for longer learns of them through the digest.
   */
  *expire(sinceMs: number): Steps {
    const { table, header } = this.#shared;
    for (const entries of table.pages(keysUnder(OF_ROOM.tombstones), BYTES, ROWS_PER_STEP)) {
      for (const [key, bytes] of entries) {
        const { record } = decodeRow(bytes);
        const isInLog = record.offset >= header.logStart;
        if (isInLog && record.timestampMs >= sinceMs) continue;
        const roomKey = key.slice(1, endOfNumber(key, 1));
        const placeKey = placeKeyOf(roomKey, record.key!);
        const place = table.get(placeKey, PLACE);
        if (isInLog && place !== undefined && place[1] >= sinceMs) continue;
        table.delete(key);
        header.reusesFrom = Math.max(header.reusesFrom ?? 0, record.offset + 1);
        if (place !== undefined) this.#history.addVersions(roomKey, record.key!, versionsIn(place));
        table.delete(placeKey);
      }
      yield;
    }
  }

  #at(roomKey: string, place: Place): StoredRow {
    const bytes = this.#shared.table.get(recordKeyOf(roomKey, place), BYTES);
    if (bytes === undefined) throw new DamagedStore('a row is missing');
    return decodeRow(bytes);
  }

  #changed(name: string, roomKey: string, before?: StoredRow, after?: StoredRow): void {
    if (this.#indexes.covers((after ?? before)!.record.key!))
      this.#indexes.change(roomKey, before?.record, after?.record.value ? after.record : undefined);
    for (const watcher of this.#changeWatchers.get(name) ?? []) watcher(before, after);
  }

  #without(name: string, room: Room, place: Place): Room {
    this.#shared.table.delete(recordKeyOf(room.key, place));
    for (const watcher of this.#watchers.get(name) ?? []) watcher(place[0], place[3] === 0);
    return this.#counted(room, place, -1);
  }

  #counted(room: Room, place: Place, sign: 1 | -1, lastRowAt: number = room.lastRowAt): Room {
    if (place[3] === 0) return { ...room, lastRowAt };
    this.#charge(place, sign);
    // A spread would take several times as long.
    return {
      id: room.id,
      key: room.key,
      deletedAt: room.deletedAt,
      changedAt: room.changedAt,
      erasedAt: room.erasedAt,
      rows: room.rows + sign,
      digest: toggleRow(room.digest, place[0], place[1]),
      rowBytes: room.rowBytes + sign * place[3],
      lastRowAt,
    };
  }

  #charge(place: Place, sign: 1 | -1): void {
    if (this.#shared.header.hasRowBytes) this.#addToSum(place, sign);
  }

  #addToSum([, , author, bytes]: Place, sign: 1 | -1): void {
    if (author === NO_AUTHOR || bytes === 0) return;
    const [key, sum] = [SPACES.rowBytes + numberKey(author), this.bytesOf(author) + sign * bytes];
    if (sum === 0) this.#shared.table.delete(key);
    else this.#shared.table.put(key, [sum], SUM);
  }
}
