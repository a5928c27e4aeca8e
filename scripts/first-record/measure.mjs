// Measures in Chromium what a page downloads until its first record is stored, and how long that takes.
import { bundleSite, serveSite } from './site.mjs';

/** The most that a page may download until then, in KiB with Brotli. */
export const FIRST_RECORD_KIB = 196;

const STORED = '/stored';
/** The request is synchronous, so that the server gets it before every download that begins later. */
const APP = `
  import { openBus } from 'odradek/bus';
  globalThis.stored = (async () => {
    const bus = await openBus({ name: 'first' });
    await bus.send('events', { value: 'hello' });
    const ms = performance.now();
    const request = new XMLHttpRequest();
    request.open('GET', '${STORED}', false);
    request.send();
    return ms;
  })();
`;

/** Resolves to the files of the measured page. `folder` contains node_modules/odradek. */
export const firstRecordSite = (folder) => bundleSite(folder, APP);

/**
 * Visits the page with empty storage and an empty cache. Resolves to `{ bytes, requests, ms }`. `link` slows the
 * network down: `{ bitsPerSecond, latencyMs }`.
 */
export async function measureFirstRecord(
  browser,
  files,
  { link, policy = '', encoding = 'br' } = {},
) {
  const site = Object.assign(await serveSite(files), { policy, encoding });
  const context = await browser.newContext();
  try {
    const page = await context.newPage();
    if (link !== undefined) {
      const devtools = await context.newCDPSession(page);
      await devtools.send('Network.enable');
      await devtools.send('Network.emulateNetworkConditions', {
        offline: false,
        latency: link.latencyMs,
        downloadThroughput: link.bitsPerSecond / 8,
        uploadThroughput: link.bitsPerSecond / 8,
      });
    }
    await page.goto(site.origin, { timeout: 0 });
    const ms = await page.evaluate('stored');
    const requests = site.requests.slice(
      0,
      site.requests.findIndex(({ path }) => path === STORED),
    );
    return { bytes: requests.reduce((sum, { bytes }) => sum + bytes, 0), requests, ms };
  } finally {
    await context.close();
    await site[Symbol.asyncDispose]();
  }
}
