/** A server, a laptop that meets faults, and the check of the promise that both must keep (promise.test.ts). */
import type { Notice, RecordRange } from '@odradek/client/outbox';
import type { Randomness } from '@odradek/protocol/testing';
import { expect } from 'vitest';
import { sharedChromium } from '../support/shared-chromium.ts';
import { Device, serveApplication, type Shown, type Surroundings, type Tab } from './device.ts';
import { Server, TABLES, topicOf, type Table, type User } from './server.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** A browser may need a long pause and a slow link until it is at rest. */
const AT_REST = { timeout: 120_000, interval: 200 };

interface Order {
  readonly user: User;
  readonly value: string;
  readonly local: number;
}

export class World implements AsyncDisposable {
  readonly server: Server;
  readonly laptop: Device;
  readonly randomness: Randomness;
  readonly tabs = new Set<Tab>();
  /** How far the clock of the next tab is wrong. */
  readonly clock: { wrongMs: number };
  readonly #surroundings: Surroundings;
  readonly #orders: Order[] = [];
  readonly #notices = new Map<User, Notice[]>();
  #texts = 0;

  static async start(randomness: Randomness): Promise<World> {
    const server = await Server.start();
    const clock = { wrongMs: 0 };
    const site = await serveApplication(() => server.aheadMs + clock.wrongMs);
    const browser = sharedChromium();
    const surroundings = { browser, server, site, errors: [] };
    return new World(surroundings, await Device.create(surroundings, 'ada'), randomness, clock);
  }

  private constructor(
    surroundings: Surroundings,
    laptop: Device,
    randomness: Randomness,
    clock: World['clock'],
  ) {
    this.#surroundings = surroundings;
    this.server = surroundings.server;
    this.laptop = laptop;
    this.randomness = randomness;
    this.clock = clock;
  }

  get orderCount(): number {
    return this.#orders.length;
  }

  async open(version: 1 | 2 = 2): Promise<Tab> {
    const tab = await this.laptop.open(version);
    this.tabs.add(tab);
    return tab;
  }

  async close(tabs: Iterable<Tab> = this.tabs): Promise<void> {
    for (const tab of [...tabs]) {
      await this.#outboxOf(tab);
      this.tabs.delete(tab);
      await tab.close();
    }
  }

  /** The user changes a few rows and places orders. */
  async work(tab: Tab): Promise<void> {
    for (let left = 2 + this.randomness.below(3); left > 0; left--) {
      const text = this.randomness.oneIn(4) ? null : this.newText();
      await tab.put('rows', this.randomness.pick(KEYS), text);
      const value = this.newText();
      this.#orders.push({ user: tab.user, value, local: await tab.order(value) });
    }
  }

  /** A program on the server adds rows, and returns their keys. */
  async addRows(table: Table, count: number): Promise<readonly string[]> {
    const keys = Array.from({ length: count }, () => this.newText());
    await this.server.write(
      table,
      keys.map((key) => ({ key, value: { id: key, text: key } })),
    );
    return keys;
  }

  newText(): string {
    return `t${++this.#texts}`;
  }

  /** Resolves when the tab has sent everything, and shows what the server has. */
  async untilAtRest(tab: Tab): Promise<void> {
    await tab.flush();
    const state = async () => {
      const { pending, refused } = await this.#outboxOf(tab);
      const [shown, stored] = [await tab.shown(), await this.#stored(tab.user)];
      const differences = differencesOf(shown, stored);
      return { pending, refused, differences, orders: this.#brokenOrders(tab.user, stored.orders) };
    };
    await expect
      .poll(state, AT_REST)
      .toEqual({ pending: 0, refused: 0, differences: [], orders: [] });
  }

  /** The promise: every tab shows what a new browser shows, and each order is on the server once, or is named. */
  async check(): Promise<void> {
    for (const tab of this.tabs) await this.untilAtRest(tab);
    this.clock.wrongMs = 0;
    this.server.link.limit(Infinity);
    await using other = await Device.create(this.#surroundings, this.laptop.user);
    const fresh = await other.open(2);
    await this.untilAtRest(fresh);
    const expected = await fresh.shown();
    for (const tab of this.tabs) {
      await this.untilAtRest(tab);
      expect(differencesOf(await tab.shown(), expected)).toEqual([]);
    }
    expect(this.#surroundings.errors).toEqual([]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { browser, site } = this.#surroundings;
    await browser.close();
    await site[Symbol.asyncDispose]();
    await this.server[Symbol.asyncDispose]();
  }

  /** An outbox shows only its latest notices, so this collects them. */
  async #outboxOf(tab: Tab): ReturnType<Tab['outbox']> {
    const outbox = await tab.outbox();
    const all = [...(this.#notices.get(tab.user) ?? []), ...outbox.notices];
    this.#notices.set(tab.user, [...new Map(all.map((it) => [JSON.stringify(it), it])).values()]);
    return outbox;
  }

  async #stored(user: User): Promise<Shown> {
    const tables: Record<string, Record<string, string>> = {};
    for (const table of TABLES) {
      const latest = new Map(
        (await this.server.read(table)).map(({ key, value }) => [key!, value]),
      );
      const rows = [...latest].filter(([, value]) => value !== null);
      tables[table] = Object.fromEntries(
        rows.map(([key, row]) => [key, (row as { text: string }).text]),
      );
    }
    const orders = (await this.server.read(topicOf(user))).map(({ value }) => value as string);
    return { tables, orders, orderTopics: [topicOf(user)] };
  }

  /** Only a notice about a loss excuses a missing order, and only one about a repetition excuses a second copy. */
  #brokenOrders(user: User, stored: readonly string[]): readonly string[] {
    const notices = this.#notices.get(user) ?? [];
    const names = (ranges: readonly RecordRange[] | undefined, local: number): boolean =>
      (ranges ?? []).some(
        (it) => it.topic === topicOf(user) && it.first <= local && local <= it.last,
      );
    return this.#orders.flatMap(({ user: owner, value, local }) => {
      const times = stored.filter((it) => it === value).length;
      const isNamed = notices.some((it) =>
        times === 0
          ? names(it.lost, local)
          : it.kind === 'producerExpired' && names(it.resent, local),
      );
      return owner !== user || times === 1 || isNamed
        ? []
        : [`${value} is on the server ${times} times`];
    });
  }
}

/** Compares only the tables that the tab's version of the application knows. */
function differencesOf(shown: Shown, expected: Shown): readonly string[] {
  const differences: string[] = [];
  const compare = (what: string, is: unknown, wanted: unknown): void => {
    const [one, other] = [is, wanted].map((it) => JSON.stringify(it ?? null));
    if (one !== other)
      differences.push(`${what} is ${one!.slice(0, 300)}, not ${other!.slice(0, 300)}`);
  };
  for (const [table, rows] of Object.entries(shown.tables)) {
    const wanted = expected.tables[table as Table]!;
    for (const key of Object.keys({ ...rows, ...wanted }))
      compare(`${table}/${key}`, rows[key], wanted[key]);
  }
  compare('the list of orders', shown.orders, expected.orders);
  compare('the list of readable topics', shown.orderTopics, expected.orderTopics);
  return differences;
}
