/**
 * Lists the installed browsers in which Vitest can run tests. Each entry is a function that creates a Vitest browser
 * provider. Vitest uses the provider to start the browser.
 */
import { playwright } from '@vitest/browser-playwright';
import type { BrowserProviderOption } from 'vitest/node';
import { browserProvider } from './browser-provider.ts';
import { chromiumFlags, findChromium } from './chromium.ts';
import { findFirefox, Firefox } from './firefox/firefox.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { findWebKit, openWebKit } from './webkit.ts';

type Provider = () => BrowserProviderOption;

const executablePath = findChromium();

/** A browser that is not installed has no entry. */
export const providers: {
  readonly chromium?: Provider;
  readonly firefox?: Provider;
  readonly webkit?: Provider;
} = {
  ...(executablePath && {
    chromium: () => playwright({ launchOptions: { executablePath, args: [...chromiumFlags] } }),
  }),
  ...(findFirefox() && { firefox: () => browserProvider('firefox', openFirefox) }),
  ...(findWebKit() && { webkit: () => browserProvider('webkit', openWebKit) }),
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
