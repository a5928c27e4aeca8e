/** An open document stores itself again in a cleared storage. That must not outlast its user, or happen under another name. */
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { PersistentBrowser } from '../../support/persistent-browser.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { startWritingSite, type WritingTab } from './writing-site.ts';

declare const tab: WritingTab;
declare const indexedDB: { databases(): Promise<{ name: string }[]> };

const type = (page: Page, name: string): Promise<void> =>
  page.evaluate((word) => tab.change([{ kind: 'word', name: word }]), name);

const roomDatabases = async (page: Page): Promise<string[]> =>
  (await page.evaluate(() => indexedDB.databases()))
    .map(({ name }) => name)
    .filter((name) => name.includes('rooms'));

it.each(['signedOut', 'otherUser'])('a document ends with its user: %s', async (reason) => {
  await using site = await startWritingSite();
  await using profile = await temporaryFolder();
  await using browser = await PersistentBrowser.start(profile.path);
  const origin = `http://${site.host}`;
  const pages = [await browser.tabs.newPage(), await browser.tabs.newPage()] as const;
  for (const page of pages) {
    await page.goto(origin);
    await until(() => page.evaluate(() => 'tab' in globalThis && tab.isSettled()));
  }
  await type(pages[0], 'w1');
  await expect.poll(site.names).toEqual(['w1']);

  await site.setReachable(false);
  const devtools = await browser.tabs.newCDPSession(pages[0]);
  const storageTypes = 'indexeddb,local_storage';
  await devtools.send('Storage.clearDataForOrigin', { origin, storageTypes });
  for (const page of pages)
    await until(() =>
      page.evaluate(() => tab.errors().some(({ errorName }) => errorName === 'StorageCleared')),
    );
  await type(pages[0], 'w2');
  await expect.poll(() => roomDatabases(pages[0])).toHaveLength(1);

  if (reason === 'signedOut') await pages[1].evaluate(() => tab.signOut());
  site.rules.user = 'bob';
  await site.setReachable(true);
  for (const page of pages)
    await expect.poll(() => page.evaluate(() => (tab.resume(), tab.closed()))).toBe(reason);
  if (reason === 'signedOut') await expect.poll(() => roomDatabases(pages[0])).toEqual([]);
  expect(await site.names()).toEqual(['w1']);
});
