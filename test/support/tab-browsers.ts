/**
 * Gives tests one small interface to Chromium and Firefox: a test can open several tabs that share storage, run code in
 * a tab, freeze a tab (pause its page and workers), and kill the browser. Tests that need more than this use
 * persistent-browser.ts, which supports only Chromium.
 */
import type { Page } from 'playwright-core';
import { Firefox } from './firefox/firefox.ts';
import { PersistentBrowser } from './persistent-browser.ts';

export interface Tab {
  /** Resolves when the page has loaded. */
  goto(url: string): Promise<void>;
  /** Runs a function in the page. Its argument and its result must be plain data. */
  evaluate<Result, Argument = undefined>(
    run: (argument: Argument) => Result,
    argument?: Argument,
  ): Promise<Awaited<Result>>;
  /** Stops the page and its workers. The returned function lets them continue. */
  freeze(): Promise<() => Promise<void>>;
  close(): Promise<void>;
}

export interface TabBrowser extends AsyncDisposable {
  /** Opens a tab in the foreground. Its address must differ from those of the other tabs. */
  open(url: string): Promise<Tab>;
  /** Resolves when all processes of the browser have exited. */
  kill(): Promise<void>;
}

export interface InstalledBrowser {
  readonly name: string;
  /** `profile` is the folder for the browser's data. */
  start(profile: string): Promise<TabBrowser>;
}

async function startChromium(profile: string): Promise<TabBrowser> {
  const browser = await PersistentBrowser.start(profile);
  return {
    async open(url) {
      const page = await browser.tabs.newPage();
      await page.goto(url);
      return chromiumTab(page);
    },
    kill: () => browser.kill(),
    [Symbol.asyncDispose]: () => browser.kill(),
  };
}

const chromiumTab = (page: Page): Tab => ({
  goto: async (url) => void (await page.goto(url)),
  evaluate: (run, argument) =>
    page.evaluate(run as (argument: unknown) => never, argument as unknown),
  async freeze() {
    // Chromium freezes only hidden tabs.
    const others = page.context().pages();
    await others.findLast((it) => it !== page)!.bringToFront();
    const devtools = await page.context().newCDPSession(page);
    const change = async (state: 'frozen' | 'active'): Promise<void> => {
      await devtools.send('Page.setWebLifecycleState', { state });
    };
    await change('frozen');
    return () => change('active');
  },
  close: () => page.close(),
});

export const tabBrowsers: readonly InstalledBrowser[] = [
  { name: 'Chromium', start: startChromium },
  { name: 'Firefox', start: (profile) => Firefox.start(profile) },
];

/** Only Chromium, unless TEST_BROWSERS is `all`. */
export const chromiumOrAll: readonly InstalledBrowser[] =
  process.env['TEST_BROWSERS'] === 'all' ? tabBrowsers : tabBrowsers.slice(0, 1);

/**
 * For tests with frozen tabs. `npm run test:system` uses Chromium, because Firefox may freeze a tab in the middle of a write, and
 * then keeps the data locked (docs/reference/browser.md).
 */
export const freezingBrowsers = chromiumOrAll;
