/** The events of each room as they are now. They are pointers into the log, so no text of theirs is in the store. */
import type { Position } from '../../records/room-record.ts';
import { integersCodec } from '../table/codecs.ts';
import { EVERYTHING, numberKey, type Between } from '../table/keys.ts';
import { Lists, type Steps } from '../table/lists.ts';
import { OF_ROOM, inLog, stampOf, type Shared } from './layout.ts';
import { remembering } from './remembering.ts';
import type { Room, Rooms } from './rooms.ts';

/** What an edit, a removal or an erasure applies to. */
export type Change =
  | { readonly type: 'edited' | 'removed'; readonly offset: number; readonly timestampMs: number }
  | { readonly type: 'erased'; readonly author: string };

/** `editedAt` is the offset of the last edit, `UNCHANGED` or `REMOVED`. `bytes` is what it counts for in a quota. */
type Item = readonly [
  offset: number,
  stamp: number,
  author: number,
  bytes: number,
  editedAt: number,
];
const UNCHANGED = 0;
const REMOVED = -1;

const OFFSET = integersCodec<[number]>(1);

interface Written extends Position {
  readonly room: string;
}

export class Events {
  readonly #shared: Shared;
  readonly #rooms: Rooms;
  readonly #events: Lists<Item>;
  readonly #changes: Lists<Item>;

  constructor(shared: Shared, rooms: Rooms) {
    this.#shared = shared;
    this.#rooms = rooms;
    this.#events = new Lists<Item>(shared.table, OF_ROOM.events, 5);
    this.#changes = new Lists<Item>(shared.table, OF_ROOM.changes, 5);
  }

  /** New events come through `EventQueue`. `author` is a result of `Hashes.author`. */
  add(room: Room, offset: number, timestampMs: number, author: number, bytes: number): void {
    this.#events.append(room.key, [offset, stampOf(timestampMs), author, bytes, UNCHANGED]);
  }

