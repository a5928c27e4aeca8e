/** The real product in virtual time: a broker, room servers, and the pages of the users. */
import { Bus } from '@odradek/client';
import { createHttpHandler } from '@odradek/http';
import type { Logger } from '@odradek/ports';
import type { App, RoomWrite } from '@odradek/rooms';
import type { RoomServer } from '@odradek/rooms/server';
import type { TraceLine } from '@odradek/simulator';
import { hostJobs } from '@odradek/simulator/testing';
import {
  RoomsWorld,
  backUp,
  startClient,
  type StoreOptions,
} from '@odradek/simulator/testing/rooms';
import { appOf } from './app.ts';
import { Browser } from './browser.ts';
import { ROOMS, USERS, type Outcome } from './model.ts';
import type { Version } from './room.ts';
import { SearchIndex } from './search-index.ts';
import { SHARED_LAYOUTS } from './troubles.ts';
import type { Seen } from './values.ts';

export const LAYOUTS = {
  'a server in the broker': { servers: 0, inBrokers: true },
  'one gateway': { servers: 1 },
  'two gateways': { servers: 2 },
};

export interface SiteOptions {
  readonly seed: number;
  readonly layout: keyof typeof LAYOUTS | keyof typeof SHARED_LAYOUTS;
  readonly version: Version;
  readonly stores: StoreOptions;
  readonly print?: ((line: TraceLine) => void) | undefined;
}

/** A user who only reads, with the newest version, and never loses a right. */
export const GUEST = 'guest';
const SETTINGS = { 'log.cleaner.backoff.ms': '2000' };
/** Only a super user may create a link from another machine. */
const TARGET_SETTINGS = {
  ...SETTINGS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => SILENT };

export class Site {
  world: RoomsWorld;
  /** A Kafka client. */
  bus: Bus;
  app: App;
  readonly browsers: ReadonlyMap<string, Browser>;
  /** By room, what the guest's loop over `follow` has got since the start. */
  readonly followed = new Map<string, readonly Seen[]>();
  readonly index = new SearchIndex();
  /** `USER ROOM`. */
  readonly banned = new Set<string>();
  /** These two are by the id of the write. */
  readonly outcomes = new Map<number, { readonly outcome: Outcome; readonly detail?: string }>();
  readonly pageWrites = new Map<number, RoomWrite>();
  /** The ids of the writes with the headers of others. */
  readonly derived = new Set<number>();
  isCompacted = false;
  /** Which server runs the app's own code. */
  serverIndex = 0;
  /** Whether a server may fail during the present step. */
  isInTrouble = false;
  restore: (() => Promise<void>) | undefined;
  readonly #options: SiteOptions;
  readonly #worlds: RoomsWorld[] = [];
  #machines = 0;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.app = this.appOf(options.version);
    this.world = this.newCluster();
    this.bus = this.clientOf(this.world);
    this.browsers = new Map([...USERS, GUEST].map((user) => [user, new Browser(this.world, user)]));
    this.browser('bob').page.server = this.world.servers.length - 1;
    for (const user of USERS) this.browser(user).showsPresence = this.isShared;
  }

  async start(): Promise<void> {
    await this.world.start();
    for (const user of USERS) await this.browser(user).load(this.#options.version);
    await this.browser(GUEST).load(2);
    for (const room of ROOMS) this.followed.set(room, this.browser(GUEST).follow(room, this.fail));
  }

  readonly fail = (error: unknown): void => this.world.violate(String(error));

  get server(): RoomServer {
    return this.world.servers[this.serverIndex]!.server!;
  }

  get isShared(): boolean {
    return this.#options.layout in SHARED_LAYOUTS;
  }

  browser(user: string): Browser {
    return this.browsers.get(user)!;
  }

  /** The guest, in a browser that has stored nothing. */
  newBrowser(): Browser {
    return new Browser(this.world, GUEST, `visitor${++this.#machines}`);
  }

  /** It is not started yet. */
  newCluster(beside?: RoomsWorld): RoomsWorld {
    const { seed, layout, stores, print } = this.#options;
    const world = new RoomsWorld({
      ...{ ...LAYOUTS, ...SHARED_LAYOUTS }[layout],
      seed,
      stores,
      print,
      app: this.app,
      jobs: hostJobs(),
      brokers: 1,
      settings: beside ? TARGET_SETTINGS : SETTINGS,
      beside: beside && { world: beside, prefix: `c${++this.#machines}` },
    });
    this.#worlds.push(world);
    return world;
  }

  /** Everything else is simulated, and needs no end. */
  async closeStores(): Promise<void> {
    for (const { store } of this.#worlds.flatMap(({ servers }) => servers)) await store.close();
  }

  clientOf({ environment }: RoomsWorld): Bus {
    return new Bus(startClient(environment, 'program', `program ${++this.#machines}`).cluster);
  }

  /** Calls the server's handler of HTTP. No socket is involved. */
  async fetch(
    path: string,
    token: string,
    body?: string,
    more?: Readonly<Record<string, string>>,
  ): Promise<{ readonly status: number; readonly text: string }> {
    const handler = createHttpHandler({
      ...this.bus.cluster.host,
      server: this.server,
      path: '/bus',
      verify: undefined,
      allowedHosts: [],
      bufferBytes: 2 ** 26,
      logger: SILENT,
    });
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      ...more,
    };
    const init = { headers, ...(body !== undefined && { method: 'POST', body }) };
    const response = await handler.fetch(new Request(`http://localhost/bus/${path}`, init));
    const text = await response.text();
    handler.close();
    return { status: response.status, text };
  }

  async closeServers(): Promise<void> {
    const { world } = this;
    await world.result(Promise.all(world.servers.map(({ server }) => server?.close())));
    for (const gateway of world.gateways) gateway.kill();
  }

  async deploy(version: Version): Promise<void> {
    const { world } = this;
    this.app = this.appOf(version);
    await this.closeServers();
    if (world.gateways.length === 0) await stopBroker(world);
    for (const node of world.servers) node.app = this.app;
    await world.start();
  }

  /** The search index is backed up and restored together with the broker. */
  async backUp(): Promise<void> {
    await this.closeServers();
    const restoreIndex = this.index.backUp();
    const restoreBroker = await backUp(this.world);
    this.restore = async () => {
      await this.closeServers();
      restoreIndex();
      await restoreBroker();
      this.#renewClient();
    };
  }

  /** Ends the present cluster, and leads everybody to the other one. */
  async switchTo(target: RoomsWorld): Promise<void> {
    for (const node of [...this.world.gateways, ...this.world.brokers]) node.kill();
    target.violation ??= this.world.violation;
    this.world = target;
    this.#renewClient();
    for (const { page } of this.browsers.values()) page.world = target;
    await target.start();
  }

  #renewClient(): void {
    this.bus.cluster.close();
    this.bus = this.clientOf(this.world);
  }

  appOf(version: Version, isOtherRelease = false): App {
    return appOf(
      version,
      {
        hasRight: (user, room) => !this.banned.has(`${user} ${room}`),
        index: (...call) => this.index.handle(...call),
        list: (change) => this.index.list(change),
        unlist: (erasure) => this.index.unlist(erasure),
        unindex: (...call) => this.index.erase(...call),
      },
      this.isShared,
      isOtherRelease,
    );
  }
}

export async function stopBroker(world: RoomsWorld): Promise<void> {
  const broker = world.brokers[0]!;
  broker.stop();
  await world.until(() => broker.state === 'down');
}
