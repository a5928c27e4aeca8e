/**
 * A write that was made at an address which no server had confirmed has that address in `madeAt` (own-app.ts). This finds out
 * whether the address leads to the app of the present connection, and then lets the write be sent or refuses it. The other
 * writes of its room wait meanwhile.
 */
import type { FencedStorage } from '../storage/fenced-storage.ts';
import type { StoredWrite } from '../storage/format.ts';
import { noteRefused } from '../storage/takeovers.ts';
import { Timer, retryMs } from '../timer.ts';
import type { Delays } from './delays.ts';
import { isOwnAddress, leadsToOwnApp } from './other-address.ts';
import type { Addresses, DoubtedAddress } from './other-address.ts';
import { OTHER_APP } from './own-app.ts';
import type { Context } from './part.ts';

type CheckContext = Pick<Context, 'clock' | 'random' | 'server' | 'outbox' | 'sender'>;

/** The writes of one address. */
interface Group extends DoubtedAddress {
  readonly writes: StoredWrite[];
  /** By room, the function that lets it send again. */
  readonly holds: Map<string, () => void>;
}

export class AddressCheck {
  readonly #context: CheckContext;
  readonly #storage: FencedStorage;
  readonly #delays: Delays;
  readonly #addresses: Addresses;
  readonly #timer: Timer;
  /** By the stored form of their address. The first is being decided. Undefined while the session is not online. */
  #groups: Map<string, Group> | undefined;
  /** Those of the last connection. They hold their rooms until the next one, because the sender stops later than this. */
  readonly #interrupted: Group[] = [];

  constructor(context: CheckContext, storage: FencedStorage, delays: Delays, addresses: Addresses) {
    this.#context = context;
    this.#storage = storage;
    this.#delays = delays;
    this.#addresses = addresses;
    this.#timer = new Timer(context.clock);
  }

  /** Call it before the sender starts. */
  start(): void {
    for (const group of this.#interrupted.splice(0)) this.#release(group);
    this.#groups = new Map();
    this.added(this.#context.outbox.pending.values());
  }

  stop(): void {
    this.#timer.clear();
    this.#interrupted.push(...(this.#groups?.values() ?? []));
    this.#groups = undefined;
  }

  /** Call it before the sender gets these writes. */
  added(writes: Iterable<StoredWrite>): void {
    const groups = this.#groups;
    const wasIdle = groups?.size === 0;
    for (const write of groups ? writes : []) {
      const { madeAt, room, heldIn } = write;
      if (!madeAt || (!heldIn && isOwnAddress(this.#addresses, madeAt))) continue;
      const group: Group = groups!.get(madeAt.address) ?? {
        madeAt,
        writes: [],
        holds: new Map(),
        silences: 0,
      };
      groups!.set(madeAt.address, group);
      group.writes.push(write);
      if (!group.holds.has(room)) group.holds.set(room, this.#context.sender.hold(room));
    }
    if (wasIdle && groups.size > 0) void this.#decideAll(groups);
  }

  async #decideAll(groups: Map<string, Group>): Promise<void> {
    const { outbox, sender, random } = this.#context;
    for (const [address, group] of groups) {
      let isOwn: boolean | undefined;
      for (let failures = 0; ; failures++) {
        // The outbox reports a storage that fails.
        isOwn = await this.#leadsToOwnApp(group).catch(() => undefined);
        if (groups !== this.#groups) return;
        if (isOwn !== undefined) break;
        const reason = 'writes wait until the address at which they were made answers';
        for (const room of group.holds.keys())
          this.#delays.set({ room, errorName: 'Unavailable', reason });
        await new Promise<void>((resolve) => this.#timer.set(retryMs(random, failures), resolve));
      }
      // More writes may join the group meanwhile.
      for (let writes; (writes = group.writes.splice(0)).length > 0;) {
        if (isOwn) await outbox.confirmAddress(writes);
        // Without the note, the files of these writes are reported, too.
        else
          await this.#storage.transact('relaxed', (it) => noteRefused(it, writes)).catch(() => {});
        if (groups !== this.#groups) return;
        if (!isOwn) for (const write of writes) sender.refuse(write, OTHER_APP);
      }
      groups.delete(address);
      this.#release(group);
    }
  }

  #release({ holds }: Group): void {
    for (const [room, release] of holds) {
      this.#delays.end(room);
      release();
    }
  }

  #leadsToOwnApp(group: Group): Promise<boolean | undefined> {
    const { clock, server } = this.#context;
    const ownId = server.welcome?.app?.id;
    const overHttp = server.status.transport === 'http';
    const asker = { ...this.#addresses, clock, storage: this.#storage, ownId, overHttp };
    return leadsToOwnApp(asker, group);
  }
}
