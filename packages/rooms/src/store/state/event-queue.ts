/**
 * New events wait here before they become entries: in their room's list, among their writer's writes, and in their
 * author's history. No delivery needs those, and they cost far less when they are made together.
 *
 * The table settles the queue before it is read, changed or written (`BufferedTable.defer`). So for everybody else an
 * event is in the store as soon as it is in the queue.
 */
import type { Position } from '../../records/room-record.ts';
import type { Events } from './events.ts';
import type { History } from './history.ts';
import { NO_AUTHOR } from './keyed-hash.ts';
import type { Shared } from './layout.ts';
import type { Rooms } from './rooms.ts';
import type { Writes } from './writes.ts';

/** What an event counts for besides its texts. Its entries may begin new blocks. */
const EVENT_BYTES = 256;
/** About 300 events. The queue is settled when it has half of that, which holds the thread only briefly. */
const BYTES_MAX = 96 * 1024;
const NUMBERS_PER_EVENT = 5;
const TEXTS_PER_EVENT = 3;

export interface NewEvent extends Position {
  readonly room: string;
  readonly author: string | null;
  readonly sequence: number;
}

interface Parts {
  readonly rooms: Rooms;
  readonly events: Events;
  readonly history: History;
  readonly writes: Writes;
}

export class EventQueue {
  /** The memory that the waiting events count for. */
  bytes = 0;
  readonly #shared: Shared;
  readonly #parts: Parts;
  /** Both arrays are used again, so that a waiting event is no object for the garbage collector. */
  readonly #numbers: number[] = [];
  readonly #texts: (string | null)[] = [];
  #count = 0;
  #isDue = false;

  constructor(shared: Shared, parts: Parts) {
    this.#shared = shared;
    this.#parts = parts;
  }

  /**
   * @param writer - null unless the store is to remember the write
   * @param quotaBytes - what the event counts for in a quota
   */
  add(event: NewEvent, writer: string | null, quotaBytes: number): void {
    const { table, clock } = this.#shared;
    const { room, author } = event;
    // In a long read of the log, the event loop may have had no turn yet.
    if (this.bytes >= BYTES_MAX) table.settle();
    table.defer(this.#settle);
    let at = NUMBERS_PER_EVENT * this.#count;
    this.#numbers[at++] = event.offset;
    this.#numbers[at++] = event.timestampMs;
    this.#numbers[at++] = event.sequence;
    this.#numbers[at++] = quotaBytes;
    this.#numbers[at] = clock.wallTimeMs();
    at = TEXTS_PER_EVENT * this.#count++;
    this.#texts[at++] = room;
    this.#texts[at++] = author;
    this.#texts[at] = writer;
    this.bytes += EVENT_BYTES + room.length + (author?.length ?? 0) + (writer?.length ?? 0);
    if (this.bytes >= BYTES_MAX / 2 && !this.#isDue) this.#settleAfterDelivery();
  }

  #settleAfterDelivery(): void {
    this.#isDue = true;
    this.#shared.clock.setTimeout(() => {
      this.#isDue = false;
      try {
        this.#shared.table.settle();
      } catch {
        // The store is closed, or `#settle` has reported the failure.
      }
    }, 0);
  }

  readonly #settle = (): void => {
    try {
      for (let index = 0; index < this.#count; index++) this.#enter(index);
    } catch (error) {
      this.#shared.fail(error);
      throw error;
    } finally {
      this.#texts.fill(null, 0, TEXTS_PER_EVENT * this.#count);
      this.#count = 0;
      this.bytes = 0;
    }
  };

  #enter(index: number): void {
    const { rooms, events, history, writes } = this.#parts;
    let at = NUMBERS_PER_EVENT * index;
    const offset = this.#numbers[at++]!;
    const timestampMs = this.#numbers[at++]!;
    const sequence = this.#numbers[at++]!;
    const quotaBytes = this.#numbers[at++]!;
    const appliedMs = this.#numbers[at]!;
    at = TEXTS_PER_EVENT * index;
    const name = this.#texts[at++]!;
    const author = this.#shared.hashes.author(this.#texts[at++] as string | null);
    const writer = this.#texts[at] as string | null;
    const room = rooms.getOrCreate(name, offset);
    events.add(room, offset, timestampMs, author, quotaBytes);
    if (author !== NO_AUTHOR) history.add(author, room, offset, quotaBytes);
    if (writer !== null) writes.add(name, writer, sequence, offset, false, appliedMs);
  }
}
