/**
 * A write that was made at an address which no server had confirmed has that address in `madeAt` (own-app.ts). This finds out
 * whether the address leads to the app of the present connection, and then lets the write be sent or refuses it. The other
 * writes of its room wait meanwhile.
 */
import type { Connection } from '@odradek/ports';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import { APP, readApp, type MadeAt, type StoredWrite } from '../storage/format.ts';
import { Timer, retryMs } from '../timer.ts';
import type { Delays } from './delays.ts';
import { askForApp } from './ask-server.ts';
import { OTHER_APP, hasPathOf } from './own-app.ts';
import type { Context } from './part.ts';
import { changedNames, isIrrelevant, restoredAddress, storedFormOf } from './url-parameters.ts';

/** So often an address may fail to answer while the session's own one does. */
const SILENCES_MAX = 4;

export interface Addresses {
  /** What `dial` connects to, as `claimStorage` has got it. */
  readonly address?: string | undefined;
  /** As `dial`, for that address with another query. */
  readonly dialAt?: ((address: string, overHttp?: boolean) => Promise<Connection>) | undefined;
}

type CheckContext = Pick<Context, 'clock' | 'random' | 'server' | 'outbox' | 'sender'>;

/** The writes of one address. */
interface Group {
  readonly madeAt: MadeAt;
  readonly writes: StoredWrite[];
  /** By room, the function that lets it send again. */
  readonly holds: Map<string, () => void>;
  silences: number;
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
      if (!madeAt || (!heldIn && this.#isOwn(madeAt))) continue;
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
        else for (const write of writes) sender.refuse(write, OTHER_APP);
        if (groups !== this.#groups) return;
      }
      groups.delete(address);
      this.#release(group);
    }
  }

  #isOwn(madeAt: MadeAt): boolean {
    const { address } = this.#addresses;
    return !!address && madeAt.address === storedFormOf(address);
  }

  #release({ holds }: Group): void {
    for (const [room, release] of holds) {
      this.#delays.end(room);
      release();
    }
  }

  /** It is false also if nothing can tell. Undefined means that it has to be tried again. */
  async #leadsToOwnApp(group: Group): Promise<boolean | undefined> {
    const { clock, server } = this.#context;
    const { address, dialAt } = this.#addresses;
    const { madeAt } = group;
    const { parameters } = madeAt;
    const ownId = server.welcome?.app?.id;
    const app = await this.#storage.transact('read', readApp);
    if (this.#isOwn(madeAt) || app.addresses.includes(madeAt.address)) return true;
    if (!address || !parameters || !hasPathOf(app, madeAt.address)) return false;
    const varies = (name: string): boolean => isIrrelevant(app, name);
    const restored = restoredAddress(madeAt, address);
    const lost = changedNames(parameters, restored);
    if (!lost.every(varies)) return false;
    if (restored === address) return true;
    if (ownId && dialAt) {
      const ask = (at: string): Promise<string | undefined> =>
        askForApp({ clock, dial: () => dialAt(at, server.status.transport === 'http') });
      const id = await ask(restored);
      if (id === ownId) return true;
      if (id) return this.#noteOtherApp();
      // If the own address is silent too, the network has failed.
      if ((await ask(address)) === undefined || ++group.silences < SILENCES_MAX) return undefined;
    }
    // A signature that was lost may be the reason for the silence.
    return lost.length > 0 && changedNames(parameters, address).every(varies);
  }

  async #noteOtherApp(): Promise<false> {
    const noting = this.#storage.transact('relaxed', async (transaction) =>
      transaction.put(APP, 0, { ...(await readApp(transaction)), isQueryStrict: true }),
    );
    // A full storage must not hold up the room.
    await noting.catch(() => {});
    return false;
  }
}
