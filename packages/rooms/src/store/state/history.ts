/**
 * Where the log has the records of an author, and earlier versions, so that an erasure need not search. A list can have
 * offsets too many: of records that are gone, or of others with the same hash.
 */
import { numberKey } from '../table/keys.ts';
import { Lists, type Steps } from '../table/lists.ts';
import { OF_ROOM, SPACES, type Shared } from './layout.ts';
import type { Room, Rooms } from './rooms.ts';

/** Authors share so many lists. With one for each, nearly every record would change another page of the engine. */
const AUTHOR_LISTS = 1024;
const LIST_NAMES: string[] = [];
const listOf = (author: number): string =>
  (LIST_NAMES[author % AUTHOR_LISTS] ??= numberKey(author % AUTHOR_LISTS));

/** `bytes` is what an event or an edit counts for in the author's quota. */
export type Authored = readonly [offset: number, bytes: number, roomId: number];
type Listed = readonly [place: number, bytes: number, roomId: number, author: number];
const offsetOf = (it: Listed): number => Math.floor(it[0] / 2);
type Version = readonly [offset: number];

export class History {
  readonly #shared: Shared;
  readonly #rooms: Rooms;
  readonly #authored: Lists<Listed>;
  readonly #versions: Lists<Version>;

  constructor(shared: Shared, rooms: Rooms) {
    this.#shared = shared;
    this.#rooms = rooms;
    this.#authored = new Lists<Listed>(shared.table, SPACES.authored, 4);
    this.#versions = new Lists<Version>(shared.table, OF_ROOM.versions, 1);
  }

  /** Below it, pointers were dropped to records that one replica had compacted. Another may still have them. */
  get prunedTo(): number {
    return this.#shared.header.prunedTo;
  }

  addToAuthor(name: string, room: string, offset: number, bytes: number, isSecond = false): void {
    const author = this.#shared.hashes.author(name);
    this.add(author, this.#rooms.getOrCreate(room, offset), offset, bytes, isSecond);
  }

  /** `author` is a result of `Hashes.author`. */
  add(author: number, { id }: Room, offset: number, bytes: number, isSecond = false): void {
    // Two authors of one record can share a list, whose items must differ in their first number.
    this.#authored.append(listOf(author), [2 * offset + Number(isSecond), bytes, id, author]);
  }

  /** In ascending order: records with content, edits of the author's events, and erasures. Also in deleted rooms. */
  ofAuthor(name: string, visit: (record: Authored) => void): Promise<void> {
    const { hashes, header } = this.#shared;
    const author = hashes.author(name);
    const ifOwn = (it: Listed): void =>
      void (it[3] === author && visit([offsetOf(it), it[1], it[2]]));
    const inLog = { after: 2 * header.logStart - 1, before: 2 * header.end };
    return this.#shared.run(this.#authored.walk(listOf(author), inLog, ifOwn));
  }

  /** For the edits of an event, and for the versions that a row's own entry has no room for. */
  addVersions(roomKey: string, key: string, offsets: readonly number[]): void {
    const name = this.#nameOf(roomKey, key);
    for (const offset of offsets) this.#versions.put(name, [offset]);
  }

  /** Without a key, those of the whole room. */
  versions(roomKey: string, key: string | undefined, visit: (offset: number) => void): Steps {
    const start = key === undefined ? roomKey : this.#nameOf(roomKey, key);
    return this.#versions.walkAll(start, ([offset]) => visit(offset));
  }

  /** The newest `count` of them below an offset, in descending order. */
  versionsBefore(roomKey: string, key: string, before: number, count: number): number[] {
    return this.#versions
      .read(this.#nameOf(roomKey, key), { after: -1, before }, count, true)
      .map(([offset]) => offset);
  }

  *expire(isCompacted: (offset: number) => boolean): Steps {
    const { header } = this.#shared;
    const isNeeded = (offset: number): boolean => {
      if (!isCompacted(offset)) return offset >= header.logStart;
      header.prunedTo = Math.max(header.prunedTo, offset + 1);
      return false;
    };
    yield* this.#authored.prune((it) => isNeeded(offsetOf(it)));
    yield* this.#versions.prune(([offset]) => isNeeded(offset));
  }

  #nameOf(roomKey: string, key: string): string {
    return roomKey + numberKey(this.#shared.hashes.rowKey(key));
  }
}
