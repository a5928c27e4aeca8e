/**
 * Tests a broker that several tabs of a site share. The broker runs in one of the tabs. While all tabs send events, the
 * test repeatedly closes, crashes or blocks the tab with the broker, and another tab must take over. Each tab must
 * receive all events in the same order, and every acknowledged event must be among them.
 */
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { startSite } from './page.ts';
import type { OpenPage, Site } from './page.ts';

const { rounds, report } = campaign('tabs', 2);
const HANG_MS = 9_000;
const TABS = 3;
const EVENTS_PER_TAB_MIN = 20;

/** This script lets a test block the page and its workers. It also collects the workers of the page. */
const prelude = (): string => `
  globalThis.hang = (forMs) => { for (const endMs = Date.now() + forMs; Date.now() < endMs;); };
  // Atomics.wait blocks a worker without using processor time.
  const block = (forMs) => {
    const memory = new WebAssembly.Memory({ shared: true, initial: 1, maximum: 1 });
    Atomics.wait(new Int32Array(memory.buffer), 0, 0, forMs);
  };
  if (globalThis.window === undefined)
    addEventListener('message', ({ data }) => data.hangForMs && block(data.hangForMs));
  else {
    const Real = Worker;
    globalThis.workers = [];
    globalThis.Worker = class extends Real {
      constructor(...args) {
        super(...args);
        workers.push(this);
      }
    };
  }
`;

/** The page sends events all the time, receives all events, and measures the longest delay. */
const code = `
  import { openBus } from '@odradek/web/bus';
  const bus = await openBus({ name: 'tabs' });
  const me = crypto.randomUUID();
  const state = { received: [], sent: [], longestMs: 0, isSending: true };
  (async () => {
    for await (const { value } of bus.consume('events', { from: 'earliest' })) state.received.push(value);
  })();
  const sending = (async () => {
    for (let n = 0; state.isSending; n++) {
      const startedMs = performance.now();
      await bus.send('events', { value: me + n });
      state.longestMs = Math.max(state.longestMs, performance.now() - startedMs);
      state.sent.push(me + n);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  globalThis.tab = {
    isLeader: () => bus.getSnapshot().isLeader,
    sent: () => state.sent,
    received: () => state.received,
    takeLongestMs: () => [state.longestMs, (state.longestMs = 0)][0],
    stop: async () => { state.isSending = false; await sending; },
  };
`;

/** The type of a worker in the page. */
interface Worker {
  postMessage(message: unknown): void;
}

interface Tab {
  isLeader(): boolean;
  sent(): readonly string[];
  received(): readonly string[];
  takeLongestMs(): number;
  stop(): Promise<void>;
}

const ask = <Name extends keyof Tab>(page: Page, name: Name) =>
  page.evaluate(
    (method: string): unknown => (globalThis as unknown as { tab: Tab }).tab[method as keyof Tab](),
    name as string,
  ) as Promise<Awaited<ReturnType<Tab[Name]>>>;

/** Crashes the process of the page with all of its workers. */
async function crash(page: Page): Promise<void> {
  const crashed = page.waitForEvent('crash');
  page.goto('chrome://crash').catch(() => {});
  await crashed;
}

/** Several tabs that all send events. */
class Tabs implements AsyncDisposable {
  readonly #site: Site;
  readonly #first: OpenPage;
  readonly #url: string;
  readonly acknowledged = new Set<string>();
  all: Page[];

  static async open(): Promise<Tabs> {
    const site = await startSite({ code }, {}, { prelude });
    const first = await site.open("default-src 'none'; script-src 'self'");
    const tabs = new Tabs(site, first);
    await first.page.waitForFunction(() => 'tab' in globalThis);
    await tabs.openMissing();
    return tabs;
  }

  private constructor(site: Site, first: OpenPage) {
    this.#site = site;
    this.#first = first;
    this.#url = first.page.url();
    this.all = [first.page];
  }

