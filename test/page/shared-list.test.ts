/**
 * Tests examples/shared-list, a web application in which several people edit one list. In the test, two people change
 * the list while the server is down. When the server is back with another password, they sign in again. Their
 * browsers send the changes, and the server refuses
 * one that is too long. Both people must then see all the other changes.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { ChatServer, buildExample } from '../rooms/team-chat/chat-server.ts';
import { tabBrowsers } from '../support/tab-browsers.ts';
import type { Tab } from '../support/tab-browsers.ts';
import { ACCESS } from '../support/template-access.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

/** A person with the list open in a tab. */
class Person {
  readonly #tab: Tab;

  constructor(tab: Tab) {
    this.#tab = tab;
  }

  async signsIn(password: string): Promise<void> {
    const isAsked = (): Promise<boolean> =>
      this.#tab.evaluate(() => document.querySelector('[name=password]') !== null);
    await until(isAsked);
    await this.#tab.evaluate((typed) => {
      const input = document.querySelector<HTMLInputElement>('[name=password]')!;
      input.value = typed;
      input.form!.requestSubmit();
    }, password);
    await until(async () => !(await isAsked()));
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

let example: string;
beforeAll(async () => {
  example = await buildExample('shared-list');
});

describe.each(tabBrowsers)('the shared list in $name', ({ start }) => {
  it('has all changes that two people have made offline, except for a refused one', async () => {
    await using server = Object.assign(await ChatServer.create(), { example });
    await server.start();
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const open = async (site: number, tab: string): Promise<Person> => {
      // The two host names have separate storages.
      const host = ['127.0.0.1', 'localhost'][site]!;
      const opened = await browser.open(`http://${host}:${server.port}/?tab=${tab}`);
      await until(() => opened.evaluate(() => document.querySelector('form') !== null));
      return new Person(opened);
    };
    const [ada, bob] = [await open(0, 'ada'), await open(1, 'bob')];
    for (const person of [ada, bob]) await person.signsIn(ACCESS.PASSWORD);
    const known = ['milk', 'bread', 'tea', 'salt', 'rice', 'soap'];
    await ada.adds(...known);
    for (const person of [ada, bob]) await expect.poll(() => person.sees()).toEqual(known);

    await server.kill();
    await ada.adds('apples', 'pears', 'plums', 'figs', 'dates', 'x'.repeat(201));
    await ada.ticks('milk', 'bread');
    await ada.deletes('tea', 'salt');
    await bob.adds('cups', 'plates', 'forks', 'knives', 'spoons', 'bowls');
    await bob.ticks('bread', 'soap');
    await bob.deletes('rice', 'bowls');
    await expect
      .poll(() => ada.sees())
      .toEqual([
        ...['milk + ?', 'bread + ?', 'rice', 'soap', 'apples ?', 'pears ?', 'plums ?', 'figs ?'],
        ...['dates ?', `${'x'.repeat(20)} ?`],
      ]);

    await server.start({ PASSWORD: 'another password' });
    for (const person of [ada, bob]) await person.signsIn('another password');
    const expected = [
      ...['milk +', 'bread +', 'soap +', 'apples', 'pears', 'plums', 'figs', 'dates'],
      ...['cups', 'plates', 'forks', 'knives', 'spoons'],
    ];
    for (const person of [ada, bob]) await expect.poll(() => person.sees()).toEqual(expected);
    expect(await bob.refusals()).toEqual([]);
    await expect
      .poll(() => ada.refusals())
      .toEqual([expect.stringMatching(/^The server has refused “x{20}”: .+/)]);

    // The refusal stays until somebody closes it, so the next page also shows it.
    const next = await open(0, 'next');
    await until(async () => (await next.refusals()).length === 1);
    await expect.poll(() => next.sees()).toEqual(expected);
    await next.closesRefusals();
    await until(async () => (await next.refusals()).length === 0);
  });
});
