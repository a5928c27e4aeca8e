/** The product and the model side by side. */
import type { RoomServer } from '@odradek/rooms/server';
import { hostJobs } from '@odradek/simulator/testing';
import { RoomsWorld, SeededRandom } from '@odradek/simulator/testing/rooms';
import { LAYOUTS } from '../site.ts';
import { SHARED_LAYOUTS } from '../troubles.ts';
import { TOPICS, appOf } from './app.ts';
import { Bucket } from './bucket.ts';
import { Device } from './device.ts';
import { Model, ROOMS, TABLES, USERS, type Item, type Span } from './model.ts';
import { Requests } from './requests.ts';

export const ALL_LAYOUTS = { ...LAYOUTS, ...SHARED_LAYOUTS };

/** After a crash, a server with a shared store removes no bytes for this time. */
const PROBATION_MS = 80_000;

export interface Step {
  readonly site: Site;
  readonly random: SeededRandom;
  readonly device: Device;
  readonly room: string;
}

/** It resolves with words for the report of a failure, or with undefined if it had nothing to work on. */
export type Operation = readonly [weight: number, run: (step: Step) => Promise<string | undefined>];

export class Site {
  readonly model: Model = new Model((file) =>
    this.devices.some((it) => it.user === file.owner && it.hasCopyOf(file)),
  );
  readonly layout: keyof typeof ALL_LAYOUTS;
  readonly sharesBlobs: boolean;
  readonly world: RoomsWorld;
  readonly bucket: Bucket;
  /** By user and file, what the model has expected at the last check. */
  readonly expectations = new Map<string, string>();
  devices: readonly Device[] = [];
  restore: (() => Promise<void>) | undefined;
  readonly #random: SeededRandom;
  readonly #counts: Record<string, number>;

  constructor(seed: number, counts: Record<string, number>) {
    this.#random = new SeededRandom(seed, 'site');
    this.#counts = counts;
    // A run with peers takes several times as long.
    const layouts = this.#random.happens(0.2) ? SHARED_LAYOUTS : LAYOUTS;
    this.layout = this.#random.pick(Object.keys(layouts) as Site['layout'][]);
    this.sharesBlobs = seed % 4 === 2;
    this.world = new RoomsWorld({
      ...ALL_LAYOUTS[this.layout],
      seed,
      sharesBlobs: this.sharesBlobs,
      app: appOf(this.model),
      jobs: hostJobs(),
      brokers: 1,
      settings: { 'log.cleaner.backoff.ms': '2000' },
    });
    this.bucket = new Bucket(this.world, new SeededRandom(seed, 'bucket'));
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs;
  }

  since(fromMs: number): Span {
    return { fromMs, toMs: this.nowMs };
  }

  count(entry: string): void {
    this.#counts[entry] = (this.#counts[entry] ?? 0) + 1;
  }

  anyServer(): RoomServer {
    return this.#random.pick(this.world.servers).server!;
  }

  requestsOf(user: string): Requests {
    return new Requests(this.world, user, this.#random.below(this.world.servers.length));
  }

  async openDevices(): Promise<void> {
    const { world } = this;
    this.devices = USERS.map((user, at) => new Device(world, user, at % world.servers.length));
    for (const { page } of this.devices) await page.lead();
    await this.untilConnected();
  }

  async untilConnected(): Promise<void> {
    for (const { page, front } of this.devices.filter(({ isOnline }) => isOnline)) {
      page.session!.wake();
      await this.world.until(() => front.getSnapshot().connection === 'online');
    }
  }

  /** Kills a server and starts it again. */
  async crash(losesStore = false): Promise<void> {
    const { world } = this;
    const node = this.#random.pick(world.servers);
    const host = world.gateways.length > 0 ? node : world.brokers[0]!;
    host.kill();
    if (losesStore) node.store.lose();
    await world.wait(100);
    host.start();
    await world.until(() => node.isReady);
    await this.untilRecovered();
  }

  /** The peers of a killed server need a while to take over its rooms. */
  async untilRecovered(): Promise<void> {
    await this.world.wait(this.layout in SHARED_LAYOUTS ? 20_000 : 1000);
    if (this.sharesBlobs) await this.world.wait(PROBATION_MS);
    await this.untilConnected();
  }

  /** The records as server code reads them. */
  async storedItems(): Promise<Item[]> {
    const items: Item[] = [];
    for (const room of ROOMS)
      for (const table of TABLES) {
        const records = await this.world.result(this.anyServer().room(room).read(TOPICS[table]));
        for (const { key, offset, value } of records)
          items.push({ room, table, key: table === 'events' ? `${offset}` : key!, value: value! });
      }
    return items;
  }
}
