/**
 * The index from a file to the records that refer to it. It has the keys and sizes of files, but neither their names nor any
 * other text of a record. docs/internals/files.md explains its entries.
 */
import { quotaBytesOf, referencesIn, type FoundReference } from '../../files/find-references.ts';
import { idInFileKey, idPrefixOf, isOwnerOf } from '../../files/identity.ts';
import { tableOfKey } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { integersCodec, jsonCodec, type Codec } from '../table/codecs.ts';
import { keysBetween, keysUnder, numberKey, type KeyRange } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import type { Events } from './events.ts';
import { OF_ROOM, SPACES, type Shared } from './layout.ts';
import type { Rooms } from './rooms.ts';
import type { Rows } from './rows.ts';

const ENTRIES_PER_STEP = 64;
const FORMER_MAX = 16;
const FIELDS_MAX = 4;

/** A version of a row or an event whose successor has dropped the file. */
export interface FormerReference {
  /** Of the record with the value. */
  readonly offset: number;
  readonly table: string;
  readonly endedMs: number;
  /** Hashes of the paths of the first fields that had the file. */
  readonly fields?: readonly string[] | undefined;
}

/** What a partition knows of a file in one room. It outlives the file's references, and the room. */
export interface FileEntry {
  readonly key: string;
  readonly quotaBytes: number;
  /** The number of its referrers. One that was erased, or that the log has lost, is subtracted somewhat later. */
  readonly count: number;
  /** Read it with `firstOffsetOf`, because earlier entries lack it. */
  readonly firstOffset?: number;
  /** Of the latest record that has referred to it. */
  readonly lastOffset: number;
  /** When a record has first referred to it. The first format of the index lacks this. */
  readonly firstUseMs?: number;
  /** When a reference has last ended, or 0. */
  readonly releasedMs: number;
  /** Whether a page of its owner has written the first reference, which has then passed the quotas. */
  readonly isAdmitted: boolean;
  /** The latest come first. */
  readonly former: readonly FormerReference[];
}

/** The offset of the first record that is known to have referred to the file. */
export const firstOffsetOf = (entry: FileEntry): number => entry.firstOffset ?? entry.lastOffset;

/** A row or an event that refers to files. */
interface Referrer {
  readonly room: string;
  readonly roomKey: string;
  readonly offset: number;
  /** The offset of its last edit, or else its own. */
  readonly valueAt: number;
  readonly table: string;
  readonly keys: readonly string[];
  /** For each of `keys`, as in `FormerReference`. */
  readonly fields?: readonly (readonly string[])[];
}

export interface FileChange {
  readonly room: string;
  /** A row, a tombstone, an event, or the mark of an edit or a removal. */
  readonly record: RoomRecord;
  /** The offset of the row that it replaces, or of the event that it changes. */
  readonly replaces: number | undefined;
  readonly isOfPage: boolean;
}

export type FileVisitor = (room: string, entry: FileEntry) => void;

interface Parts {
  readonly rooms: Rooms;
  readonly rows: Rows;
  readonly events: Events;
}

const ENTRY = jsonCodec<FileEntry>();
const REFERRER = jsonCodec<Referrer>();
const ROOM_AND_KEY = jsonCodec<[room: string, key: string]>();
const OFFSET = integersCodec<[number]>(1);

const referrerKeyOf = (offset: number): string => SPACES.referrers + numberKey(offset);

const referenceKeyOf = ({ roomKey, offset }: Referrer, key: string): string =>
  OF_ROOM.references + roomKey + key + numberKey(offset);

export class FileIndex {
  readonly #shared: Shared;
  readonly #parts: Parts;
  /** No referrer lies below. */
  #start = 0;

  constructor(shared: Shared, parts: Parts) {
    this.#shared = shared;
    this.#parts = parts;
  }

