/**
 * Tests how a broker in a web page handles problems in the browser: the storage quota is used up, the user clears the
 * storage, a tab goes to the back/forward cache, or the clock changes. The broker must report the problem and continue.
 * frozen-tab.test.ts tests frozen tabs.
 */
import type { CDPSession, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { controlBrokers } from '../support/broker-control-node.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import type { TemporaryFolder } from '../support/temporary-folder.ts';
import { storages } from '../support/storages.ts';
import { until } from '../support/until.ts';
import { moveClocks, movableClocks } from './clocks.ts';
import { serveSite } from './page.ts';
import type { ServedSite } from './page.ts';

/**
 * The part of the address after "#" contains the kind of storage, the name of the bus and the address of its server.
 */
const code = `
  import { topic } from '@odradek/client';
  import { openBus } from '@odradek/web/bus';
  const large = topic('large', { value: 'bytes' });
  const [storage, name, upstream] = location.hash.slice(1).split('/');
  const bus = await openBus({ name, storage, ...(upstream && { upstream }) });
  const received = [];
  (async () => {
    for await (const { value } of bus.consume('events', { from: 'earliest' })) received.push(value);
  })().catch((error) => received.push(String(error)));
  const asPlainObject = ({ name, message }) => ({ name, message });
  globalThis.tab = {
    send: (value) => bus.send('events', { value }).then(() => undefined, asPlainObject),
    /** Random bytes, since repeated bytes would be compressed. */
    async fill(pieces) {
      for (let n = 0; n < pieces; n++)
        await bus.send(large, { value: crypto.getRandomValues(new Uint8Array(65_536)) });
    },
    async count(pieces) {
      let count = 0;
      for await (const _ of bus.consume(large, { from: 'earliest' })) if (++count === pieces) break;
      const [end] = await bus.admin.listOffsets('large', 'latest');
      return end.offset;
    },
    publish: async (value) => (await (await bus.publish('orders', { value })).settled()).state,
    received: () => received,
    status: () => bus.getSnapshot(),
  };
`;

interface PlainError {
  readonly name: string;
  readonly message: string;
}
interface Tab {
  send(value: unknown): Promise<PlainError | undefined>;
  fill(pieces: number): Promise<void>;
  count(pieces: number): Promise<number>;
  publish(value: unknown): Promise<string>;
  received(): readonly unknown[];
  status(): {
    readonly isLeader: boolean;
    readonly problems: readonly string[];
    readonly outbox: { readonly notices: readonly { readonly kind: string }[] };
  };
}
declare const tab: Tab;

const send = (page: Page, value: unknown) => page.evaluate((it) => tab.send(it), value);
const received = (page: Page) => page.evaluate(() => tab.received());
const status = (page: Page) => page.evaluate(() => tab.status());

/** An empty broker needs 4 MB. */
const QUOTA_BYTES = 10_000_000;
const PIECES = 160;

const ANSWER_MS = 10_000;

/** While it clears the storage, Chromium can leave a call unanswered for ever. The result is then undefined. */
function unlessUnanswered<T>(call: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(undefined), ANSWER_MS);
    call.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

describe('a bus in a browser', () => {
  let site: ServedSite;
  let profile: TemporaryFolder;
  let browser: PersistentBrowser;
  /**
   * This DevTools session changes the storage settings. They apply only while its page is open, so this page stays
   * open.
   */
  let control: CDPSession;
  beforeAll(async () => {
    site = await serveSite({ code }, { prelude: () => movableClocks() });
    profile = await temporaryFolder();
    browser = await PersistentBrowser.start(profile.path);
    control = await browser.tabs.newCDPSession(browser.tabs.pages()[0]!);
  });
  afterEach(async () => {
    for (const page of browser.tabs.pages()) if (page.url().startsWith('http')) await page.close();
  });
  afterAll(async () => {
    await browser.kill();
    await site[Symbol.asyncDispose]();
    await profile[Symbol.asyncDispose]();
  });

  const isOpen = (page: Page) =>
    until(() => page.evaluate(() => 'tab' in globalThis).catch(() => false));

  describe.each(storages)('over %s', (storage) => {
    async function open(name: string, upstream = ''): Promise<Page> {
      const page = await browser.tabs.newPage();
      await page.goto(`${site.origin}/#${storage}/${storage}-${name}/${upstream}`);
      await isOpen(page);
      return page;
    }
    /**
     * Clears the storage. On a busy machine, Chromium sometimes answers without clearing anything. So the request is
     * repeated until the database `mark` is gone.
     */
    const clear = async (page: Page): Promise<void> => {
      await page.evaluate(
        "new Promise((resolve) => (indexedDB.open('mark').onsuccess = ({ target }) => resolve(target.result.close())))",
      );
      await until(async () => {
        await unlessUnanswered(
          control.send('Storage.clearDataForOrigin', {
            origin: site.origin,
            storageTypes: 'file_systems,indexeddb',
          }),
        );
        let names: readonly string[] | undefined;
        await until(async () => {
          names = await unlessUnanswered(
            page.evaluate<string[]>(
              'indexedDB.databases().then((all) => all.map(({ name }) => name))',
            ),
          );
          return names !== undefined;
        });
        return !names!.includes('mark');
      });
    };

    it('reports that no quota is left, and continues on its own when there is space again', async () => {
      // The quota is set before the tab opens, because the browser caches the free space for a while.
      const quota = async (quotaSize?: number): Promise<void> => {
        await control.send('Storage.overrideQuotaForOrigin', {
          origin: site.origin,
          ...(quotaSize !== undefined && { quotaSize }),
        });
      };
      await quota(QUOTA_BYTES);
      const page = await open('quota');
      expect(await send(page, 'before')).toBeUndefined();
      const filling = page.evaluate((pieces) => tab.fill(pieces), PIECES);
      await until(async () => (await status(page)).problems.length > 0);
      expect((await status(page)).problems.join()).toMatch(
        /partition large-0 is offline: .*no quota is left: shorten the retention, or ask/,
      );
      await quota();
      await filling;
      await until(async () => (await status(page)).problems.length === 0);
      expect(await page.evaluate((pieces) => tab.count(pieces), PIECES)).toBe(PIECES);
      expect(await send(page, 'after')).toBeUndefined();
      await until(async () => (await received(page)).length === 2);
    });

    it('reports that its storage was cleared, and continues with an empty one', async () => {
      const [page, other] = [await open('cleared'), await open('cleared')];
      for (const value of ['one', 'two']) expect(await send(page, value)).toBeUndefined();
      await until(async () => (await received(other)).length === 2);
      await clear(page);
      await until(async () => /cleared/.test((await status(other)).problems.join()));
      for (const tab of [page, other]) expect(await send(tab, 'new')).toBeUndefined();
      for (const tab of [page, other])
        await until(async () => (await received(tab)).join() === 'one,two,new,new');
    });

    it('can publish to the server after its storage was cleared', async () => {
      await using brokers = controlBrokers();
      const { webSocket } = await brokers.start();
      const page = await open('outbox', `${webSocket.host}:${webSocket.port}`);
      const publish = (value: number) => page.evaluate((it) => tab.publish(it), value);
      expect(await publish(1)).toBe('sent');
      await clear(page);
      await until(
        async () => (await status(page)).outbox.notices.at(-1)?.kind === 'storageCleared',
      );
      expect(await publish(2)).toBe('sent');
    });

    it('continues when the user returns to the page with the back button', async () => {
      const page = await open('back');
      expect(await send(page, 1)).toBeUndefined();
      // Chromium keeps the page with its worker in the back/forward cache. On a busy machine it may reload the page
      // instead.
      await until(async () => {
        await page.evaluate('globalThis.isTheSame = true');
        await page.goto('about:blank');
        await page.evaluate('void setTimeout(() => history.back(), 0)');
        await isOpen(page);
        return page.evaluate('globalThis.isTheSame === true');
      });
      expect(await send(page, 2)).toBeUndefined();
      await until(async () => (await received(page)).join() === '1,2');
    });

    it('keeps the order of records when the clock jumps back and forth', async () => {
      const page = await open('clock');
      const hours = [0, -48, 96, 24 * 30, -24 * 400, 24 * 400];
      for (const each of hours) {
        await moveClocks(page, { wallMs: each * 3_600_000 });
        expect(await send(page, each)).toBeUndefined();
      }
      await until(async () => (await received(page)).length === hours.length);
      expect(await received(page)).toEqual(hours);
      expect((await status(page)).problems).toEqual([]);
    });
  });
});
