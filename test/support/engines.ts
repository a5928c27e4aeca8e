/**
 * Lists the browsers in which Vitest can run tests. Each entry is a function that creates a Vitest browser
 * provider. Vitest uses the provider to start the browser.
 */
import { playwright } from '@vitest/browser-playwright';
import type { BrowserProviderOption } from 'vitest/node';
import { findChromium } from '../../scripts/setup/programs.mjs';
import { browserProvider } from './browser-provider.ts';
import { chromiumFlags } from './chromium.ts';
import { Firefox } from './firefox/firefox.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { openWebKit } from './webkit.ts';

type Provider = () => BrowserProviderOption;

/** Every run of Vitest loads this module. So a missing Chromium is an error only when Playwright starts it. */
const executablePath = findChromium() ?? 'chromium (not installed: run "npm run setup")';

export const providers: Readonly<Record<'chromium' | 'firefox' | 'webkit', Provider>> = {
  chromium: () => playwright({ launchOptions: { executablePath, args: [...chromiumFlags] } }),
  firefox: () => browserProvider('firefox', openFirefox),
  webkit: () => browserProvider('webkit', openWebKit),
};

async function openFirefox(url: string): Promise<AsyncDisposable> {
  const profile = await temporaryFolder();
  const browser = await Firefox.start(profile.path);
  await browser.open(url);
  return {
    async [Symbol.asyncDispose]() {
      await browser.kill();
      await profile[Symbol.asyncDispose]();
    },
  };
}
