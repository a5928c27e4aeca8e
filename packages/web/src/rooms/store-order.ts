/**
 * Each store of a user has an outbox and a connection of its own (users/further-stores.ts). So that an older write cannot
 * replace a newer one, a write waits while another store has an earlier one for its room.
 */
import type { RoomFront, SendGate } from '@odradek/rooms/client';
import { Listeners } from '../listeners.ts';
import type { UserData } from '../users/user-data.ts';

/** After a store has connected, it waits this long for the others to open and to connect. */
const PATIENCE_MS = 10_000;

/** The wait for the other stores, on one connection. */
interface Wait {
  /** Set until the patience ends. */
  timer?: ReturnType<typeof setTimeout> | undefined;
  /** Whether the stores that have writes are open. */
  hasLooked?: boolean;
}

export class StoreOrder implements SendGate {
  readonly #listeners = new Listeners();
  readonly subscribe = this.#listeners.add;
  readonly #front: RoomFront;
  readonly #data: UserData;
  /** Those of the user's open stores, with this one. */
  #all = new Set<StoreOrder>([this]);
  #firstTimes: ReadonlyMap<string, number> | undefined;
  /** Undefined while the store is not online. */
  #wait: Wait | undefined;

  constructor(front: RoomFront, data: UserData) {
    this.#front = front;
    this.#data = data;
    front.subscribe(() => this.#changed());
  }

  /** Returns the function that ends this. */
  include(further: StoreOrder): () => void {
    further.#all = this.#all.add(further);
    return () => {
      this.#all.delete(further);
      this.#tellAll();
    };
  }

  holds(room: string, timestampMs: number): boolean {
    if (this.#data.guard.furtherStores.length === 0) return false;
    const isPatient = this.#wait === undefined || this.#wait.timer !== undefined;
    if (isPatient && !this.#wait?.hasLooked) return true;
    return [...this.#all].some((other) => {
      if (other === this || !(isPatient || other.#wait)) return false;
      other.#firstTimes ??= other.#front.firstPendingTimes();
      return other.#firstTimes ? other.#firstTimes.get(room)! < timestampMs : isPatient;
    });
  }

  #changed(): void {
    this.#firstTimes = undefined;
    if (this.#front.getSnapshot().connection !== 'online') {
      clearTimeout(this.#wait?.timer);
      this.#wait = undefined;
    } else if (this.#wait === undefined) void this.#connected();
    if (this.#all.size > 1) this.#tellAll();
  }

  /** Another tab may have left writes in a further store, or that store may have needed a server's answer. */
  async #connected(): Promise<void> {
    const wait: Wait = {};
    this.#wait = wait;
    if (this.#data.guard.furtherStores.length > 0)
      wait.timer = setTimeout(() => {
        wait.timer = undefined;
        this.#tellAll();
      }, PATIENCE_MS);
    for (const other of this.#all) if (other.#wait === undefined) other.#front.resume();
    const [main] = this.#all;
    await (await main!.#data.whenFurther).look();
    wait.hasLooked = true;
    this.#tellAll();
  }

  #tellAll(): void {
    for (const each of this.#all) each.#listeners.call();
  }
}