  /** Comes after the rest of the store has taken the record. */
  apply({ room, record, replaces, isOfPage }: FileChange): void {
    const { table, hasRows, clock } = this.#shared;
    const found = referencesIn(record.value);
    const before = replaces === undefined ? undefined : this.#referrerAt(replaces);
    if (found.length === 0 && before === undefined) return;
    const files = new Map(found.map(({ key, file }) => [key, file]));
    if (before?.room === room)
      this.#release(before, Math.min(record.timestampMs, clock.wallTimeMs()), files);
    if (files.size === 0) return;
    const referrer: Referrer = {
      room,
      roomKey: this.#parts.rooms.get(room).key,
      offset: hasRows ? record.offset : (replaces ?? record.offset),
      valueAt: record.offset,
      table: hasRows ? tableOfKey(record.key) : '',
      keys: [...files.keys()],
      fields: this.#fieldsOf(found),
    };
    table.put(referrerKeyOf(referrer.offset), referrer, REFERRER);
    for (const [key, file] of files) {
      const known = this.entry(room, key);
      if (known === undefined) table.put(this.#ownerKeyOf(room, key), [room, key], ROOM_AND_KEY);
      table.put(referenceKeyOf(referrer, key), [referrer.offset], OFFSET);
      this.#put(room, {
        key,
        quotaBytes: quotaBytesOf(file),
        count: (known?.count ?? 0) + 1,
        firstOffset: known ? firstOffsetOf(known) : record.offset,
        lastOffset: record.offset,
        firstUseMs: known?.firstUseMs ?? Math.min(record.timestampMs, clock.wallTimeMs()),
        releasedMs: known?.releasedMs ?? 0,
        isAdmitted: known?.isAdmitted ?? (isOfPage && isOwnerOf(record.author, file.id)),
        former: known?.former ?? [],
      });
    }
  }

  entry(room: string, key: string): FileEntry | undefined {
    return this.#shared.table.get(this.#entryKeyOf(room, key), ENTRY);
  }

  /**
   * The offsets of the present rows or events that refer to a file, some at a time. `name` is the file's key or its id. A row
   * that is written meanwhile gets a higher offset, so it is not missed.
   */
  *referrers(room: string, name: string): Generator<number[], undefined> {
    const { table, hasRows } = this.#shared;
    const { rooms, events } = this.#parts;
    const all = keysUnder(OF_ROOM.references + rooms.get(room).key + name);
    // Most callers need only the first.
    for (let range = all, count = 2; ; count = ENTRIES_PER_STEP) {
      const { entries, rest } = table.page(range, OFFSET, count);
      const offsets = entries.map(([, [offset]]) => offset);
      yield hasRows ? offsets : offsets.filter((it) => events.valueAt(room, it) !== undefined);
      if (rest === undefined) return;
      range = rest;
    }
  }

  wasInField({ fields = [] }: FormerReference, path: string): boolean {
    return fields.includes(this.#hashOf(path));
  }

  /** With an id, only the entries of that file. */
  ofRoom(room: string, visit: FileVisitor, id = ''): Promise<void> {
    const range = keysUnder(this.#entryKeyOf(room, id));
    return this.#shared.run(this.#each(range, ENTRY, (entry) => visit(room, entry)));
  }

  ofOwner(owner: string, visit: FileVisitor): Promise<void> {
    const range = keysUnder(SPACES.fileOwners + idPrefixOf(owner));
    return this.#shared.run(
      this.#each(range, ROOM_AND_KEY, ([room, key]) => {
        if (isOwnerOf(owner, idInFileKey(key))) visit(room, this.entry(room, key)!);
      }),
    );
  }

  /** Visits the rooms that have an entry of the file with this id. */
  roomsOf(id: string, visit: (room: string) => void): Promise<void> {
    const range = keysUnder(SPACES.fileOwners + id);
    return this.#shared.run(this.#each(range, ROOM_AND_KEY, ([room]) => visit(room)));
  }

  /** Ends the references of a deleted room. */
  releaseRoom(roomKey: string): Steps {
    return this.#each(keysUnder(OF_ROOM.references + roomKey), OFFSET, ([offset]) => {
      const referrer = this.#referrerAt(offset);
      if (referrer !== undefined) this.#release(referrer);
    });
  }

  get isBehindLogStart(): boolean {
    return this.#start < this.#shared.header.logStart;
  }

  /** Ends the references that retention has taken from the log. */
  *followLogStart(): Steps {
    const before = this.#shared.header.logStart;
    const range = keysBetween(SPACES.referrers, { after: -1, before });
    yield* this.#each(range, REFERRER, (referrer) => this.#release(referrer));
    this.#start = before;
  }

  /** Enters the rows that the store has taken without this index. No record is applied meanwhile. */
  *catchUp(): Steps {
    const { header } = this.#shared;
    const { rooms, rows } = this.#parts;
    yield* this.#releaseMissing();
    for (const room of rooms.names())
      for (let after = (header.filesEnd ?? 0) - 1, isDone = false; !isDone; yield) {
        const some = rows.between(room, { after, before: Infinity }, { count: ENTRIES_PER_STEP });
        for (const { record } of some.rows) {
          // An attempt that was broken off may have entered the row already.
          this.apply({ room, record, replaces: record.offset, isOfPage: false });
          after = record.offset;
        }
        isDone = some.isAll;
      }
    header.filesEnd = header.end;
  }

  /** Forgets the files whose last reference has ended before `sinceMs`. */
  *expire(sinceMs: number): Steps {
    const { table } = this.#shared;
    yield* this.#releaseMissing();
    yield* this.#each(keysUnder(SPACES.fileOwners), ROOM_AND_KEY, ([room, key]) => {
      const { count, releasedMs } = this.entry(room, key)!;
      if (count > 0 || releasedMs >= sinceMs) return;
      table.delete(this.#entryKeyOf(room, key));
      table.delete(this.#ownerKeyOf(room, key));
    });
  }

  #releaseMissing(): Steps {
    const { rows, events } = this.#parts;
    return this.#each(keysUnder(SPACES.referrers), REFERRER, (referrer) => {
      const { room, offset } = referrer;
      const present = this.#shared.hasRows ? rows.at(room, offset) : events.valueAt(room, offset);
      if (present === undefined) this.#release(referrer);
    });
  }

  /** `next` has the files of the record's successor. Without one nobody can undo anything, so no former reference is noted. */
  #release(
    referrer: Referrer,
    endedMs: number = this.#shared.clock.wallTimeMs(),
    next?: ReadonlyMap<string, unknown>,
  ): void {
    const { table } = this.#shared;
    const ended: FormerReference = { offset: referrer.valueAt, table: referrer.table, endedMs };
    table.delete(referrerKeyOf(referrer.offset));
    for (const [at, key] of referrer.keys.entries()) {
      const fields = referrer.fields?.[at];
      const entry = this.entry(referrer.room, key)!;
      const isDropped = next !== undefined && !next.has(key);
      table.delete(referenceKeyOf(referrer, key));
      this.#put(referrer.room, {
        ...entry,
        count: entry.count - 1,
        releasedMs: Math.max(entry.releasedMs, endedMs),
        former: isDropped
          ? [{ ...ended, fields }, ...entry.former].slice(0, FORMER_MAX)
          : entry.former,
      });
    }
  }

  *#each<Value>(range: KeyRange, codec: Codec<Value>, visit: (value: Value) => void): Steps {
    for (const entries of this.#shared.table.pages(range, codec, ENTRIES_PER_STEP)) {
      for (const [, value] of entries) visit(value);
      yield;
    }
  }

  #fieldsOf(found: readonly FoundReference[]): string[][] {
    const byKey = new Map<string, Set<string>>();
    for (const { key, path } of found)
      byKey.set(key, (byKey.get(key) ?? new Set<string>()).add(path));
    return Array.from(byKey.values(), (paths) =>
      [...paths].slice(0, FIELDS_MAX).map((path) => this.#hashOf(path)),
    );
  }

  #referrerAt(offset: number): Referrer | undefined {
    return this.#shared.table.get(referrerKeyOf(offset), REFERRER);
  }

  #put(room: string, entry: FileEntry): void {
    this.#shared.table.put(this.#entryKeyOf(room, entry.key), entry, ENTRY);
  }

  #entryKeyOf(room: string, key: string): string {
    return SPACES.files + this.#hashOf(room) + key;
  }

  #ownerKeyOf(room: string, key: string): string {
    return SPACES.fileOwners + key + this.#hashOf(room);
  }

  /** Unlike a room's id, the hash of its name stays the same when the room is deleted. */
  #hashOf(name: string): string {
    return Array.from(this.#shared.hashes.room(name), numberKey).join('');
  }
}
