/** The pending writes as a store. Only a page that imports it downloads it. */
import type { LiveStore, PendingWrite, Room, RoomWrite, Wait, WaitingWrite } from '../api.ts';
import type { StoredWrite } from '../storage/format.ts';
import { LazyStore } from './lazy-store.ts';
import { idOf } from './messages.ts';
import type { FrontContext, FrontRoom } from './room.ts';

const NONE: readonly WaitingWrite[] = [];
const STORING: Wait = { waitsFor: 'storage', reason: 'the write is being stored' };
const SENDING: Wait = { waitsFor: 'answer', reason: 'the write is on its way' };
const stores = /*@__PURE__*/ new WeakMap<object, PendingStore>();

/**
 * The writes of this browser that wait for the server, oldest first, each with why it waits. `of` is a room, or for all
 * rooms a result of `openRooms`, `openBus` or `connect`. The same argument gives the same store.
 */
export function pendingWrites(
  of: Room | { room(name: string): Room },
): LiveStore<readonly WaitingWrite[]> {
  if (!stores.has(of)) {
    // To name a room does not join it.
    const { front } = ('room' in of ? of.room('any') : of) as FrontRoom;
    if (!front)
      throw new RangeError('`pendingWrites` needs a room or a client: is an `await` missing?');
    stores.set(of, new PendingStore(front, 'room' in of ? undefined : of));
  }
  return stores.get(of)!;
}

class PendingStore extends LazyStore<readonly WaitingWrite[]> {
  readonly #front: FrontContext;
  /** Keeps the room alive, so that its name goes on leading to this store. */
  readonly #of: Room | undefined;
  readonly #described = new WeakMap<StoredWrite, PendingWrite & Partial<Wait>>();
  #writes = NONE;
  #state: 'off' | 'current' | 'due' = 'off';
  #last: Promise<void> = Promise.resolve();

  constructor(front: FrontContext, of: Room | undefined) {
    super({ ...front, name: '', begin: () => !front.isClosed(), ended() {} });
    this.#front = front;
    this.#of = of;
  }

  protected snapshot(): readonly WaitingWrite[] {
    return this.#writes;
  }

  protected activate(): void {
    this.#state = 'current';
    this.#front.mirror.lanes.listeners.add(this.#invalidate);
    this.#invalidate();
  }

  protected deactivate(): void {
    this.#front.mirror.lanes.listeners.delete(this.#invalidate);
    [this.#state, this.#writes] = ['off', NONE];
  }

  readonly #invalidate = (): void => {
    if (this.#front.isClosed()) return this.end();
    if (this.#state !== 'current') return;
    this.#state = 'due';
    this.#last = this.#last.then(() => this.#render()).catch(this.#front.report);
  };

  async #render(): Promise<void> {
    if (this.#state === 'due') this.#state = 'current';
    const { mirror, refusals } = this.#front;
    const writes = [...mirror.lanes.all.values()]
      .filter((lane) => !this.#of || lane.scan({}, 1)[0]!.room === this.#of.name)
      .flatMap((lane) => lane.scan().filter(({ outcome }) => !outcome))
      .sort((one, other) => one.sequence - other.sequence);
    const waits = writes.map((write) => this.#waitOf(write));
    await Promise.all(
      writes
        .filter((write) => !this.#described.has(write))
        .map(async (write) =>
          this.#described.set(write, {
            ...this.#handleOf(write),
            ...(await refusals.detailsOf(write)),
          }),
        ),
    );
    const next = writes.map((write, at) => {
      const [known, wait] = [this.#described.get(write)!, waits[at]!];
      if (known.waitsFor !== wait.waitsFor || known.reason !== wait.reason)
        this.#described.set(write, { ...known, ...wait });
      return this.#described.get(write) as WaitingWrite;
    });
    const before = this.#writes;
    const isSame = next.length === before.length && next.every((it, at) => it === before[at]);
    if (isSame || this.#state === 'off') return;
    this.#writes = next;
    this.changed();
  }

  #handleOf(write: StoredWrite): RoomWrite {
    const { mirror, publisher } = this.#front;
    const stored = mirror.unstored.at(write.sequence)?.stored;
    if (!stored) return publisher.handleOf(mirror.writer!, write.sequence, mirror.settledOf(write));
    return {
      id: idOf(mirror.writer!, write.sequence),
      settled: async (options) => (await stored).settled(options),
      cancel: async (options) => (await stored).cancel(options),
    };
  }

  #waitOf({ room, sequence }: StoredWrite): Wait {
    const { mirror, status } = this.#front;
    const { connection, stalled, unauthenticated, lastError } = status();
    if (mirror.unstored.at(sequence)) return STORING;
    if (stalled !== undefined) return { waitsFor: 'resume', reason: stalled };
    if (unauthenticated !== undefined) return { waitsFor: 'login', reason: unauthenticated };
    if (connection !== 'online')
      return { waitsFor: 'connection', reason: lastError ?? 'the client is connecting' };
    const delay = mirror.delays.find((it) => it.room === room);
    // For its rate the server names the last write that it holds back, and otherwise the first.
    if (!delay || (sequence < delay.sequence! && delay.errorName !== 'RateLimited')) return SENDING;
    const waitsFor = sequence > delay.sequence! ? 'earlier write' : 'server';
    return { waitsFor, reason: `${delay.reason} (${delay.errorName})` };
  }
}
