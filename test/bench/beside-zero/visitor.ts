/** A browser with a new profile on the disk. apps/probe.js is its half in the page. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium, type Page } from 'playwright-core';
import { chromiumFlags } from '../../support/chromium.ts';
import { until } from '../../support/until.ts';
import type { Task } from './servers.ts';
import type { Site } from './site.ts';

const BROWSER_START_MS = 1500;
/** Zero stores its rows when the page has been idle for a while. */
const IDLE_MS = 2500;
/** To ask the page earlier would take time from it. */
const VISIT_MS = 1000;

export class Visitor implements AsyncDisposable {
  readonly page: Page;
  readonly #site: Site;

  static async start({ apps, folder, rows }: Task, site: Site): Promise<Visitor> {
    const browser = await chromium.launchPersistentContext(mkdtempSync(join(folder, 'profile-')), {
      executablePath: process.env['CHROMIUM']!,
      args: [...chromiumFlags],
    });
    const page = browser.pages()[0]!.on('pageerror', (it) => process.stderr.write(`${it.stack}\n`));
    await page.addInitScript(`window.newestId = ${rows}`);
    await page.addInitScript({ path: join(apps, 'probe.js') });
    await sleep(BROWSER_START_MS);
    return new Visitor(page, site);
  }

  private constructor(page: Page, site: Site) {
    this.page = page;
    this.#site = site;
  }

  /** The time is from the navigation until the DOM has exactly the right 50 issues. The bytes include a second more. */
  async load(): Promise<{ readonly ms: number; readonly bytes: number }> {
    const { page } = this;
    this.#site.socketBytes = 0;
    await (page.url() === this.#site.url ? page.reload() : page.goto(this.#site.url));
    await sleep(VISIT_MS);
    return { ms: await this.#awaited('window.shownMs'), bytes: this.#site.socketBytes };
  }

  /** When the page first showed that, by the wall clock. */
  seenAt(id: number, votes: number): Promise<number> {
    return this.#awaited(`seenAt['${id} ${votes}']`);
  }

  async whenStored(): Promise<void> {
    await sleep(IDLE_MS);
    await this.#awaited('isStored()');
  }

  /** After a full collection, with the contents of buffers. */
  async heapBytes(): Promise<number> {
    const tools = await this.page.context().newCDPSession(this.page);
    await tools.send('HeapProfiler.collectGarbage');
    const { usedSize, backingStorageSize } = await tools.send('Runtime.getHeapUsage');
    await tools.detach();
    return usedSize + backingStorageSize;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.page.context().close();
  }

  async #awaited(expression: string): Promise<number> {
    await until(() => this.page.evaluate<boolean>(`!!${expression}`)).catch((cause: unknown) => {
      throw new Error(`the page lacks ${expression}`, { cause });
    });
    return this.page.evaluate<number>(expression);
  }
}
