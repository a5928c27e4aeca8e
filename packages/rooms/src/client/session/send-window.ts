import type { PageLimits } from '../../wire/messages.ts';
import type { StoredWrite } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';

interface Load {
  writes: number;
  bytes: number;
}

interface RoomQueue extends Load {
  readonly room: string;
  /** By sequence number. */
  readonly unsent: OrderedMap<number, StoredWrite>;
}

const ROOM_SHARE = 1 / 8;
/** The rest is for the first unanswered write of each room, so that rooms whose writes wait leave space for the others. */
const BACKLOG_SHARE = 1 / 2;

/** Decides which writes one connection sends next: each room's in order, the rooms in turn, within the server's limits. */
export class SendWindow {
  readonly #limits: PageLimits;
  readonly #isHeld: (write: StoredWrite) => boolean;
  readonly #queues = new Map<string, RoomQueue>();
  /** The rooms that may be able to send, the next one first. */
  readonly #turns = new Set<RoomQueue>();
  readonly #unanswered = new Map<number, StoredWrite>();
  readonly #load: Load = { writes: 0, bytes: 0 };

  constructor(limits: PageLimits, isHeld: (write: StoredWrite) => boolean) {
    this.#limits = limits;
    this.#isHeld = isHeld;
  }

  get hasUnanswered(): boolean {
    return this.#unanswered.size > 0;
  }

  add(write: StoredWrite): void {
    const { room } = write;
    const queue = this.#queues.get(room) ?? { room, unsent: new OrderedMap(), writes: 0, bytes: 0 };
    this.#queues.set(room, queue);
    queue.unsent.set(write.sequence, write);
    this.#turns.add(queue);
  }

  /** For a write that has not been sent. */
  remove({ room, sequence }: StoredWrite): void {
    this.#queues.get(room)?.unsent.set(sequence, undefined);
  }

  /** The room may be able to send again. Without one, any room may. */
  retry(room?: string): void {
    const queues = room === undefined ? this.#queues.values() : [this.#queues.get(room)];
    for (const queue of queues) if (queue !== undefined) this.#turns.add(queue);
  }

  /** The result counts as unanswered. */
  next(): StoredWrite | undefined {
    for (const queue of this.#turns) {
      const [write] = queue.unsent.scan({}, 1);
      const maySend =
        write !== undefined &&
        this.#fits(queue, write, ROOM_SHARE) &&
        (queue.writes === 0 || this.#fits(this.#load, write, BACKLOG_SHARE)) &&
        !this.#isHeld(write);
      if (maySend && !this.#fits(this.#load, write, 1)) return undefined;
      this.#turns.delete(queue);
      if (!maySend) continue;
      queue.unsent.set(write.sequence, undefined);
      this.#turns.add(queue);
      this.#unanswered.set(write.sequence, write);
      this.#count(queue, write, 1);
      return write;
    }
    return undefined;
  }

  answered(sequence: number): void {
    const write = this.#unanswered.get(sequence);
    if (write === undefined) return;
    this.#unanswered.delete(sequence);
    const queue = this.#queues.get(write.room)!;
    this.#count(queue, write, -1);
    if (queue.unsent.size > 0) this.#turns.add(queue);
    else if (queue.writes === 0) this.#queues.delete(queue.room);
  }

  #fits({ writes, bytes }: Load, write: StoredWrite, share: number): boolean {
    const { unansweredWrites, unansweredBytes } = this.#limits;
    return (
      writes === 0 ||
      (writes + 1 <= share * unansweredWrites &&
        bytes + write.body!.length <= share * unansweredBytes)
    );
  }

  #count(queue: RoomQueue, write: StoredWrite, sign: 1 | -1): void {
    for (const load of [queue, this.#load]) {
      load.writes += sign;
      load.bytes += sign * write.body!.length;
    }
  }
}
