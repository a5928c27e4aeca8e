/** The rooms of a partition, by name. A deleted room that is used again gets a new id, so it is empty at once. */
import { EMPTY_DIGEST } from '../../records/digest.ts';
import { BYTES, integersCodec, type Codec } from '../table/codecs.ts';
import { keyAfter, keysUnder, numberKey, textIn, textKey } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { OF_ROOM, SPACES, type Shared } from './layout.ts';

const CACHED_MAX = 10_000;
const NAMES_PER_STEP = 32;

const PRESENT = Uint8Array.of(1);

/** The offsets of a room's last deletion, of its last change of any type, and of its last erasure. -1 if there is none. */
export interface LastMarks {
  readonly deletedAt: number;
  readonly changedAt: number;
  readonly erasedAt: number;
}

export interface Room extends LastMarks {
  /** Counts from 1, in the offsets of first records. 0 without records. */
  readonly id: number;
  /** The id as a part of keys. */
  readonly key: string;
  /** Of the rows that exist: their number, their digest (`toggleRow`), and what they count for in a quota. */
  readonly rows: number;
  readonly digest: number;
  readonly rowBytes: number;
  /** The offset of the last row or tombstone. -1 also if a version that does not note it has written the room last. */
  readonly lastRowAt: number;
}

/** False if in doubt. */
export const hasNoRowBehind = ({ id, lastRowAt }: Room, offset: number): boolean =>
  id === 0 || (lastRowAt >= 0 && lastRowAt <= offset);

const EMPTY: Room = {
  id: 0,
  key: numberKey(0),
  deletedAt: -1,
  changedAt: -1,
  erasedAt: -1,
  rows: 0,
  digest: EMPTY_DIGEST,
  rowBytes: 0,
  lastRowAt: -1,
};

const FIELDS =
  integersCodec<[number, number, number, number, number, number, number, ...number[]]>(8);
const ROOM: Codec<Room> = {
  encode: ({ id, deletedAt, changedAt, erasedAt, rows, digest, rowBytes, lastRowAt }) =>
    FIELDS.encode([id, deletedAt, changedAt, erasedAt, rows, digest, rowBytes, lastRowAt]),
  decode(bytes) {
    const [id, deletedAt, changedAt, erasedAt, rows, digest, rowBytes, lastRowAt = -1] =
      FIELDS.decode(bytes);
    return {
      id,
      key: numberKey(id),
      deletedAt,
      changedAt,
      erasedAt,
      rows,
      digest,
      rowBytes,
      lastRowAt,
    };
  },
};

const keyOf = (name: string): string => SPACES.rooms + textKey(name);

/** Only these bits of a room's hash were in all entries of the earlier index. */
const inheritedKeyOf = (hash: ArrayLike<number>): string =>
  SPACES.inherited + numberKey(hash[0]! >>> 2) + numberKey(hash[1]! & 0xff_ffff);

export class Rooms {
  readonly #shared: Shared;
  readonly #cache = new Map<string, Room>();

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  /** Any name has a room. */
  get(name: string): Room {
    this.#shared.table.settle();
    return this.#cache.get(name) ?? this.#remember(name, this.#read(name));
  }

  /** For a record that is being applied. */
  getOrCreate(name: string, offset: number): Room {
    const room = this.get(name);
    if (room.id > 0) return room;
    return this.put(name, { ...room, id: offset + 1, key: numberKey(offset + 1) });
  }

  put(name: string, room: Room): Room {
    this.#shared.table.putGrowing(keyOf(name), room, ROOM);
    return this.#remember(name, room);
  }

  delete(name: string, offset: number): void {
    const { table, header } = this.#shared;
    const { id, key, changedAt, erasedAt } = this.get(name);
    this.put(name, { ...EMPTY, deletedAt: offset, changedAt, erasedAt });
    if (id === 0) return;
    table.put(SPACES.deleted + key, PRESENT, BYTES);
    table.insert(SPACES.garbage + key, PRESENT);
    header.hasGarbage = true;
  }

  wasDeleted(id: number): boolean {
    return this.#shared.table.get(SPACES.deleted + numberKey(id), BYTES) !== undefined;
  }

  /** In their order. It includes rooms that have no records any more. */
  *names(after?: string): Generator<string, undefined> {
    const all = keysUnder(SPACES.rooms);
    const range = after === undefined ? all : { ...all, from: keyAfter(keyOf(after)) };
    for (const entries of this.#shared.table.pages(range, ROOM, NAMES_PER_STEP))
      for (const [key] of entries) yield textIn(key.slice(1));
  }

  /** Before any record is applied. `hash` is a result of `Hashes.room`. */
  inherit(hash: ArrayLike<number>, marks: Partial<LastMarks>): void {
    const { table, header } = this.#shared;
    const key = inheritedKeyOf(hash);
    const known = table.get(key, ROOM) ?? EMPTY;
    const last = (name: keyof LastMarks): number => Math.max(known[name], marks[name] ?? -1);
    const [deletedAt, changedAt, erasedAt] = [
      last('deletedAt'),
      last('changedAt'),
      last('erasedAt'),
    ];
    table.put(key, { ...EMPTY, deletedAt, changedAt, erasedAt }, ROOM);
    header.hasInherited = true;
  }

  /** Removes the entries of deleted rooms. Others remove theirs `before` and `after` that. */
  *collectGarbage(before: (roomKey: string) => Steps, after: (roomKey: string) => Steps): Steps {
    const { table } = this.#shared;
    while (table.hasKeysUnder(SPACES.garbage))
      for (const rooms of table.pages(keysUnder(SPACES.garbage), BYTES, NAMES_PER_STEP))
        for (const [key] of rooms) {
          yield* before(key.slice(1));
          for (const space of Object.values(OF_ROOM))
            yield* table.deleteUnder(space + key.slice(1));
          yield* after(key.slice(1));
          table.delete(key);
        }
  }

  /** Forgets the rooms that retention has emptied. Marks are remembered for good, because pages ask about them. */
  *expire(): Steps {
    const { table } = this.#shared;
    for (const name of this.names()) {
      const { key, rows, deletedAt, changedAt } = this.get(name);
      const isUsed = (space: string): boolean => table.hasKeysUnder(space + key);
      if (rows === 0 && deletedAt < 0 && changedAt < 0 && !Object.values(OF_ROOM).some(isUsed)) {
        table.delete(keyOf(name));
        this.#cache.delete(name);
      }
      yield;
    }
  }

  #read(name: string): Room {
    const { table, header, hashes } = this.#shared;
    const room = table.get(keyOf(name), ROOM);
    if (room !== undefined || !header.hasInherited) return room ?? EMPTY;
    return table.get(inheritedKeyOf(hashes.room(name)), ROOM) ?? EMPTY;
  }

  #remember(name: string, room: Room): Room {
    if (this.#cache.size >= CACHED_MAX) this.#cache.clear();
    this.#cache.set(name, room);
    return room;
  }
}
