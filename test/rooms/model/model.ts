/**
 * The second half of the model: when a write reaches its room. A cut connection, a kill, a move, a promoted link and
 * compaction do not occur here, because they change nothing.
 */
import {
  apply,
  emptyRoom,
  erase,
  eventsOf,
  isReadable,
  rowsOf,
  isSuperseded,
  markRead,
  textsOf,
  undoesLaterWrite,
  versionNeeded,
} from './room.ts';
import type { Room, Version, Write } from './room.ts';

export const ROOMS = ['red', 'blue'] as const;
export const USERS = ['ann', 'bob'] as const;

export type Outcome = 'pending' | 'accepted' | 'refused';

/** A user's page in one room. Nothing in it affects another room or another user. */
export interface Seat {
  readonly user: string;
  readonly room: string;
  hasRight: boolean;
  /** The room when the page was last online. */
  copy: Room;
  outbox: Write[];
  /** Writes that were cancelled or are too large. They hold up nothing, but the page may not know their outcome yet. */
  doomed: number[];
  /** The accepted writes, which the page sends again if a restore loses them. */
  kept: Write[];
  /** The events that it has marked as read. It tells the server again after a restore. */
  marked: number[];
}

/** All that a backup has. */
interface Data {
  readonly rooms: Map<string, Room>;
  readonly writes: Set<number>;
}

export class Model {
  version: Version;
  readonly pages: ReadonlyMap<string, { version: Version; isOnline: boolean }>;
  readonly seats: readonly Seat[] = USERS.flatMap((user) =>
    ROOMS.map((room) => ({
      user,
      room,
      hasRight: true,
      copy: emptyRoom(),
      outbox: [],
      doomed: [],
      kept: [],
      marked: [],
    })),
  );
  /** What each writer was told first, by the id of the write. */
  readonly outcomes = new Map<number, Outcome>();
  /** No file may have them. */
  readonly erasedTexts: string[] = [];
  /** The writes that were accepted again after a restore. */
  readonly resent = new Set<number>();
  /** The lost calls that would have undone a later write. Their pages must be told. */
  readonly supersededCalls = new Set<number>();
  backup: Data | undefined;
  #data: Data = { rooms: new Map(ROOMS.map((name) => [name, emptyRoom()])), writes: new Set() };
  readonly #acceptedAt = new Map<number, number>();
  readonly #accepted = new Map<number, Write>();
  readonly #ofPages = new Set<number>();
  #now = 0;

  constructor(version: Version) {
    this.version = version;
    this.pages = new Map(USERS.map((user) => [user, { version, isOnline: true }]));
  }

  room(name: string): Room {
    return this.#data.rooms.get(name)!;
  }

  seat(user: string, room: string): Seat {
    return this.seats.find((seat) => seat.user === user && seat.room === room)!;
  }

  /**
   * The page's copy with its pending writes on top. Undefined without any, and if the page knows less than a server: it
   * has no rules, cannot read all values, and does not know what a write that is sent again may still change.
   */
  predicted(user: string, room: string): Room | undefined {
    const { copy, outbox, doomed } = this.seat(user, room);
    const { version } = this.pages.get(user)!;
    const isPlain = (it: Write): boolean =>
      !it.hasFlaw && it.version <= version && !this.#acceptedAt.has(it.id);
    if (outbox.length === 0 || doomed.length > 0 || !outbox.every(isPlain)) return undefined;
    if (![...eventsOf(copy), ...rowsOf(copy)].every((it) => isReadable(it, version)))
      return undefined;
    const predicted = structuredClone(copy);
    for (const write of outbox) apply(predicted, write, Infinity, false);
    return predicted;
  }

