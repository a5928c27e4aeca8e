/** The rooms that a session has joined: the union of what its fronts want. */
import type { FromServer, PublicUser } from '../../wire/messages.ts';
import { copyKeyOf } from '../storage/format.ts';
import type { StoredWrite } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Copy } from './copy.ts';
import type { Delays } from './delays.ts';
import type { Guess } from './early-requests.ts';
import { JoinedRoom } from './joined-room.ts';
import type { RoomHost } from './joined-room.ts';
import type { Context, Interest } from './part.ts';
import { headOf } from '../../queries/virtual-topic.ts';

/**
 * A sent write is shown until its record arrives. A live copy that lacks it after this time has fallen behind, or will
 * never get it. So the copy follows again, and catching up tells which.
 */
const ARRIVAL_MS = 10_000;

export class RoomTable {
  /** Gets each interest that is added or has changed. */
  onAdded: (interest: Interest) => void = () => {};
  /** Gets each room that was left or denied, and with `isJoined` each that the server has granted after a denial. */
  onAccess: (room: string, isJoined: boolean) => void = () => {};
  readonly #host: RoomHost;
  readonly #delays: Delays;
  readonly #rooms = new Map<string, JoinedRoom>();
  /** Rooms that were denied because too many were joined. */
  readonly #crowdedOut = new Set<JoinedRoom>();
  /** The session's own interests in unread counts. */
  readonly #markers = new Map<string, Interest>();
  readonly #sweeping: Timer;
  /** The writes that were sent before a copy has followed again. */
  readonly #askedFor = new WeakMap<Copy, ReadonlySet<number>>();
  /** The sent writes that the last sweep has left. */
  #awaited = new Set<number>();

  constructor(
    context: Omit<Context, 'onLive'>,
    user: () => PublicUser | undefined,
    delays: Delays,
  ) {
    this.#delays = delays;
    this.#sweeping = new Timer(context.clock);
    this.#host = {
      ...context,
      user,
      onLive: () => this.sweepSoon(),
      keepCounting: (room, topic, isKept) => this.#keepCounting(room, topic, isKept),
    };
    for (const { room, topic, unread } of [...context.cache.heads.values()])
      if (unread?.markedOffset !== undefined) this.#keepCounting(room, topic, true);
  }

  get(name: string): JoinedRoom | undefined {
    return this.#rooms.get(name);
  }

  add(interest: Interest): void {
    const { room: name } = interest.want;
    const room = this.#rooms.get(name) ?? new JoinedRoom(this.#host, name);
    this.#rooms.set(name, room);
    room.add(interest);
    this.onAdded(interest);
  }

  remove(interest: Interest): void {
    const { server } = this.#host;
    const room = this.#rooms.get(interest.want.room)!;
    room.remove(interest);
    if (room.isWanted) return;
    this.#rooms.delete(room.name);
    this.#delays.end(room.name);
    this.onAccess(room.name, false);
    server.send({ type: 'leave', room: room.name });
    if (this.#crowdedOut.delete(room)) return;
    const [next] = this.#crowdedOut;
    if (next === undefined) return;
    this.#crowdedOut.delete(next);
    server.send({ type: 'join', room: next.name });
  }

  /** Drops all copies, also those that are shown. To be called while offline. Returns the rooms that are wanted. */
  forget(): string[] {
    const { cache } = this.#host;
    for (const key of cache.spare) cache.drop(key);
    for (const room of this.#rooms.values()) room.forget();
    return [...this.#rooms.keys()];
  }

  guesses(): Guess[] {
    return [...this.#rooms.values()].flatMap((room) => room.guesses());
  }

  connectionChanged(): void {
    this.#crowdedOut.clear();
    for (const room of this.#rooms.values()) room.connectionChanged();
  }

  receive(name: string, message: FromServer): void {
    const room = this.#rooms.get(name);
    if (message.type === 'delayed') this.#delays.set(message);
    else if ('sequence' in message) this.#delays.end(name, message.sequence);
    else if (message.type === 'joined' || message.type === 'denied') this.#delays.end(name);
    const denial = message.type === 'written' ? room?.denial : message.type === 'denied' && message;
    if (denial && denial.errorName === 'NotAllowed') {
      this.#host.cache.dropSpareOf(name);
      this.#host.outbox.strip((write) => write.room === name);
      this.#host.onGone(name);
    }
    if (room && message.type === 'denied' && message.errorName === 'TooManyRooms')
      this.#crowdedOut.add(room);
    if (message.type === 'denied') this.onAccess(name, false);
    else if (message.type === 'joined' && room?.denial) this.onAccess(name, true);
    room?.receive(message);
  }

  /** Whether an open copy may still get the record of a sent write. */
  awaits(write: StoredWrite): boolean {
    return this.#lacking(write).some(Boolean);
  }

  /** Soon removes the content of the sent writes that no view needs any more. */
  sweepSoon(): void {
    if (this.#sweeping.isSet) return;
    const receipts = [...this.#host.outbox.receipts.values()];
    this.#awaited = new Set(receipts.flatMap((it) => (it.body === undefined ? [] : it.sequence)));
    if (this.#awaited.size > 0) this.#sweeping.set(ARRIVAL_MS, () => this.#sweep());
  }

  close(): void {
    this.#sweeping.clear();
    for (const interest of this.#markers.values()) this.remove(interest);
    this.#markers.clear();
  }

  #sweep(): void {
    let isAgain = false;
    const late = new Set<Copy>();
    this.#host.outbox.strip((write) => {
      const lacking = this.#lacking(write);
      if (!this.#awaited.has(write.sequence)) isAgain = true;
      else if (lacking.length === 0) return true;
      else for (const copy of lacking) if (copy?.phase === 'live') late.add(copy);
      return false;
    });
    for (const copy of late) {
      this.#askedFor.set(copy, this.#awaited);
      copy.restart();
    }
    if (isAgain) this.sweepSoon();
  }

  /** The copies that may still get the record of a sent write. Undefined stands for one that is only stored. */
  #lacking({ room, topic: name, sequence, outcome }: StoredWrite): (Copy | undefined)[] {
    return [name, name, headOf(name)].flatMap((topic, at) => {
      const kind = at === 0 ? 'events' : 'rows';
      const copy = this.#rooms.get(room)?.copyOf(kind, topic);
      const head = this.#host.cache.heads.get(copyKeyOf({ kind, room, topic }));
      const isOver =
        (copy ?? head) === undefined ||
        (outcome?.state === 'sent' && outcome.offset <= (head?.position?.offset ?? -1)) ||
        sequence <= (head?.ownSequence ?? 0) ||
        (copy?.phase === 'live' && this.#askedFor.get(copy)?.has(sequence));
      return isOver ? [] : [copy];
    });
  }

  #keepCounting(room: string, topic: string, isKept: boolean): void {
    const want = { kind: 'unread', room, topic } as const;
    const key = copyKeyOf(want);
    const kept = this.#markers.get(key);
    if (isKept && kept === undefined) {
      const interest = { want, front: { add() {} }, tell() {} };
      this.#markers.set(key, interest);
      this.add(interest);
    } else if (!isKept && kept !== undefined) {
      this.#markers.delete(key);
      // The count is still at work, and may lose its last interest.
      void Promise.resolve().then(() => this.remove(kept));
    }
  }
}
