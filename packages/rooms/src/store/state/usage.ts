/** What a room and a user have stored, for quotas. */
import type { Position } from '../../records/room-record.ts';
import { EVERYTHING, numberKey } from '../table/keys.ts';
import { Lists, type Steps } from '../table/lists.ts';
import type { Events } from './events.ts';
import type { History } from './history.ts';
import { OF_ROOM, SPACES, inLog, stampOf, type Shared } from './layout.ts';
import { remembering } from './remembering.ts';
import type { Rooms } from './rooms.ts';
import type { Rows } from './rows.ts';

/** Compaction leaves a mark or a tombstone in the log for so long. */
const RESULT_AGE_MS_MAX = 7 * 86_400_000;

type Result = readonly [offset: number, stamp: number, bytes: number, roomId: number];

export interface Count {
  bytes: number;
  /** How many were read for it. */
  items: number;
}

interface Parts {
  readonly rooms: Rooms;
  readonly rows: Rows;
  readonly events: Events;
  readonly history: History;
}

export class Usage {
  readonly #shared: Shared;
  readonly #parts: Parts;
  readonly #roomResults: Lists<Result>;
  readonly #userResults: Lists<Result>;

  constructor(shared: Shared, parts: Parts) {
    this.#shared = shared;
    this.#parts = parts;
    this.#roomResults = new Lists<Result>(shared.table, OF_ROOM.results, 4);
    this.#userResults = new Lists<Result>(shared.table, SPACES.results, 4);
  }

  /** For a mutation's result in a mark or a tombstone, which no later row replaces. */
  addResult(room: string, author: string | null, at: Position, bytes: number): void {
    const { id, key } = this.#parts.rooms.getOrCreate(room, at.offset);
    const result: Result = [at.offset, stampOf(at.timestampMs), bytes, id];
    this.#roomResults.append(key, result);
    if (author !== null)
      this.#userResults.append(numberKey(this.#shared.hashes.author(author)), result);
  }

  async ofRoom(name: string): Promise<Count> {
    const { header, hasRows } = this.#shared;
    const room = this.#parts.rooms.get(name);
    const count = { bytes: room.rowBytes, items: 0 };
    await this.#shared.run(
      hasRows
        ? this.#results(this.#roomResults, room.key, (it) => add(count, it[2]))
        : this.#parts.events.records(room, inLog(header, EVERYTHING), (_, it) => add(count, it)),
    );
    return count;
  }

  async ofUser(user: string): Promise<Count> {
    const { rooms, rows, events, history } = this.#parts;
    const author = this.#shared.hashes.author(user);
    const count = { bytes: rows.bytesOf(author), items: 0 };
    const goneBelow = remembering((id: number) =>
      rooms.wasDeleted(id) ? Infinity : events.erasureOf(numberKey(id), author),
    );
    const take = (offset: number, bytes: number, roomId: number): void =>
      add(count, offset < goneBelow(roomId) ? 0 : bytes);
    if (this.#shared.hasRows)
      await this.#shared.run(
        this.#results(this.#userResults, numberKey(author), (it) => take(it[0], it[2], it[3])),
      );
    else await history.ofAuthor(user, (it) => take(...it));
    return count;
  }

  *expire(): Steps {
    for (const lists of [this.#roomResults, this.#userResults])
      yield* lists.prune((it) => this.#isRecent(it));
  }

  #results(lists: Lists<Result>, name: string, visit: (result: Result) => void): Steps {
    const all = inLog(this.#shared.header, EVERYTHING);
    return lists.walk(name, all, (it) => this.#isRecent(it) && visit(it), { isBackward: true });
  }

  #isRecent([, stamp]: Result): boolean {
    return stamp >= this.#shared.clock.wallTimeMs() - RESULT_AGE_MS_MAX;
  }
}

function add(count: Count, bytes: number): void {
  count.bytes += bytes;
  count.items++;
}
