/** The product and the model of a firm side by side. */
import type { ServerRoom } from '@odradek/rooms';
import type { RoomServer } from '@odradek/rooms/server';
import { hostJobs } from '@odradek/simulator/testing';
import {
  RoomsWorld,
  backUp,
  type SeededRandom,
  type StoreOptions,
} from '@odradek/simulator/testing/rooms';
import { LAYOUTS } from '../site.ts';
import { SHARED_LAYOUTS } from '../troubles.ts';
import { ROOM, appOf } from './app.ts';
import { Device, type EarlierClient } from './device.ts';
import {
  apply,
  emptyFirm,
  isAllowed,
  orderReliedOn,
  secretsOf,
  seenBy,
  setsTechnician,
  type Change,
  type Person,
} from './model.ts';

/** The first is always in the office. The last has the earlier client. */
export const NAMES = ['olga', 'tim', 'tara', 'otto'];
const QUIET_MS = 2500;
/** After a restore, the server takes 5 seconds to repair the earlier client's copy, and refuses its writes for 5 more. */
const BACKLOG_MS = 15_000;

export class Site {
  readonly world: RoomsWorld;
  readonly devices: readonly Device[];
  firm = emptyFirm();
  /** Which server runs the app's own code. */
  serverIndex = 0;
  /** Whether each write of a page is accepted, by its step. */
  readonly outcomes = { model: new Map<number, boolean>(), product: new Map<number, boolean>() };

  /** The steps whose writes the product has refused because a key had gone to a new row. */
  readonly refusedForReuse = new Set<number>();
  /** Whether it does so depends on what the tab has shown. So the model takes that from an earlier run, if the key was reused. */
  knownRefusals: ReadonlySet<number> = new Set();
  readonly #createdKeys = new Set<string>();
  readonly #reusedKeys = new Set<string>();

  constructor(
    seed: number,
    random: SeededRandom,
    stores: StoreOptions,
    earlier: EarlierClient,
    isShared: boolean,
  ) {
    const people = NAMES.map((id, at) => ({ id, isOffice: at === 0 }));
    const layout = random.pick<{ servers: number }>(
      Object.values(isShared ? SHARED_LAYOUTS : LAYOUTS),
    );
    this.world = new RoomsWorld({
      ...layout,
      seed,
      stores,
      app: appOf(people),
      jobs: hostJobs(),
      brokers: 1,
    });
    this.devices = people.map((person, at) => {
      const isLast = at === people.length - 1;
      const device = new Device(
        this.world,
        person,
        isLast || random.happens(0.25),
        isLast ? earlier : undefined,
      );
      device.page.server = at % this.world.servers.length;
      device.showsPresence = isShared;
      return device;
    });
  }

  get server(): RoomServer {
    return this.world.servers[this.serverIndex]!.server!;
  }

  get room(): ServerRoom {
    return this.server.room(ROOM);
  }

  /** In the model. */
  apply(change: Change, by: Person): boolean {
    const { orders, customers, visits } = this.firm;
    const exists = (): boolean => [orders, customers, visits].some((rows) => rows.has(change.key));
    const existed = exists();
    const isAccepted = apply(this.firm, change, by);
    if (!existed && exists())
      (this.#createdKeys.has(change.key) ? this.#reusedKeys : this.#createdKeys).add(change.key);
    this.show();
    return isAccepted;
  }

  /** In the model, the pages that are online catch up. */
  show(): void {
    for (const device of this.devices.filter(({ isOnline }) => isOnline)) {
      device.copy = seenBy(device.person, this.firm);
      device.recent.push(device.copy);
      device.past.push(device.copy);
      for (const secret of secretsOf(device.copy)) device.allowed.add(secret);
      for (const open of device.queries) open.isCurrent = true;
    }
  }

  /** In the model, they send their writes. */
  send(): void {
    this.show();
    for (const { isOnline, isEarlier, outbox, person } of this.devices) {
      // These orders lack the technician that the page had shown (docs/reference/rooms-page.md#after-a-write-that-is-not-stored).
      const unassigned = new Set<string | undefined>();
      for (const { id, change } of isOnline ? outbox.splice(0) : []) {
        const order = orderReliedOn(change);
        const isReused = [change.key, order].some((key) => key && this.#reusedKeys.has(key));
        const isSuperseded =
          !isEarlier && (unassigned.has(order) || (isReused && this.knownRefusals.has(id)));
        const isStored =
          !isSuperseded && isAllowed(this.firm, change, person) && this.apply(change, person);
        this.outcomes.model.set(id, isStored);
        if (setsTechnician(change)) unassigned[isStored ? 'delete' : 'add'](change.key);
      }
    }
  }

  async settle(): Promise<void> {
    this.send();
    const online = this.devices.filter(({ isOnline }) => isOnline);
    const dials = (): string => online.map(({ page }) => page.dialedAtMs.length).join();
    const isDone = (): boolean =>
      online.every(
        ({ front }) => front.getSnapshot().connection === 'online' && !front.getSnapshot().pending,
      );
    const quietMs = online.some(({ isInDoubt }) => isInDoubt) ? BACKLOG_MS : QUIET_MS;
    for (let before; before !== dials() || !isDone();) {
      await this.world.until(isDone);
      before = dials();
      await this.world.wait(quietMs);
    }
    for (const device of online) {
      device.isCutOff = false;
      device.isInDoubt = false;
      device.lostKeys.clear();
      device.past = device.past.filter((it) => !device.undone.has(it));
    }
    for (const device of this.devices) device.recent = device.isOnline ? [device.copy] : [];
  }

  /** Returns the function that restores the product and the model. No page may write in between, because it would send that again. */
  async backUp(): Promise<() => Promise<void>> {
    const firm = structuredClone(this.firm);
    const kept = new Set(this.devices.flatMap(({ past }) => past));
    await this.#closeServers();
    const restore = await backUp(this.world);
    return async () => {
      await this.#closeServers();
      this.firm = firm;
      for (const device of this.devices)
        if (device.isEarlier && device.wasErased) device.restoresAfterErasure++;
      for (const device of this.devices) device.isInDoubt = device.isEarlier;
      for (const { past, undone } of this.devices)
        for (const state of past) if (!kept.has(state)) undone.add(state);
      this.show();
      await restore();
    };
  }

  async #closeServers(): Promise<void> {
    const { world } = this;
    for (const device of this.devices) device.isCutOff = true;
    await world.result(Promise.all(world.servers.map(({ server }) => server?.close())));
    for (const gateway of world.gateways) gateway.kill();
  }
}
