/**
 * Serves the built demo as static files, and opens it in the system's Chromium. Screenshots go to test-results/demo.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { build, preview } from 'vite';
import { keepLog } from '../support/broker-logs.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

export interface DemoSite extends AsyncDisposable {
  readonly url: string;
  /** A separate browser context, with storage of its own. */
  visitor(options?: Parameters<Browser['newContext']>[0]): Promise<Visitor>;
  /** Replaces the served demo with a new version, which differs only in its title. */
  release(title: string): Promise<void>;
}

export interface Visitor extends AsyncDisposable {
  readonly context: BrowserContext;
  /** The hosts that pages and workers have contacted. */
  readonly hosts: ReadonlySet<string>;
  /** Uncaught errors, and errors that the browser reports, such as violated content policies and missing files. */
  readonly errors: readonly string[];
  /** Opens a tab, and waits for a card. If none appears, the error contains the page's text and the errors. */
  open(query?: string): Promise<Page>;
}

const SCREENSHOTS = join(import.meta.dirname, '../../test-results/demo');
const TEXT_TIMEOUT_MS = 5_000;
const ERRORS_SHOWN_MAX = 10;

export async function startDemo(): Promise<DemoSite> {
  const folder = await temporaryFolder({ isInMemory: true });
  const configFile = join(import.meta.dirname, '../../demo/vite.config.ts');
  const options = { configFile, logLevel: 'error', build: { outDir: folder.path } } as const;
  await build(options);
  const server = await preview({ ...options, preview: { host: '127.0.0.1', port: 0 } });
  const url = server.resolvedUrls!.local[0]!;
  const browser = sharedChromium();
  return {
    url,
    async visitor(contextOptions) {
      const context = await patientContext(browser, {
        viewport: { width: 1280, height: 860 },
        ...contextOptions,
      });
      const hosts = new Set<string>();
      const errors: string[] = [];
      context.on('request', (request) => hosts.add(new URL(request.url()).host));
      context.on('weberror', (error) => errors.push(String(error.error())));
      context.on('console', (message) => {
        if (message.type() === 'error') errors.push(message.text());
      });
      const describe = async (pages: readonly Page[]): Promise<readonly string[]> => [
        ...(await Promise.all(pages.map(textOf))),
        ...errors.slice(-ERRORS_SHOWN_MAX).map((error) => `error: ${error}`),
      ];
      // The report of a failed test is written after the tabs were closed.
      let lastShown: readonly string[] | undefined;
      keepLog('the tabs of a visitor showed', () => lastShown ?? describe(context.pages()));
      return {
        context,
        hosts,
        errors,
        async open(query = '') {
          const page = await context.newPage();
          page.on('websocket', (socket) => hosts.add(new URL(socket.url()).host));
          await page.goto(url + query);
          try {
            // A page that has given up need not be waited for.
            await page.waitForSelector('.card, .notice.failure');
            if (await page.isVisible('.notice.failure')) throw new Error('the page has given up');
          } catch (cause) {
            const lines = [`no card appeared: ${String(cause)}`, ...(await describe([page]))];
            throw new Error(lines.join('\n'), { cause });
          }
          return page;
        },
        async [Symbol.asyncDispose]() {
          lastShown = await describe(context.pages());
          await context.close();
        },
      };
    },
    async release(title) {
      const replace = async (name: string, from: RegExp, to: string): Promise<void> => {
        const path = join(folder.path, name);
        await writeFile(path, (await readFile(path, 'utf8')).replace(from, to));
      };
      await replace('index.html', /<title>[^<]*/, `<title>${title}`);
      await replace('service-worker.js', /VERSION = '\w+'/, "VERSION = 'another'");
    },
    async [Symbol.asyncDispose]() {
      await browser.close();
      await server.close();
      await folder[Symbol.asyncDispose]();
    },
  };
}

/** The address and the text of a page, in one line. */
async function textOf(page: Page): Promise<string> {
  const text = await page.innerText('body', { timeout: TEXT_TIMEOUT_MS }).catch(String);
  return `${page.url()}: ${text.replaceAll(/\s*\n\s*/g, ' | ')}`;
}

export const screenshot = (page: Page, name: string) =>
  page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true });

/** The texts of the cards, for each column from top to bottom. */
export const boardOf = (page: Page): Promise<readonly (readonly string[])[]> =>
  page.$$eval('.column', (columns) =>
    columns.map((column) => [...column.querySelectorAll('.card p')].map((it) => it.textContent)),
  );

export const addCard = async (page: Page, column: string, text: string): Promise<void> => {
  await page.fill(`[data-column=${column}] .add input`, text);
  await page.press(`[data-column=${column}] .add input`, 'Enter');
};

/** Moves a card with the keyboard. */
export const moveCard = async (page: Page, text: string, ...keys: string[]): Promise<void> => {
  await page.getByRole('button', { name: `Move: ${text}` }).focus();
  for (const key of ['Space', ...keys, 'Space']) await page.keyboard.press(key);
};
