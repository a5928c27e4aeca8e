/**
 * Opens the web console of a broker in the system's Chromium. `ConsolePage` keeps track of which errors occur in the
 * page and which hosts the page contacts. Tests can check both. Screenshots go to test-results/console.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Endpoint } from '@odradek/ports';
import { keepLog } from '../support/broker-logs.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';

const SCREENSHOTS = join(import.meta.dirname, '../../test-results/console');
const axeFile = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
const WIDE = { width: 1280, height: 760 };
const NARROW = { width: 400, height: 800 };
/** Violations of these levels prevent people from using the page. */
const SERIOUS = ['serious', 'critical'];

export interface PageOptions {
  readonly isNarrow?: boolean;
  readonly isDark?: boolean;
}

export class ConsolePage implements AsyncDisposable {
  readonly page: Page;
  readonly #origin: string;
  readonly #hosts = new Set<string>();
  readonly #errors: string[] = [];
  /** Undefined while the page is open. */
  #lastShown: readonly string[] | undefined;

  constructor(page: Page, origin: string) {
    this.page = page;
    this.#origin = origin;
    page.on('request', (request) => this.#hosts.add(new URL(request.url()).host));
    page.on('websocket', (socket) => this.#hosts.add(new URL(socket.url()).host));
    page.on('pageerror', (error) => this.#errors.push(String(error)));
    // The console also reports violated content policies and missing files.
    page.on('console', (message) => {
      if (message.type() === 'error') this.#errors.push(message.text());
    });
    keepLog('the console showed', () => this.#lastShown ?? this.#shown());
  }

  /** The errors and the outline of the page, for the report of a failed test. */
  async #shown(): Promise<readonly string[]> {
    const outline = await this.page
      .locator('body')
      .ariaSnapshot({ timeout: OUTLINE_TIMEOUT_MS })
      .catch(String);
    return [this.page.url(), ...this.#errors.slice(-3), ...outline.split('\n').slice(-15)];
  }

  /** `place` is a path in the console, such as "/topics/orders/messages". */
  async goTo(place: string): Promise<void> {
    await this.page.goto(`${this.#origin}/#${place}`);
  }

  /** All hosts that the page has contacted. */
  get hosts(): readonly string[] {
    return [...this.#hosts];
  }

  /**
   * Takes a screenshot, and expects no errors and no accessibility problems. Browsers report every connection that
   * fails. After a test has killed a broker, such reports are expected. So are errors that match `expected`.
   */
  async expectNoProblems(
    screenshot: string,
    {
      hasLostBroker = false,
      expected,
    }: { readonly hasLostBroker?: boolean; readonly expected?: RegExp } = {},
  ): Promise<void> {
    mkdirSync(SCREENSHOTS, { recursive: true });
    await this.page.screenshot({ path: join(SCREENSHOTS, `${screenshot}.png`) });
    expect(
      this.#errors
        .filter((each) => !expected?.test(each))
        .filter((each) => !hasLostBroker || !each.startsWith('WebSocket connection')),
    ).toEqual([]);
    expect(await this.#accessibilityViolations()).toEqual([]);
  }

  async #accessibilityViolations(): Promise<readonly string[]> {
    // The content policy of the page does not apply to scripts from the debugger.
    if (!(await this.page.evaluate(() => 'axe' in globalThis)))
      await this.page.evaluate(readFileSync(axeFile, 'utf8'));
    return this.page.evaluate(async (serious) => {
      const { axe: check } = globalThis as unknown as { axe: Axe };
      // All rules run. The option only spares the descriptions of the elements that pass.
      const { violations } = await check.run({ resultTypes: ['violations'] });
      return violations
        .filter(({ impact }) => serious.includes(impact))
        .map(
          ({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html.slice(0, 200)).join(' | ')}`,
        );
    }, SERIOUS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#lastShown = await this.#shown();
    await this.page.context().close();
  }
}

interface Axe {
  run(options: { readonly resultTypes: readonly string[] }): Promise<{
    readonly violations: readonly {
      readonly id: string;
      readonly impact: string;
      readonly nodes: readonly { readonly html: string }[];
    }[];
  }>;
}

/** Opens the pages of a test file, and closes those that are left. */
export class ConsoleBrowser implements AsyncDisposable {
  readonly #browser = sharedChromium();

  async open(
    { host, port }: Endpoint,
    { isNarrow = false, isDark = false }: PageOptions = {},
  ): Promise<ConsolePage> {
    const context = await patientContext(this.#browser, {
      viewport: isNarrow ? NARROW : WIDE,
      colorScheme: isDark ? 'dark' : 'light',
      permissions: ['clipboard-read', 'clipboard-write'],
    });
    const page = await context.newPage();
    return new ConsolePage(page, `http://${host}:${port}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}

const OUTLINE_TIMEOUT_MS = 5_000;
