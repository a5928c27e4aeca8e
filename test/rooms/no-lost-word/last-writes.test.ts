/** Tests the writes that a page leaves in localStorage when it ends. */
import { describe, expect, it } from 'vitest';
import { chromiumOrAll } from '../../support/tab-browsers.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { startWritingSite, type WritingTab } from './writing-site.ts';

declare const tab: WritingTab;
declare const localStorage: Record<string, string>;
declare const location: { href: string };

describe.each(chromiumOrAll)('the last writes of a page in $name', ({ start }) => {
  it('reach the server after the page was left offline or ended without an event, and go at a sign-out', async () => {
    await using site = await startWritingSite();
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const url = `http://${site.host}/`;
    site.setReachable(false);
    const page = await browser.open(url);
    const loaded = () => until(() => page.evaluate(() => 'tab' in globalThis));
    const left = () =>
      page.evaluate(() => Object.keys(localStorage).filter((key) => key.includes('|')));
    await loaded();
    await page.evaluate(() => {
      const words = ['w1', 'w2'].map((name) => ({ kind: 'word' as const, name }));
      const change = () => tab.change([...words, { kind: 'row', name: 'r3', key: 'a' }]);
      (globalThis as unknown as EventTarget).addEventListener('pagehide', change, { once: true });
    });
    // A file of the same origin, in which no bus takes the entry.
    await page.goto(`${url}start.js`);
    expect(await page.evaluate(() => location.href)).toContain('start.js');
    await until(async () => (await left()).length === 1);
    const [key] = await left();
    const entry = await page.evaluate((it) => localStorage[it]!, key!);

    site.setReachable(true);
    await page.goto(`${url}#again`);
    await loaded();
    await expect.poll(site.names).toEqual(['w1', 'w2', 'r3']);
    await expect.poll(left).toEqual([]);

    // A page that is closed while it is busy finishes no transaction, and runs no timer and no listener.
    await page.evaluate(() => {
      const { IDBDatabase, Storage } = globalThis as unknown as Record<
        string,
        { prototype: object }
      >;
      Object.assign(IDBDatabase!.prototype, { transaction: undefined });
      Object.assign(Storage!.prototype, { removeItem() {} });
      Object.assign(globalThis, { setTimeout() {} });
      tab.change([
        { kind: 'word', name: 'w4' },
        { kind: 'row', name: 'r5', key: 'b' },
      ]);
      Object.assign(Storage!.prototype, { setItem() {} });
    });
    await page.goto(`${url}start.js`);
    await page.goto(url);
    await loaded();
    await expect.poll(site.names).toEqual(['w1', 'w2', 'w4', 'r3', 'r5']);
    await expect.poll(left).toEqual([]);

    await page.evaluate(
      ([name, text]) => {
        for (const each of [name!, name!.replace('|', '#')]) localStorage[each] = text!;
        return tab.signOut();
      },
      [key, entry],
    );
    await expect.poll(left).toEqual([]);
  });
});