  /** Whether the user's page has yet to send something again. */
  hasLostWrites(user: string): boolean {
    return this.seats
      .flatMap((seat) => (seat.user === user ? [...seat.kept, ...seat.outbox] : []))
      .some(({ id }) => this.#acceptedAt.has(id) && !this.#data.writes.has(id));
  }

  /** Whether the server's version is too old for the write. */
  mustWait(write: Write): boolean {
    const [room, at = Infinity] = [this.room(write.room), this.#acceptedAt.get(write.id)];
    if (this.#isEarly(write) || isSuperseded(room, write, at)) return false;
    return versionNeeded(room, write) > this.version;
  }

  /** A lost change that is back before its event, which a page will bring. It was checked before, and is only put aside. */
  #isEarly({ id, room, change }: Write): boolean {
    if (!this.#acceptedAt.has(id) || !('event' in change)) return false;
    return this.#ofPages.has(change.event) && !this.room(room).events.has(change.event);
  }

  /** A write reaches the server. All writers come through here. */
  admit(write: Write, hasRight = true): boolean {
    const first = this.#acceptedAt.get(write.id);
    const at = first ?? ++this.#now;
    const version = write.isCall ? this.version : write.version;
    const room = this.room(write.room);
    // A page drops the writes of a deleted room or of its erased user without a report.
    const isDropped = isSuperseded(room, write, at);
    if (hasRight && !isDropped && undoesLaterWrite(room, write, at))
      this.supersededCalls.add(write.id);

    const isAccepted = hasRight && apply(room, { ...write, version }, at, this.#isEarly(write));
    if (first === undefined) this.outcomes.set(write.id, isAccepted ? 'accepted' : 'refused');
    if (!isAccepted) return false;
    room.newestVersion = Math.max(room.newestVersion, version);
    if (first !== undefined) this.resent.add(write.id);
    this.#acceptedAt.set(write.id, at);
    this.#accepted.set(write.id, write);
    this.#data.writes.add(write.id);
    return true;
  }

  enqueue(write: Write): void {
    this.#ofPages.add(write.id);
    this.seat(write.author!, write.room).outbox.push(write);
    this.outcomes.set(write.id, 'pending');
    if (write.isTooLarge) this.cancel(write.id);
  }

  /** Returns whether it has come in time. */
  cancel(id: number): boolean {
    const seat = this.seats.find(({ outbox }) => outbox.some((write) => write.id === id));
    if (this.outcomes.get(id) === 'accepted') return false;
    if (seat === undefined) return true;
    seat.outbox = seat.outbox.filter((write) => write.id !== id);
    seat.doomed.push(id);
    this.outcomes.set(id, 'refused');
    return true;
  }

  /** The pages that are online send what they have, and catch up. */
  settle(): void {
    const online = this.seats.filter(({ user }) => this.pages.get(user)!.isOnline);
    for (let before; before !== this.#data.writes.size;) {
      before = this.#data.writes.size;
      for (const seat of online) this.#send(seat);
    }
    for (const seat of online)
      seat.copy = seat.hasRight ? structuredClone(this.room(seat.room)) : emptyRoom();
  }

  /** Lost writes go first. A write that waits holds up those behind it. */
  #send(seat: Seat): void {
    if (!seat.hasRight) [seat.kept, seat.marked] = [[], []];
    const lost = seat.kept.filter(({ id }) => !this.#data.writes.has(id));
    seat.kept = seat.kept.filter((write) => !lost.includes(write));
    seat.outbox.unshift(...lost);
    for (let write; (write = seat.outbox[0]); seat.outbox.shift()) {
      if (seat.hasRight && this.mustWait(write)) {
        // A lost write is refused instead, because its version may never return.
        if (this.#acceptedAt.has(write.id)) continue;
        break;
      }
      if (this.admit(write, seat.hasRight)) seat.kept.push(write);
    }
    if (seat.outbox.length === 0) seat.doomed = [];
    markRead(this.room(seat.room), seat.user, seat.marked);
  }

  erase(user: string, keepsRows: boolean): void {
    for (const room of this.#data.rooms.values())
      this.#forget(erase(room, user, keepsRows, ++this.#now));
  }

  /** The number of others' events that the user has edited last. */
  shownEditsOf(user: string): number {
    return [...this.#data.rooms.values()].flatMap(({ events, edits, removed }) =>
      [...events].filter(
        ([id, { author }]) => author !== user && edits.get(id)?.author === user && !removed.has(id),
      ),
    ).length;
  }

  deleteRoom(name: string): void {
    this.#forget(textsOf(this.room(name)));
    this.#data.rooms.set(name, emptyRoom(++this.#now));
  }

  /** Whoever must erase data must also give up the backups that have it. */
  #forget(texts: readonly string[]): void {
    this.erasedTexts.push(...texts);
    this.backup = undefined;
  }

  backUp(): void {
    this.backup = structuredClone(this.#data);
  }

  /**
   * A page forgets text some time after it was taken back, and keeps an edited event with the value of an edit. Only the
   * time is left to the product. `keptAs` returns the `write` of the value that the page has, if it still has the write.
   */
  forgetTakenBack(seat: Seat, keptAs: (write: Write) => number | undefined): void {
    const changes = [...this.#accepted.values()].filter(({ room }) => room === seat.room);
    const isDeleted = (key: string): boolean =>
      changes.some(({ change }) => change.type === 'delete' && change.key === key);
    seat.kept = seat.kept.flatMap((write): Write | [] => {
      const { id, change } = write;
      if (change.type === 'remove' || change.type === 'delete') return write;
      const kept = keptAs(write);
      if ('key' in change) {
        const isGone = isDeleted(change.key) && (!('to' in change) || isDeleted(change.to));
        return isGone && kept === undefined ? [] : write;
      }
      const event = change.type === 'edit' ? change.event : id;
      for (const { id: otherId, change: other, version } of changes) {
        if (otherId === id || !('event' in other) || other.event !== event) continue;
        if (kept === undefined && (other.type === 'remove' || change.type === 'edit')) return [];
        if (kept === otherId && other.type === 'edit' && change.type === 'publish')
          return { ...write, version, change: { ...change, value: other.value } };
      }
      return write;
    });
  }

  /** Only pages send their writes again. Those of all other writers are lost. */
  restore(): void {
    this.#data = structuredClone(this.backup!);
  }
}
