/**
 * Opens browser contexts in which Playwright has the same timeout as the test helper `until` (until.ts). Playwright's
 * default of 30 seconds is too short for a busy machine.
 */
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { WAIT_MS_MAX } from './until.ts';

export async function patientContext(
  browser: Browser,
  options?: BrowserContextOptions,
): Promise<BrowserContext> {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(WAIT_MS_MAX);
  return context;
}

/** Opens a page in a context of its own. The context ends with the browser. */
export const patientPage = async (browser: Browser): Promise<Page> =>
  (await patientContext(browser)).newPage();