  /** A partition of rows has erasures, too. `owner` is whose erasure takes the mark's value. */
  change(mark: Written, change: Change, owner: string | null, bytes: number): void {
    const { table, hashes } = this.#shared;
    const { offset } = mark;
    const room = this.#rooms.getOrCreate(mark.room, offset);
    const erasedAt = change.type === 'erased' ? offset : room.erasedAt;
    this.#rooms.put(mark.room, { ...room, changedAt: offset, erasedAt });
    this.#changes.append(room.key, this.#itemOf(mark, owner, bytes));
    if (change.type === 'erased')
      return table.put(erasureKeyOf(room.key, hashes.author(change.author)), [offset], OFFSET);
    if (change.offset >= offset || change.offset <= room.deletedAt) return;
    const isRemoval = change.type === 'removed';
    // The log may have lost a removed event, which is still the position of a page.
    const event =
      this.#events.get(room.key, change.offset) ??
      (isRemoval ? this.#itemOf(change, null, 0) : undefined);
    if (event !== undefined && event[4] !== REMOVED)
      this.#events.put(room.key, [
        event[0],
        event[1],
        event[2],
        event[3],
        isRemoval ? REMOVED : offset,
      ]);
  }

  /** It may still be the position of a page. */
  addErasedEdit(edit: Written): void {
    const { key, deletedAt, changedAt } = this.#rooms.get(edit.room);
    if (edit.offset > deletedAt && edit.offset < changedAt && !this.#changes.get(key, edit.offset))
      this.#changes.put(key, this.#itemOf(edit, null, 0));
  }

  /** The oldest or the newest `count` offsets, in ascending order, without removed and erased events. */
  async offsets(
    room: string,
    range: Between,
    count: number,
    end: 'oldest' | 'newest',
  ): Promise<number[]> {
    const offsets: number[] = [];
    const isBackward = end === 'newest';
    await this.#walk(room, range, count, isBackward, ([offset]) => offsets.push(offset) < count);
    return isBackward ? offsets.toReversed() : offsets;
  }

  /** Passes at most `count` entries, also if their events are gone. `reached` is the last one, unless the range has ended. */
  scan(
    name: string,
    range: Between,
    count: number,
    isBackward: boolean,
  ): {
    readonly offsets: number[];
    readonly scanned: number;
    readonly reached: number | undefined;
  } {
    const room = this.#rooms.get(name);
    const isErased = this.#erasedIn(room);
    const items = this.#events.read(room.key, inLog(this.#shared.header, range), count, isBackward);
    const offsets = items.filter((it) => it[4] !== REMOVED && !isErased(it)).map((it) => it[0]);
    return { offsets, scanned: items.length, reached: items[count - 1]?.[0] };
  }

  /** The number of events behind `after` that are not by `exceptAuthor`, but at most `countMax`. */
  async count(
    room: string,
    after: number,
    exceptAuthor: string,
    countMax: number,
  ): Promise<number> {
    const except = this.#shared.hashes.author(exceptAuthor);
    let count = 0;
    const range = { after, before: Infinity };
    await this.#walk(room, range, countMax, false, (it) => it[2] === except || ++count < countMax);
    return count;
  }

  async summary(room: string): Promise<{ count: number; lastTimestampMs: number }> {
    const summary = { count: 0, lastTimestampMs: -1 };
    await this.#walk(room, EVERYTHING, Infinity, false, ([, stamp]) => {
      summary.count++;
      summary.lastTimestampMs = stamp;
    });
    return summary;
  }

  /** For the offset of an event: that of the record with its present value. Undefined if the event is gone. */
  valueAt(name: string, offset: number): number | undefined {
    const room = this.#rooms.get(name);
    if (offset <= room.deletedAt || offset < this.#shared.header.logStart) return undefined;
    if (offset > room.changedAt) return offset;
    const event = this.#events.get(room.key, offset);
    if (event === undefined || event[4] === REMOVED || this.#erasedIn(room)(event))
      return undefined;
    return event[4] === UNCHANGED ? offset : event[4];
  }

  /** Also finds a removed event, and a change. Only 32 bits of the timestamp count. */
  has(room: string, offset: number, timestampMs: number): boolean {
    if (offset < this.#shared.header.logStart) return false;
    const { key } = this.#rooms.get(room);
    const item = this.#events.get(key, offset) ?? this.#changes.get(key, offset);
    return item !== undefined && item[1] >>> 0 === timestampMs >>> 0;
  }

  /** The offsets of the next `count` events. Undefined unless the room has the position, and only events behind it. */
  addedSince(room: string, { offset, timestampMs }: Position, count: number): number[] | undefined {
    const { key, deletedAt, changedAt } = this.#rooms.get(room);
    if (Math.max(deletedAt, changedAt) > offset || !this.has(room, offset, timestampMs))
      return undefined;
    return this.#events.read(key, { after: offset, before: Infinity }, count).map((it) => it[0]);
  }

  /** The oldest `count` offsets of edits, removals and erasures, in ascending order. */
  changes(room: string, range: Between, count: number): number[] {
    const { key, changedAt } = this.#rooms.get(room);
    if (changedAt <= range.after) return [];
    return this.#changes.read(key, inLog(this.#shared.header, range), count).map((it) => it[0]);
  }

  /** The offset of the author's last erasure since the room's deletion, or -1. */
  erasedAt(name: string, author: string): number {
    const { key, erasedAt } = this.#rooms.get(name);
    return erasedAt < 0 ? -1 : this.erasureOf(key, this.#shared.hashes.author(author));
  }

  erasureOf(roomKey: string, author: number): number {
    return this.#shared.table.get(erasureKeyOf(roomKey, author), OFFSET)?.[0] ?? -1;
  }

  /** Visits all events and then all changes, whatever has become of them. An erased one has no bytes. */
  *records(room: Room, range: Between, visit: (offset: number, bytes: number) => void): Steps {
    const isErased = this.#erasedIn(room);
    for (const lists of [this.#events, this.#changes])
      yield* lists.walk(room.key, range, (it) => void visit(it[0], isErased(it) ? 0 : it[3]));
  }

  *expire(): Steps {
    for (const lists of [this.#events, this.#changes])
      yield* lists.prune(([offset]) => offset >= this.#shared.header.logStart);
  }

  #walk(
    name: string,
    range: Between,
    count: number,
    isBackward: boolean,
    visit: (event: Item) => boolean | void,
  ): Promise<void> {
    const room = this.#rooms.get(name);
    const isErased = this.#erasedIn(room);
    const ifShown = (it: Item): boolean | void => it[4] === REMOVED || isErased(it) || visit(it);
    const present = inLog(this.#shared.header, range);
    return this.#shared.run(this.#events.walk(room.key, present, ifShown, { count, isBackward }));
  }

  #erasedIn({ key, erasedAt }: Room): (item: Item) => boolean {
    const erasureOf = remembering((author: number) => this.erasureOf(key, author));
    return (item) => item[0] < erasedAt && item[0] < erasureOf(item[2]);
  }

  #itemOf({ offset, timestampMs }: Position, author: string | null, bytes: number): Item {
    return [offset, stampOf(timestampMs), this.#shared.hashes.author(author), bytes, UNCHANGED];
  }
}

const erasureKeyOf = (roomKey: string, author: number): string =>
  OF_ROOM.erasures + roomKey + numberKey(author);
