/** Types and changes rows in two real tabs, through all that happens to a page. Each change must arrive or be reported. */
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { SeededRandom } from '../../../packages/simulator/src/seeded-random.ts';
import { campaign } from '../../support/campaign.ts';
import { PersistentBrowser } from '../../support/persistent-browser.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import {
  startWritingSite,
  wordsIn,
  type Change,
  type WritingSite,
  type WritingTab,
} from './writing-site.ts';

declare const tab: WritingTab;
declare const location: { reload(): void };

const { seeds, rounds, report } = campaign('no-lost-word', 1);
/** The first `disk` is a backup, and the second its restore. `network` and `rules` switch. */
const STEPS = [
  ...['reload', 'reload', 'reload', 'close', 'close', 'clear', 'disk', 'disk'],
  ...['network', 'network', 'rules', 'rules', 'settle', 'settle', 'settle'],
] as const;

class Story {
  readonly made: Change[] = [];
  /** The changes for which the app got `StorageCleared`, and that nothing but the storage may have had. */
  readonly cleared = new Set<string>();
  readonly uncaught: string[] = [];
  readonly pages: Page[] = [];
  readonly #site: WritingSite;
  readonly #browser: PersistentBrowser;
  readonly #random: SeededRandom;
  #isReachable = true;
  /** What the backup has, until it is restored. */
  #backedUp: readonly string[] | undefined;

  constructor(site: WritingSite, browser: PersistentBrowser, random: SeededRandom) {
    [this.#site, this.#browser, this.#random] = [site, browser, random];
  }

  async open(): Promise<void> {
    const page = await this.#browser.tabs.newPage();
    page.on('pageerror', (error) => this.uncaught.push(String(error)));
    await page.goto(`http://${this.#site.host}/`);
    await loaded(page);
    this.pages.push(page);
  }

  async take(step: (typeof STEPS)[number]): Promise<void> {
    const page = this.#random.pick(this.pages);
    if (step === 'clear') await this.#untilWordsAreOpen();
    const changes = this.#changes();
    if (step === 'reload') {
      const reloaded = page.waitForEvent('load');
      await page.evaluate((all) => (tab.change(all), location.reload()), changes);
      await reloaded;
      return loaded(page);
    }
    await page.evaluate((all) => tab.change(all), changes);
    switch (step) {
      case 'close':
        this.pages.splice(this.pages.indexOf(page), 1);
        await page.close();
        return this.open();
      case 'clear':
        return this.#clear(page);
      case 'disk':
        return this.#backUpOrRestore();
      case 'network':
        return this.#site.setReachable((this.#isReachable = !this.#isReachable));
      case 'rules':
        this.#site.rules.isRefusing = !this.#site.rules.isRefusing;
        return;
      case 'settle':
        return this.#isReachable && !this.#site.rules.isRefusing ? this.settle() : undefined;
    }
  }

  async settle(): Promise<void> {
    for (const page of this.pages)
      await until(() => page.evaluate(() => tab.isSettled() || void tab.resume()).then(Boolean));
  }

  #changes(): Change[] {
    const first = this.made.length;
    const key = `r${first + 1}`;
    const changes: Change[] = [
      { kind: 'word', name: `w${first}` },
      { kind: 'row', name: key, key },
      { kind: 'field', name: `f${first + 2}`, key },
      { kind: 'word', name: `w${first + 3}` },
    ];
    this.made.push(...changes.slice(0, 1 + this.#random.below(changes.length)));
    return this.made.slice(first);
  }

  async #backUpOrRestore(): Promise<void> {
    if (this.#backedUp !== undefined) {
      this.#backedUp = undefined;
      return this.#site.restore();
    }
    this.#backedUp = await this.#site.names();
    await this.#site.backUp();
  }

  /** A word that only the storage has would be lost with it, and a tab that has not read the storage cannot miss it. */
  async #untilWordsAreOpen(): Promise<void> {
    let missing: string[] = [];
    let texts: (string | undefined)[] = [];
    await until(async () => {
      texts = await Promise.all(this.pages.map((page) => page.evaluate(() => tab.text())));
      const open = new Set(texts.flatMap((text) => wordsIn(text ?? '')));
      const words = this.made.filter(({ kind }) => kind === 'word').map(({ name }) => name);
      missing = words.filter((name) => !open.has(name));
      return !texts.includes(undefined) && missing.length === 0;
    }).catch((cause: unknown) => {
      const loading = texts.filter((text) => text === undefined).length;
      throw new Error(`no tab has [${missing.join()}], and ${loading} tabs still load`, { cause });
    });
  }

  async #clear(page: Page): Promise<void> {
    const safe = this.#backedUp ?? (await this.#site.names());
    const devtools = await this.#browser.tabs.newCDPSession(page);
    const origin = `http://${this.#site.host}`;
    await devtools.send('Storage.clearDataForOrigin', {
      origin,
      storageTypes: 'indexeddb,local_storage',
    });
    for (const each of this.pages)
      await each.waitForFunction(
        () => tab.errors().some(({ errorName }) => errorName === 'StorageCleared'),
        undefined,
        { polling: 20 },
      );
    // Words are not excused: the open documents have them, and store them again.
    for (const { kind, name } of this.made)
      if (kind !== 'word' && !safe.includes(name)) this.cleared.add(name);
  }
}

async function loaded(page: Page): Promise<void> {
  await page.waitForFunction(() => 'tab' in globalThis, undefined, { polling: 20 });
}

const stories = seeds.flatMap((seed) => Array.from({ length: rounds }, (_, at) => [seed, at]));

it.each(stories)('no change is lost in silence (seed %i, story %i)', async (seed, round) => {
  const random = new SeededRandom(seed!, `story ${round}`);
  await using site = await startWritingSite();
  await using profile = await temporaryFolder();
  await using browser = await PersistentBrowser.start(profile.path);
  const story = new Story(site, browser, random);
  await story.open();
  await story.open();
  const steps = random.shuffled(STEPS);
  for (const step of steps) await story.take(step);
  await story.settle();

  let [found, refused]: string[][] = [];
  const missing = async (): Promise<string[]> => {
    await story.settle();
    [found, refused] = [await site.names(), await story.pages[0]!.evaluate(() => tab.refused())];
    const known = new Set([...found, ...refused, ...story.cleared]);
    return story.made.map(({ name }) => name).filter((name) => !known.has(name));
  };
  await expect.poll(missing, { message: steps.join(), interval: 250 }).toEqual([]);
  expect(new Set(found).size).toBe(found!.length);
  expect(story.uncaught).toEqual([]);
  const cleared = [...story.cleared].filter((it) => !found!.includes(it) && !refused!.includes(it));
  report({
    changes: story.made.length,
    arrived: found!.length,
    refused: refused!.length,
    cleared: cleared.length,
  });
});
