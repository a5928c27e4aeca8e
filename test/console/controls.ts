/**
 * Finds the controls of the web console, such as buttons and input fields, that the tests never use. To do so, it
 * records which controls appear on a page and which of them are used.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';

export class Controls {
  readonly #seen = new Set<string>();
  readonly #used = new Set<string>();

  /** Call this before the page opens its first address. The script runs only when a page loads. */
  async watch(page: Page): Promise<void> {
    await page.exposeFunction('noteControl', (name: string, isUsed: boolean) => {
      (isUsed ? this.#used : this.#seen).add(name);
    });
    await page.addInitScript({ path: join(import.meta.dirname, 'controls-in-page.js') });
  }

  get unused(): readonly string[] {
    return [...this.#seen].filter((name) => !this.#used.has(name)).sort();
  }
}
