/**
 * Opens Playwright browser contexts with a longer timeout, because the default of 30 seconds is too short for a busy
 * machine. The timeout is the same as that of the test helper `until` (until.ts).
 */
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { WAIT_MS_MAX } from './until.ts';

export async function patientContext(
  browser: Pick<Browser, 'newContext'>,
  options?: BrowserContextOptions,
): Promise<BrowserContext> {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(WAIT_MS_MAX);
  return context;
}

/** Opens a page in a context of its own. The context ends with the browser. */
export const patientPage = async (browser: Pick<Browser, 'newContext'>): Promise<Page> =>
  (await patientContext(browser)).newPage();
