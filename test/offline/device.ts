/** A browser with storage and a clock of its own, and the application of promise.test.ts in its tabs. */
import type { Notice } from '@odradek/client/outbox';
import type { BrowserContext, Page } from 'playwright-core';
import { movableClocks } from '../page/clocks.ts';
import { serveSite, type ServedSite } from '../page/page.ts';
import { patientContext } from '../support/patient-context.ts';
import type { SharedChromium } from '../support/shared-chromium.ts';
import { TABLES, topicOf, type Server, type Table, type User } from './server.ts';

const APPLICATION = `
  import { view } from '@odradek/state';
  import { topicCollection } from '@odradek/state/tanstack-db';
  import { openBus } from '@odradek/web/bus';
  import { createCollection } from '@tanstack/db';

  globalThis.openApplication = async ({ upstream, user, tables, orders }) => {
    const mirror = [...tables, 'orders.*'];
    const bus = await openBus({ name: 'shop', upstream, user, credentials: () => token(), mirror });
    const collections = tables.map((topic) => {
      const collection = createCollection(topicCollection({ bus, topic, getKey: ({ id }) => id }));
      collection.subscribeChanges(() => {});
      return [topic, collection];
    });
    const ordered = view({ bus, topic: orders, initial: [], reduce: (all, { value }) => [...all, value] });
    globalThis.tab = {
      async put(table, id, text) {
        const rows = new Map(collections).get(table);
        if (text === null && !rows.has(id)) return;
        const change = text === null ? rows.delete(id)
          : rows.has(id) ? rows.update(id, (row) => void (row.text = text))
          : rows.insert({ id, text });
        await change.isPersisted.promise;
      },
      order: async (value) => (await bus.publish(orders, { value })).localOffset,
      async flush() {
        dispatchEvent(new Event('online'));
        await bus.flush();
      },
      shown: async () => ({
        tables: Object.fromEntries(collections.map(([topic, rows]) =>
          [topic, Object.fromEntries(rows.toArray.map(({ id, text }) => [id, text]))])),
        orders: ordered.getSnapshot(),
        orderTopics: bus.getSnapshot().closed ? [] :
          (await bus.admin.listTopics()).map(({ name }) => name).filter((name) => name.startsWith('orders.')),
      }),
      outbox: () => bus.getSnapshot().outbox,
    };
  };
`;

/** What a tab shows. */
export interface Shown {
  readonly tables: Readonly<Partial<Record<Table, Readonly<Record<string, string>>>>>;
  readonly orders: readonly string[];
  /** The topics with orders that the tab could read. */
  readonly orderTopics: readonly string[];
}

export interface OutboxState {
  readonly pending: number;
  readonly refused: number;
  readonly notices: readonly Notice[];
}

interface InPage {
  /** The text null deletes the row. */
  put(table: Table, id: string, text: string | null): Promise<void>;
  /** Returns the number of the record in the outbox. */
  order(value: string): Promise<number>;
  flush(): Promise<void>;
  shown(): Promise<Shown>;
  outbox(): Promise<OutboxState>;
}

export interface Tab extends InPage {
  readonly user: User;
  close(): Promise<void>;
}

export interface Surroundings {
  readonly browser: SharedChromium;
  readonly server: Server;
  readonly site: ServedSite;
  /** Receives the errors that pages do not catch. */
  readonly errors: string[];
}

/** `clockAheadMs` is asked for each new tab and worker. */
export const serveApplication = (clockAheadMs: () => number): Promise<ServedSite> =>
  serveSite({ code: APPLICATION }, { prelude: () => movableClocks(clockAheadMs()) });

export class Device implements AsyncDisposable {
  /** The user of the session. All tabs get their tokens from it, as from a cookie. */
  user: User;
  readonly #surroundings: Surroundings;
  readonly #context: BrowserContext;

  static async create(surroundings: Surroundings, user: User): Promise<Device> {
    const context = await patientContext(surroundings.browser);
    const device = new Device(surroundings, context, user);
    await context.exposeFunction('token', () => surroundings.server.tokenOf(device.user));
    return device;
  }

  private constructor(surroundings: Surroundings, context: BrowserContext, user: User) {
    this.#surroundings = surroundings;
    this.#context = context;
    this.user = user;
  }

  async open(version: 1 | 2): Promise<Tab> {
    const { server, site, errors } = this.#surroundings;
    const { user } = this;
    const page = await this.#context.newPage();
    page.on('pageerror', (error) => errors.push(String(error)));
    await page.goto(site.origin);
    await page.waitForFunction(() => 'openApplication' in globalThis);
    const upstream = `ws://127.0.0.1:${server.link.port}`;
    const options = { upstream, user, tables: TABLES.slice(0, version), orders: topicOf(user) };
    await page.evaluate(`openApplication(${JSON.stringify(options)})`);
    return {
      user,
      put: callIn(page, 'put'),
      order: callIn(page, 'order'),
      flush: callIn(page, 'flush'),
      shown: callIn(page, 'shown'),
      outbox: callIn(page, 'outbox'),
      close: () => page.close(),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#context.close();
  }
}

const callIn = <Name extends keyof InPage>(page: Page, name: Name): InPage[Name] =>
  ((...args: unknown[]) =>
    page.evaluate(`tab.${name}(...${JSON.stringify(args)})`)) as InPage[Name];