  async openMissing(): Promise<void> {
    while (this.all.length < TABS) {
      const page = await this.#first.page.context().newPage();
      await page.goto(this.#url);
      await page.waitForFunction(() => 'tab' in globalThis);
      this.all.push(page);
    }
  }

  /** Resolves when each tab has sent some further events. */
  async allSend(tabs = this.all): Promise<void> {
    const sentByEach = () => Promise.all(tabs.map(async (tab) => (await ask(tab, 'sent')).length));
    const before = await sentByEach();
    await until(async () =>
      (await sentByEach()).every((count, at) => count >= before[at]! + EVENTS_PER_TAB_MIN),
    );
  }

  /** Returns the tab that runs the broker and the other tabs. Resets the longest delay of the others. */
  async split(): Promise<{ readonly leader: Page; readonly others: Page[] }> {
    let leader: Page | undefined;
    await until(async () => {
      for (const tab of this.all) if (await ask(tab, 'isLeader')) leader = tab;
      return leader !== undefined;
    });
    for (const value of await ask(leader!, 'sent')) this.acknowledged.add(value);
    const others = this.all.filter((tab) => tab !== leader);
    for (const tab of others) await ask(tab, 'takeLongestMs');
    return { leader: leader!, others };
  }

  /** Stops all tabs. Each must have received all acknowledged events once, in the same order. */
  async agree(): Promise<void> {
    const { all, acknowledged } = this;
    for (const tab of all) await ask(tab, 'stop');
    for (const tab of all) for (const value of await ask(tab, 'sent')) acknowledged.add(value);
    const received = () => Promise.all(all.map((tab) => ask(tab, 'received')));
    await until(async () => {
      const [one, ...others] = await received();
      const values = new Set(one);
      return (
        others.every((other) => other.length === one!.length) &&
        [...acknowledged].every((value) => values.has(value))
      );
    });
    const [one, ...others] = await received();
    for (const other of others) expect(other).toEqual(one);
    expect(new Set(one).size).toBe(one!.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#site[Symbol.asyncDispose]();
  }
}

const longestMs = async (tabs: readonly Page[]): Promise<number> =>
  Math.round(Math.max(...(await Promise.all(tabs.map((tab) => ask(tab, 'takeLongestMs'))))));

it(
  'tabs receive all events in one order while the leading tab is closed or crashes',
  async () => {
    await using tabs = await Tabs.open();
    const gapsMs: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await tabs.openMissing();
      await tabs.allSend();
      const { leader, others } = await tabs.split();
      tabs.all = others;
      await (round % 2 === 0 ? leader.close() : crash(leader));
      await tabs.allSend();
      gapsMs.push(await longestMs(others));
    }
    await tabs.agree();
    report({ leadersKilled: rounds });
    expectWithin(
      'time until other tabs continue after the leading tab was lost',
      Math.max(...gapsMs),
      5_000,
    );
  },
  300_000 + rounds * 60_000,
);

it(
  'tabs continue while the leading tab hangs, and the hanging tab works again later, without leading',
  async () => {
    await using tabs = await Tabs.open();
    const gapsMs: number[] = [];
    for (let round = 0; round < rounds; round++) {
      await tabs.allSend();
      const { leader, others } = await tabs.split();
      // In every other round, only the worker with the broker hangs, and its page notices this. In the remaining rounds
      // the whole tab hangs, and another tab has to take over.
      const isWhole = round % 2 === 1;
      const hanging = leader.evaluate(
        ([forMs, withPage]) => {
          const page = globalThis as unknown as { workers: Worker[]; hang(ms: number): void };
          page.workers.at(-1)!.postMessage({ hangForMs: forMs });
          if (withPage) page.hang(forMs);
        },
        [HANG_MS, isWhole] as const,
      );
      await tabs.allSend(others);
      gapsMs.push(await longestMs(others));
      await hanging;
      await tabs.allSend();
      expect((await tabs.split()).leader).not.toBe(leader);
    }
    await tabs.agree();
    report({ leadersHung: rounds });
    expectWithin(
      'time until other tabs continue after the leading tab hung',
      Math.max(...gapsMs),
      5_000,
    );
  },
  300_000 + rounds * 60_000,
);
