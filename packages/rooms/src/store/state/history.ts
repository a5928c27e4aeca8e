/**
 * Where the log has the records of an author or a row, including replaced ones, so that an erasure need not
 * search. A list can have offsets too many: of records that are gone, or of others with the same hash.
 */
import { EVERYTHING, numberKey, type Between } from '../table/keys.ts';
import { Lists, type Steps } from '../table/lists.ts';

import { OF_ROOM, SPACES, inLog, type Shared } from './layout.ts';
import { remembering } from './remembering.ts';
import type { Rooms } from './rooms.ts';

/** `bytes` is what an event or an edit counts for in the author's quota. */
export type Authored = readonly [offset: number, bytes: number, roomId: number];
type Version = readonly [offset: number, keyHash: number];

export class History {
  readonly #shared: Shared;
  readonly #rooms: Rooms;

  readonly #authored: Lists<Authored>;
  readonly #versions: Lists<Version>;
  readonly #nameOf = remembering((author: string) => numberKey(this.#shared.hashes.author(author)));

  constructor(shared: Shared, rooms: Rooms) {
    this.#shared = shared;
    this.#rooms = rooms;

    this.#authored = new Lists<Authored>(shared.table, SPACES.authored, 3);
    this.#versions = new Lists<Version>(shared.table, OF_ROOM.history, 2);
  }

  addToAuthor(author: string, room: string, offset: number, bytes: number): void {
    const { id } = this.#rooms.getOrCreate(room, offset);
    this.#authored.append(this.#nameOf(author), [offset, bytes, id]);
  }

  /** The edits of an event count as versions, too. */
  addVersion(room: string, key: string, offset: number): void {
    const version: Version = [offset, this.#shared.hashes.rowKey(key)];
    this.#versions.append(this.#rooms.getOrCreate(room, offset).key, version);
  }

  /** In ascending order: records with content, edits of the author's events, and erasures. Also in deleted rooms. */
  ofAuthor(author: string, visit: (record: Authored) => void): Promise<void> {
    const all = this.#authored.walk(this.#nameOf(author), this.#all, (it) => void visit(it));
    return this.#shared.run(all);
  }

  /** In ascending order: the versions and tombstones since the room's last deletion. It reads 6 bytes for each of the room's. */
  ofRows(room: string, keys: Iterable<string>, visit: (offset: number) => void): Promise<void> {
    const wanted = new Set(Array.from(keys, (key) => this.#shared.hashes.rowKey(key)));
    const ifWanted = (it: Version): void => void (wanted.has(it[1]) && visit(it[0]));
    return this.#shared.run(this.#versions.walk(this.#rooms.get(room).key, this.#all, ifWanted));
  }

  /** As `ofRows`, for all keys. */
  ofAllRows(room: string, visit: (offset: number) => void): Promise<void> {
    const { key } = this.#rooms.get(room);
    return this.#shared.run(this.#versions.walk(key, this.#all, (it) => void visit(it[0])));
  }

  /** Below it, pointers were dropped to records that one replica had compacted. Another may still have them. */
  get prunedTo(): number {
    return this.#shared.header.prunedTo ?? 0;
  }

  *expire(isCompacted: (offset: number) => boolean): Steps {
    const { header } = this.#shared;
    const isNeeded = ([offset]: Authored | Version): boolean => {
      if (!isCompacted(offset)) return offset >= header.logStart;
      header.prunedTo = Math.max(this.prunedTo, offset + 1);
      return false;
    };
    yield* this.#authored.prune(isNeeded);
    yield* this.#versions.prune(isNeeded);
  }

  get #all(): Between {
    return inLog(this.#shared.header, EVERYTHING);
  }
}
