/**
 * Starts Chromium with a profile on the disk. A test can kill the browser. If the test starts it again with the same
 * profile, the stored data is still there. The tabs behave as in a user's browser: only one of them is visible, and
 * Chromium may freeze the others or keep pages in the back/forward cache.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { chromium, type Browser, type BrowserContext } from 'playwright-core';
import { killOnExit } from './broker-process.ts';
import { chromiumFlags, findWholeChromium } from './chromium.ts';
import { WAIT_MS_MAX } from './until.ts';

/**
 * Parts of Chromium that no page can notice, such as the pop-ups of the address bar, which are pages with a process of
 * their own. Without them, a browser with a few tabs needs a quarter less processor time.
 */
const WITHOUT_EXTRAS: readonly string[] = [
  `--disable-features=${[
    ...['InitialWebUI', 'PreloadTopChromeWebUI', 'WebUIReloadButton'],
    ...['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup', 'WebUIOmniboxFullPopup'],
    ...['MediaRouter', 'OptimizationHints', 'Translate'],
  ].join()}`,
  '--disable-component-extensions-with-background-pages',
  '--disable-default-apps',
  '--disable-extensions',
];

export class PersistentBrowser implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #browser: Browser;

  /** @param preferences - the user's settings in a new profile */
  static async start(profile: string, preferences?: object): Promise<PersistentBrowser> {
    if (preferences !== undefined) {
      await mkdir(join(profile, 'Default'), { recursive: true });
      await writeFile(join(profile, 'Default/Preferences'), JSON.stringify(preferences));
    }
    const child = spawn(
      findWholeChromium(),
      [
        ...chromiumFlags,
        ...WITHOUT_EXTRAS,
        '--headless=new',
        '--remote-debugging-port=0',
        `--user-data-dir=${profile}`,
        'about:blank',
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    killOnExit(child);
    const address = await new Promise<string>((resolve, reject) => {
      let output = '';
      child.stderr!.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        const found = /DevTools listening on (\S+)/.exec(output)?.[1];
        if (found !== undefined) resolve(found);
      });
      child.on('exit', () => reject(new Error(`Chromium exited: ${output}`)));
    });
    // With Playwright's defaults, no tab would ever be frozen.
    const browser = await chromium.connectOverCDP(address, {
      noDefaults: true,
      timeout: WAIT_MS_MAX,
    });
    browser.contexts()[0]!.setDefaultTimeout(WAIT_MS_MAX);
    return new PersistentBrowser(child, browser);
  }

  private constructor(child: ChildProcess, browser: Browser) {
    this.#child = child;
    this.#browser = browser;
  }

  get tabs(): BrowserContext {
    return this.#browser.contexts()[0]!;
  }

  /**
   * Kills the browser. Resolves when all of its processes have exited and so released their files. All of them share
   * the same `stderr`, so it closes when the last one exits.
   */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#child.on('close', resolve));
    this.#child.kill('SIGKILL');
    await ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
