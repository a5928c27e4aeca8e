/**
 * All tabs of a site share one broker, which runs in one of them. Browsers freeze hidden tabs to save energy, so these
 * tests check that another tab takes over when the tab that runs the broker is frozen.
 */
import { describe, it } from 'vitest';
import { storages } from '../support/storages.ts';
import { freezingBrowsers } from '../support/tab-browsers.ts';
import type { Tab } from '../support/tab-browsers.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { serveSite } from './page.ts';

/**
 * The part of the address after "#" contains the kind of storage. The bus ends its worker when the browser announces that
 * it freezes the page. Not every browser does that, so this page hides the events, and the worker is frozen too.
 */
const code = `
  import { openBus } from '@odradek/web/bus';
  for (const type of ['freeze', 'resume'])
    addEventListener(type, (event) => event.stopImmediatePropagation(), { capture: true });
  const [storage] = location.hash.slice(1).split('/');
  const bus = await openBus({ name: 'frozen', ...(storage && { storage }) });
  const received = [];
  (async () => {
    for await (const { value } of bus.consume('events', { from: 'earliest' })) received.push(value);
  })();
  globalThis.tab = {
    send: (value) => bus.send('events', { value }),
    received: () => received,
    isLeader: () => bus.getSnapshot().isLeader,
  };
`;

/** The functions of the page. */
declare const tab: {
  send(value: number): Promise<unknown>;
  received(): readonly number[];
  isLeader(): boolean;
};

const send = (page: Tab, value: number) =>
  page.evaluate((it) => tab.send(it).then(() => {}), value);
const received = (page: Tab) => page.evaluate(() => tab.received());
const isLeader = (page: Tab) => page.evaluate(() => tab.isLeader());

/**
 * In Firefox, the test does not choose the storage. With Firefox's OPFS, no tab could take over from a frozen one, so
 * the bus chooses a storage that works.
 */
const cases = freezingBrowsers.flatMap((browser) =>
  (browser.name === 'Chromium' ? storages : ['']).map((storage) => ({ ...browser, storage })),
);

describe.each(cases)('tabs in $name $storage', ({ name, storage, start }) => {
  it('continue while the leading tab is frozen, and the frozen tab works again later, without leading', async () => {
    await using site = await serveSite({ code });
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const open = async (id: string): Promise<Tab> => {
      const page = await browser.open(`${site.origin}/#${storage}/${id}`);
      await until(() => page.evaluate(() => 'tab' in globalThis));
      return page;
    };
    const leading = await open('leading');
    await send(leading, 1);
    await until(() => isLeader(leading));
    const other = await open('other');

    const thaw = await leading.freeze();
    const frozenMs = performance.now();
    await send(other, 2);
    expectWithin(
      `${name} ${storage}: time until another tab sends after the leading tab froze`,
      performance.now() - frozenMs,
      5_000,
    );
    await thaw();
    await send(leading, 3);
    for (const page of [leading, other])
      await until(async () => (await received(page)).join() === '1,2,3');
    await until(async () => (await isLeader(other)) && !(await isLeader(leading)));
  });
});
