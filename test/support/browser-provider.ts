/**
 * A Vitest browser provider for browsers that Playwright cannot control, such as the versions of Firefox and WebKit
 * that are installed on the system.
 */
import { defineBrowserProvider } from '@vitest/browser';
import type { BrowserProvider, BrowserProviderOption } from 'vitest/node';

/** Opens a page in a new browser. */
export type OpenPage = (url: string) => Promise<AsyncDisposable>;

export const browserProvider = (browser: string, open: OpenPage): BrowserProviderOption =>
  defineBrowserProvider({
    name: `plain-${browser}`,
    supportedBrowser: [browser],
    options: {},
    providerFactory(project) {
      // Vitest asks for a size before each file. These browsers keep that of their window.
      project.browser!.registerCommand('__vitest_viewport' as never, () => undefined as never);
      return new PlainProvider(browser, open);
    },
  });

/** Vitest controls a test through the page itself. So the provider only has to open the page. */
class PlainProvider implements BrowserProvider {
  readonly name: string;
  readonly supportsParallelism = false;
  readonly #open: OpenPage;
  readonly #opened: AsyncDisposable[] = [];

  constructor(browser: string, open: OpenPage) {
    this.name = `plain-${browser}`;
    this.#open = open;
  }

  /**
   * Vitest passes this object to the commands that a test in a page can call. The commands of these tests do not need
   * it.
   */
  getCommandsContext(): Record<string, unknown> {
    return {};
  }

  async openPage(_session: string, url: string): Promise<void> {
    this.#opened.push(await this.#open(url));
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.splice(0).map((it) => it[Symbol.asyncDispose]()));
  }
}
