/**
 * Tests examples/shared-list, a web application in which several people edit one list. In the test, two people change
 * the list while the server is down. When the server is back, their browsers send the changes, and the server refuses
 * one that is too large. Both people must then see all the other changes.
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { build, preview } from 'vite';
import type { PreviewServer } from 'vite';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { controlBrokers } from '../support/broker-control-node.ts';
import { tabBrowsers } from '../support/tab-browsers.ts';
import type { Tab } from '../support/tab-browsers.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const ROOT = join(import.meta.dirname, '../..');
/** A copy of the example. In this folder, the import `odradek` finds the built package, as users install it. */
const FOLDER = join(ROOT, '.cache/reader/shared-list');

/** A person with the list open in a tab. */
class Person {
  readonly #tab: Tab;

  constructor(tab: Tab) {
    this.#tab = tab;
  }

  async adds(...texts: readonly string[]): Promise<void> {
    for (const text of texts)
      await this.#tab.evaluate((added) => {
        const form = document.querySelector('form')!;
        form.querySelector('input')!.value = added;
        form.requestSubmit();
      }, text);
  }

  /** Clicks on something in the item with this text. */
  async #clicks(selector: string, texts: readonly string[]): Promise<void> {
    for (const text of texts)
      await this.#tab.evaluate(
        ([what, wanted]) => {
          const items = [...document.querySelectorAll('li')];
          const item = items.find((each) => each.querySelector('label')!.textContent === wanted)!;
          item.querySelector<HTMLElement>(what)!.click();
        },
        [selector, text] as const,
      );
  }

  ticks(...texts: readonly string[]): Promise<void> {
    return this.#clicks('input', texts);
  }

  deletes(...texts: readonly string[]): Promise<void> {
    return this.#clicks('button', texts);
  }

  /** The items of the list, with "+" if they are ticked off, and with "?" if they are not sent yet. */
  sees(): Promise<readonly string[]> {
    return this.#tab.evaluate(() =>
      [...document.querySelectorAll('li')].map((item) => {
        const isDone = item.querySelector('input')!.checked;
        const isUnsent = item.querySelector('em') !== null;
        const text = item.querySelector('label')!.textContent.slice(0, 20);
        return `${text}${isDone ? ' +' : ''}${isUnsent ? ' ?' : ''}`;
      }),
    );
  }

  refusals(): Promise<readonly string[]> {
    return this.#tab.evaluate(() =>
      [...document.querySelectorAll('[role=alert]')].map((each) => each.textContent),
    );
  }

  closesRefusals(): Promise<void> {
    return this.#tab.evaluate(() => {
      for (const button of document.querySelectorAll<HTMLElement>('[role=alert] button'))
        button.click();
    });
  }
}

/** Each person opens the list at an address of their own, so the browser gives them separate storages. */
const sites: PreviewServer[] = [];
beforeAll(async () => {
  rmSync(FOLDER, { recursive: true, force: true });
  cpSync(join(ROOT, 'examples/shared-list'), FOLDER, { recursive: true });
  const options = { root: FOLDER, logLevel: 'error' } as const;
  await build(options);
  for (let site = 0; site < 2; site += 1)
    sites.push(await preview({ ...options, preview: { host: '127.0.0.1', port: 0 } }));
});
afterAll(() => Promise.all(sites.map((site) => site.close())));

/** The server accepts only smaller records than the broker in the browser, so it refuses a large one. */
const SERVER = { 'message.max.bytes': '100000' };

describe.each(tabBrowsers)('the shared list in $name', ({ start }) => {
  it('has all changes that two people have made offline, except for a refused one', async () => {
    await using brokers = controlBrokers(SERVER);
    const broker = await brokers.start();
    const { host, port } = broker.webSocket;
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const open = async (site: number, tab: string): Promise<Person> => {
      const url = sites[site]!.resolvedUrls!.local[0]!;
      return new Person(await browser.open(`${url}?server=${host}:${port}&tab=${tab}`));
    };
    const [ada, bob] = [await open(0, 'ada'), await open(1, 'bob')];
    const known = ['milk', 'bread', 'tea', 'salt', 'rice', 'soap'];
    await ada.adds(...known);
    for (const person of [ada, bob]) await expect.poll(() => person.sees()).toEqual(known);

    await brokers.kill(broker);
    await ada.adds('apples', 'pears', 'plums', 'figs', 'dates', 'x'.repeat(200_000));
    await ada.ticks('milk', 'bread');
    await ada.deletes('tea', 'salt');
    await bob.adds('cups', 'plates', 'forks', 'knives', 'spoons', 'bowls');
    await bob.ticks('bread', 'soap');
    await bob.deletes('rice', 'bowls');
    expect(await ada.sees()).toEqual([
      ...['milk + ?', 'bread + ?', 'rice', 'soap', 'apples ?', 'pears ?', 'plums ?', 'figs ?'],
      ...['dates ?', `${'x'.repeat(20)} ?`],
    ]);

    await brokers.restart(broker);
    const expected = [
      ...['milk +', 'bread +', 'soap +', 'apples', 'pears', 'plums', 'figs', 'dates'],
      ...['cups', 'plates', 'forks', 'knives', 'spoons'],
    ];
    for (const person of [ada, bob]) await expect.poll(() => person.sees()).toEqual(expected);
    expect(await bob.refusals()).toEqual([]);
    expect(await ada.refusals()).toEqual([
      expect.stringMatching(/^The server has refused “x{20}”: .+/),
    ]);

    // The refusal stays until somebody closes it, so the next page also shows it.
    const next = await open(0, 'next');
    await until(async () => (await next.refusals()).length === 1);
    expect(await next.sees()).toEqual(expected);
    await next.closesRefusals();
    await until(async () => (await next.refusals()).length === 0);
  });
});
