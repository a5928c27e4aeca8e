/**
 * Builds the site of the manual, serves its files under a path that the build does not know, and reads it in Chromium.
 * Screenshots go to test-results/site.
 */
import { once } from 'node:events';
import { readFile, readdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ConsolePage } from '../console/console-page.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { run } from '../support/run.ts';
import type { Finished } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import type { TemporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const PATH = '/some/folder/';
const BUILD_MS_MAX = 900_000;
const TYPES: Record<string, string> = {
  '.css': 'text/css',
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.svg': 'image/svg+xml',
  '.wasm': 'application/wasm',
};

let folder: TemporaryFolder;
let built: Finished;
let server: Server;
let host: string;
const browser = sharedChromium();

const build = (out: string): Promise<Finished> =>
  run(process.execPath, [join(ROOT, 'scripts/site.mjs'), '--out', out], {
    timeoutMs: BUILD_MS_MAX,
  });

beforeAll(async () => {
  folder = await temporaryFolder();
  built = await build(folder.path);
  server = createServer((request, response) => {
    const { pathname } = new URL(request.url!, 'http://site');
    if (!pathname.startsWith(PATH)) return void response.writeHead(404).end();
    const file = pathname.replace(/\/$/, '/index.html').slice(PATH.length);
    const headers = { 'content-type': TYPES[extname(file)] ?? 'application/octet-stream' };
    readFile(join(folder.path, file)).then(
      (contents) => response.writeHead(200, headers).end(contents),
      () => response.writeHead(404).end(),
    );
  }).listen(0, '127.0.0.1');
  // Otherwise a busy browser may send a request on a connection that the server is closing.
  server.keepAliveTimeout = 0;
  await once(server, 'listening');
  host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
}, 2 * BUILD_MS_MAX);

afterAll(async () => {
  await browser.close();
  server?.close();
  await folder?.[Symbol.asyncDispose]();
});

/** The class of the console's tests collects errors and hosts, and has the accessibility check. */
const watch = (page: Page): ConsolePage => new ConsolePage(page, `http://${host}`);

async function open(place: string, width = 1280): Promise<ConsolePage> {
  const context = await patientContext(browser, {
    viewport: { width, height: 860 },
    // The theme has no transitions then, so no colour is checked halfway.
    reducedMotion: 'reduce',
  });
  const tab = watch(await context.newPage());
  await tab.page.goto(`http://${host}${PATH}${place}`);
  // Vue sets this property when it has taken over the HTML.
  await tab.page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
  return tab;
}

async function expectNoProblems(tab: ConsolePage, screenshot: string): Promise<void> {
  await tab.expectNoProblems(`../site/${screenshot}`);
  expect(tab.hosts).toEqual([host]);
  const isTooWide = 'document.documentElement.scrollWidth > innerWidth';
  expect(await tab.page.evaluate(isTooWide)).toBe(false);
}

it('builds without a dead link', () => {
  expect(built.stderr.match(/^dead link.*/gm) ?? []).toEqual([]);
  expect({ code: built.code, stderr: built.stderr }).toEqual({
    code: 0,
    stderr: expect.any(String),
  });
});

it('does not build into a folder that has files', async () => {
  await using other = await temporaryFolder();
  await writeFile(join(other.path, 'mine.txt'), '');
  expect((await build(other.path)).stderr).toContain('is not empty');
  expect(await readdir(other.path)).toEqual(['mine.txt']);
});

describe.each([390, 1280])('at a width of %i px', (width) => {
  it('the start page leads to the tutorial', async () => {
    await using tab = await open('', width);
    const { page } = tab;
    await page.locator('.language-js').waitFor();
    await expectNoProblems(tab, `start-${width}`);

    await page.locator('.VPFeature[href$="/start/tutorial.html"]').click();
    await page.locator('.VPDoc h1').waitFor();
    await page.mouse.move(0, 0);
    await expectNoProblems(tab, `guide-${width}`);
    // This link was written for the start page, which is in another folder.
    await page.locator('.VPNavBarTitle a').click();
    await page.locator('.VPHero').waitFor();
    expect(page.url()).toBe(`http://${host}${PATH}`);
  });

  it('the demo runs in its page, and shares a card with a second tab', async () => {
    await using tab = await open('demo.html', width);
    const board = tab.page.frameLocator('iframe');
    await board.locator('.card').first().waitFor();
    const input = board.locator('[data-column=doing] .add input');
    await input.fill('Read the manual');
    await input.press('Enter');
    await board.locator('.card:not(.pending, .sent)', { hasText: 'Read the manual' }).waitFor();
    await expectNoProblems(tab, `demo-${width}`);

    // The check above does not look into the frame.
    const second = watch(await tab.page.context().newPage());
    const link = tab.page.getByRole('link', { name: 'Open a second tab' });
    await second.page.goto(new URL((await link.getAttribute('href'))!, tab.page.url()).href);
    await second.page.locator('.card', { hasText: 'Read the manual' }).waitFor();
    await expectNoProblems(second, `board-${width}`);
  });
});

it('the search finds a function of the API', async () => {
  await using tab = await open('guides/rooms.html');
  const { page } = tab;
  await page.getByRole('button', { name: 'Search' }).click();
  await page.locator('#localsearch-input').fill('startTestBroker');
  await page.locator('a.result[href$="/reference/api/testing.html#starttestbroker"]').click();
  await page.locator('h3#starttestbroker').waitFor();
  expect(page.url()).toBe(`http://${host}${PATH}reference/api/testing.html#starttestbroker`);
  expect(tab.hosts).toEqual([host]);
});

it('shows an example of the repository, and its files', async () => {
  await using tab = await open('repository/examples/team-chat/');
  await tab.page.locator('.vp-doc li a[href$="/server.js.source.html"]').last().click();
  await tab.page.getByRole('heading', { name: 'examples/team-chat/server.js' }).waitFor();
  expect(await tab.page.locator('pre').textContent()).toBe(
    await readFile(join(ROOT, 'examples/team-chat/server.js'), 'utf8'),
  );
});

it('draws a diagram', async () => {
  await using tab = await open('internals/machines/producer.html');
  await tab.page.locator('.diagram svg[aria-roledescription^=state]').waitFor();
  await expectNoProblems(tab, 'diagram');
});

it('draws a chart with the figures of its table, and does not load Mermaid for it', async () => {
  await using tab = await open('reference/benchmarks.html');
  const chart = tab.page.locator('.chart').first();
  const cells = tab.page.locator('.chart + table').first().locator('td:nth-child(2)');
  const medians = (await cells.allTextContents()).map((it) => Number(it.replaceAll(',', '')));
  const bars = await chart.locator('.bar').all();
  const widths = await Promise.all(bars.map(async (bar) => (await bar.boundingBox())!.width));
  expect(widths.length).toBeGreaterThan(1);
  const shares = (values: number[]): number[] => values.map((it) => it / Math.max(...values));
  expect(shares(widths)).toEqual(shares(medians).map((it) => expect.closeTo(it, 1)));
  expect(await tab.page.evaluate('"mermaid" in globalThis')).toBe(false);
  await chart.scrollIntoViewIfNeeded();
  await tab.page.screenshot({ path: join(ROOT, 'test-results/site/chart.png') });
});
