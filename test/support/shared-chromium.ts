/**
 * Lends tests the one Chromium of their process, which runs many files. Each context has its own storage, cookies and
 * connections, like another person's browser. A test that kills a browser or freezes a tab needs persistent-browser.ts.
 */
import { chromium, type Browser, type BrowserContext } from 'playwright-core';
import { exitOnTermination } from './broker-process.ts';
import { chromiumFlags, findChromium } from './chromium.ts';
import { shareBetweenFiles, trackResource } from './left-behind.ts';

export interface SharedChromium extends Pick<Browser, 'newContext'>, AsyncDisposable {
  /** Closes the contexts that this borrower has opened. */
  close(): Promise<void>;
}

/** A name of this machine at which a page is not in a secure context. */
export const INSECURE_HOST = 'laptop.test';

let running: Promise<Browser> | undefined;

export function sharedChromium(): SharedChromium {
  const contexts = new Set<BrowserContext>();
  const close = async (): Promise<void> =>
    void (await Promise.all([...contexts].map((it) => it.close())));
  return {
    async newContext(options) {
      const context = await (await (running ??= launch())).newContext(options);
      contexts.add(context);
      const forget = trackResource('a browser context', () => void context.close());
      return context.on('close', () => {
        contexts.delete(context);
        forget();
      });
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Playwright ends the browser when this process exits. After a crash, the next test gets a new one. */
async function launch(): Promise<Browser> {
  exitOnTermination();
  const browser = await chromium.launch({
    executablePath: findChromium(),
    args: [
      ...chromiumFlags,
      `--host-resolver-rules=MAP ${INSECURE_HOST} 127.0.0.1`,
      '--no-proxy-server',
    ],
    handleSIGTERM: false,
  });
  shareBetweenFiles(({ spawnargs }) => spawnargs.some((it) => it.includes(INSECURE_HOST)));
  return browser.on('disconnected', () => (running = undefined));
}
