/**
 * Tests how a page gets the code of the built package: little of it until the first record, and the rest when the page
 * is idle. The page is offline when the web server refuses its files, which no cache holds.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  FIRST_RECORD_KIB,
  firstRecordSite,
  measureFirstRecord,
} from '../../scripts/first-record/measure.mjs';
import { bundleSite, serveSite } from '../../scripts/first-record/site.mjs';
import type { Site, SiteFiles } from '../../scripts/first-record/site.mjs';
import { sharedChromium } from '../support/shared-chromium.ts';
import { OTHER_BROWSERS } from '../support/other-browsers.ts';
import { patientPage } from '../support/patient-context.ts';
import { MapWithSources, framesOf } from '../support/stack-frames.ts';
import { until } from '../support/until.ts';

const INSTALLED = fileURLToPath(new URL('../../.cache/reader', import.meta.url));
/** A module with text of a piece exports the hash of the build, and the text. */
const PIECE = /^[^=]*=\["[0-9a-f]{10}",["'`]/;
const STRICT = "default-src 'none'; script-src 'self'; worker-src blob:; connect-src 'self' ws:";
const WITH_BLOBS = STRICT.replace("script-src 'self'", "script-src 'self' blob:");
const EVERYTHING = {
  group: 'one',
  queue: 'one',
  committed: 'two',
  made: true,
  documentation: expect.stringContaining('milliseconds'),
  node: 0,
  isCopied: false,
  hasMirrorCode: true,
  unsent: 1,
  isErased: true,
};

const browser = sharedChromium();
let files: SiteFiles;
beforeAll(async () => {
  files = await bundleSite(
    INSTALLED,
    readFileSync(new URL('pieces-app.js', import.meta.url), 'utf8'),
  );
});
afterAll(() => browser.close());

async function visit(site: Site): Promise<Page & AsyncDisposable> {
  const page = await patientPage(browser);
  await page.goto(site.origin);
  return page;
}

const missing = ({ requests }: Site, paths: readonly string[]): readonly string[] =>
  paths.filter((path) => !requests.some((each) => each.path === path));
const piecesOfWorker = (): readonly string[] =>
  [...files].flatMap(([path, text]) => (PIECE.test(text) ? path : []));

it(`downloads at most ${FIRST_RECORD_KIB} KiB with Brotli until the first record is stored`, async () => {
  const { bytes } = await measureFirstRecord(browser, await firstRecordSite(INSTALLED));
  expect(bytes / 1024).toBeGreaterThan(0);
  expect(bytes / 1024).toBeLessThanOrEqual(FIRST_RECORD_KIB);
});

it('downloads the rest by itself, also after a failure, and then has every feature offline', async () => {
  await using asked = Object.assign(await serveSite(files), { policy: WITH_BLOBS });
  await using asking = await visit(asked);
  await asking.evaluate('app.open()');
  await asking.evaluate('app.preload()');
  const needed = asked.requests.map(({ path }) => path);

  await using site = Object.assign(await serveSite(files), { policy: WITH_BLOBS });
  await using page = await patientPage(browser);
  // The page is not idle before the test says so.
  await page.addInitScript('globalThis.requestIdleCallback = (run) => (globalThis.beIdle = run)');
  await page.goto(site.origin);
  await page.evaluate('app.open()');
  site.isReachable = false;
  await expect(page.evaluate('app.preload()')).rejects.toThrow(
    'cannot be loaded: check the network',
  );
  expect(missing(site, needed)).not.toEqual([]);

  site.isReachable = true;
  await until(() => page.evaluate<boolean>("'beIdle' in globalThis"));
  await page.evaluate('beIdle()');
  await until(() => missing(site, needed).length === 0);
  site.isReachable = false;
  expect(await page.evaluate('app.useEverything()')).toEqual(EVERYTHING);
});

it('has every feature after a reload offline, with a service worker that keeps what was fetched', async () => {
  const keep = `onfetch = (event) => event.respondWith(caches.open('files').then(async (cache) =>
    (await cache.match(event.request)) ?? cache.add(event.request).then(() => cache.match(event.request))))`;
  await using site = await serveSite(new Map([...files, ['/keep.js', keep]]));
  await using page = await visit(site);
  await page.evaluate('app.installServiceWorker()');
  await page.reload();
  await page.evaluate('app.open().then(app.preload).then(app.commitAndClose)');
  site.isReachable = false;
  await page.reload();
  expect(await page.evaluate('app.open().then(app.useEverything)')).toEqual(EVERYTHING);
});

it('gives a piece to a dedicated broker when it needs it', async () => {
  await using site = await serveSite(files);
  await using page = await patientPage(browser);
  await page.addInitScript('globalThis.requestIdleCallback = () => {}');
  await page.goto(site.origin);
  await page.evaluate('app.startBroker()');
  const before = missing(site, piecesOfWorker()).length;
  expect(await page.evaluate('app.sendCompressed()')).toBe(0);
  expect(missing(site, piecesOfWorker()).length).toBeLessThan(before);
});

it('starts the worker with all its pieces if the policy forbids scripts from blobs', async () => {
  await using site = Object.assign(await serveSite(files), { policy: STRICT });
  await using page = await visit(site);
  await page.evaluate('app.open()');
  expect(missing(site, piecesOfWorker())).toEqual([]);
  expect(await page.evaluate('app.useEverything()')).toEqual(EVERYTHING);
});

it.each([WITH_BLOBS, STRICT])('has a source map for all pieces, under %s', async (policy) => {
  await using site = Object.assign(await serveSite(files), { policy });
  await using page = await visit(site);
  await page.evaluate('app.open()');
  const worker = page.workers().at(-1)!;
  // All parts of a broker set timers.
  await worker.evaluate(`{
    const original = setTimeout;
    globalThis.stacks = new Set();
    globalThis.setTimeout = (...args) => (stacks.add(new Error().stack), original(...args));
  }`);
  await page.evaluate('app.useGroup()');
  const frames = framesOf(await worker.evaluate<string>("[...stacks].join('\\n')")).filter(
    ({ file }) => file.startsWith('/node_modules/odradek/'),
  );
  const map = new MapWithSources(readFileSync(`${INSTALLED}${frames[0]!.file}.map`, 'utf8'));
  const origins = frames.map((frame) => map.originOf(frame));
  const setsTimer = (folder: string): boolean =>
    origins.some(({ source, text }) => source.includes(folder) && text.includes('setTimeout'));
  // The first is in the first piece, and the second in one that comes later.
  expect([setsTimer('/packages/web/'), setsTimer('/packages/coordinator/')]).toEqual([true, true]);
});

if (process.env['TEST_BROWSERS'] === 'all')
  for (const [name, open] of Object.entries(OTHER_BROWSERS))
    it.each([WITH_BLOBS, STRICT])(
      `has every feature offline in ${name}, under %s`,
      async (policy) => {
        let result: unknown;
        await using site: Site = await serveSite(files, (path) => {
          if (path === '/offline') site.isReachable = false;
          if (path.startsWith('/result?')) result = JSON.parse(decodeURIComponent(path.slice(8)));
        });
        site.policy = policy;
        await using _ = await open(`${site.origin}/#alone`);
        await until(() => result !== undefined);
        expect(result).toEqual(EVERYTHING);
        // Only a member of a cluster needs some of the pieces.
        if (policy === WITH_BLOBS) expect(missing(site, piecesOfWorker())).not.toEqual([]);
      },
    );
