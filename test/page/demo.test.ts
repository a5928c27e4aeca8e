/**
 * Tests the demo by performing the actions that its page invites visitors to try. The demo is a board of cards that
 * several browser tabs share. One of the tabs runs the demo's three brokers.
 */
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectWithin, samples } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { addCard, boardOf, moveCard, screenshot, startDemo } from './demo-site.ts';
import type { DemoSite } from './demo-site.ts';

const DRAGGED = 'Drag this card to Done';
const MOVES = samples(20);
const P95_MS_MAX = 100;

const linksInSync = (page: Page): Promise<number> => page.locator('.cluster .link.synced').count();
const atRest = (page: Page) =>
  until(async () => (await page.locator('.card.pending, .card.sent').count()) === 0);

const happenings = (page: Page): Promise<readonly string[]> =>
  page.locator('.activities :is(.what, .told)').allTextContents();
const hasTold = (page: Page, text: string | RegExp): Promise<void> =>
  page.locator('.activities .event', { hasText: text }).first().waitFor();

describe('the demo', () => {
  let site: DemoSite;
  beforeAll(async () => {
    site = await startDemo();
  });
  afterAll(() => site[Symbol.asyncDispose]());

  it('shows a moved card in all tabs, and continues without the leader, without the network and without the hosting tab', async () => {
    await using visitor = await site.visitor();
    const tabs = [await visitor.open(), await visitor.open(), await visitor.open()];
    const [first, second, third] = tabs as [Page, Page, Page];
    const equal = async (): Promise<boolean> => {
      const [one, ...others] = await Promise.all(tabs.map(boardOf));
      return others.every((other) => JSON.stringify(other) === JSON.stringify(one));
    };
    await until(async () => (await linksInSync(first)) === 2);

    const tookMs = await movesBetween(first, [second, third]);
    const p95 = tookMs[Math.floor(tookMs.length * 0.95)]!;
    expectWithin('time until a moved card is in the other tabs, p95', p95, P95_MS_MAX);

    // Drags the card with the mouse. The other tabs show the pointer.
    const from = (await first.locator('.card', { hasText: DRAGGED }).boundingBox())!;
    const to = (await first.locator('[data-column=done]').boundingBox())!;
    await first.mouse.move(from.x + 10, from.y + 10);
    await first.mouse.down();
    await first.mouse.move(to.x + 60, to.y + 20, { steps: 5 });
    await second.waitForSelector('.pointer');
    await screenshot(second, 'pointer');
    await first.mouse.up();
    await until(async () => (await boardOf(third))[2]![0] === DRAGGED);

    for (const [button, state] of [
      ['#kill', '.node.down'],
      ['#cut', '.node.cutOff'],
    ] as const) {
      await first.click(button);
      await third.waitForSelector(state);
      await addCard(first, 'doing', `after ${button}`);
      await until(async () => (await boardOf(third))[1]!.includes(`after ${button}`));
      await atRest(first);
      await screenshot(first, button.slice(1));
      await second.click(button);
      await until(async () => (await linksInSync(first)) === 2);
    }

    await second.click('#offline');
    for (let move = 0; move < 10; move += 1)
      await moveCard(second, DRAGGED, move % 2 === 0 ? 'ArrowLeft' : 'ArrowRight');
    await moveCard(second, 'Go offline', 'ArrowRight', 'ArrowRight');
    await addCard(second, 'ideas', 'thought of on a plane');
    await addCard(first, 'ideas', 'thought of meanwhile');
    expect(await second.locator('.card.pending').count()).toBe(3);
    await screenshot(second, 'offline');
    await second.click('#offline');
    await until(async () => (await boardOf(first)).flat().includes('thought of on a plane'));
    await atRest(second);
    await until(equal);

    // The tab is reloaded while it is offline.
    await second.click('#offline');
    await addCard(second, 'ideas', 'thought of before the battery was empty');
    expect(await second.locator('.card.pending').count()).toBe(1);
    await second.reload();
    await until(async () =>
      (await boardOf(third)).flat().includes('thought of before the battery was empty'),
    );
    await until(equal);

    await tabs.shift()!.close();
    await addCard(second, 'doing', 'the first tab is gone');
    await until(async () => (await boardOf(third)).flat().includes('the first tab is gone'));
    await hasTold(third, 'has taken over the brokers');
    const hosts = () => Promise.all(tabs.map((tab) => tab.locator('.host .name').textContent()));
    await until(async () => (await hosts()).filter((name) => name === 'This tab').length === 1);
    await until(equal);
    expect(visitor.errors).toEqual([]);
    expect([...visitor.hosts]).toEqual([new URL(site.url).host]);
  });

  it('shows where its actors run and in which state they are, and tells what happens to them', async () => {
    await using visitor = await site.visitor();
    const [first, second] = [await visitor.open(), await visitor.open()];
    await until(async () => (await linksInSync(second)) === 2);
    await first.fill('#name', 'Ada');
    await first.press('#name', 'Enter');
    await first.locator('.host', { hasText: 'This tab' }).waitFor();
    await second.locator('.host', { hasText: 'Ada’s tab' }).waitFor();

    // New cards are no moves, also if two tabs write at the same time. A move right after the text is one.
    await Promise.all([addCard(first, 'doing', 'one'), addCard(second, 'doing', 'two')]);
    await addCard(second, 'ideas', 'three');
    await moveCard(second, 'three', 'ArrowRight');
    await until(async () => (await boardOf(first))[1]!.length === 4);
    for (const page of [first, second]) {
      await until(async () => (await happenings(page)).includes('moved to Doing: three'));
      expect((await happenings(page)).filter((it) => it.startsWith('moved'))).toHaveLength(1);
      expect(await page.locator('.who', { hasText: 'The demo' }).count()).toBeGreaterThan(0);
    }

    const panel = second.locator('.panel.actor');
    const isIn = (state: string): Promise<void> =>
      panel.locator(`[data-path="${state}"][aria-current=true]`).waitFor();
    const leading = second.locator('.node.leader').getByRole('button', { name: 'Replica' });
    const killed = (await leading.getAttribute('data-actor'))![0]!;
    const worker = second.getByRole('group', { name: `Web worker ${killed}` });
    await worker.getByRole('button', { name: `Broker ${killed}` }).click();
    await isIn('running');
    await leading.press('Enter');
    await isIn('leader');

    await first.click('#kill');
    await panel.getByText(`Broker ${killed} is down`).waitFor();
    for (const page of [first, second]) {
      await hasTold(page, `Broker ${killed} was killed`);
      await hasTold(page, new RegExp(`Broker [^${killed}] was elected leader`));
    }
    await first.click('#kill');
    await isIn('follower.fetching');
    await hasTold(second, `The replica on broker ${killed} has caught up`);

    await panel.getByRole('button', { name: 'Quorum member' }).click();
    await panel.locator('[data-path=candidate]').waitFor();
    await second.keyboard.press('Escape');
    await panel.waitFor({ state: 'detached' });
    expect(await worker.locator(':focus').textContent()).toContain('Replica');
    expect(visitor.errors).toEqual([]);
  });

  it("shows each replica's log in IndexedDB, and a follower that catches up", async () => {
    await using visitor = await site.visitor();
    const page = await visitor.open();
    const figures = (name: string) => page.locator(`.replica .${name}`).allTextContents();
    const allReach = (end: number) =>
      until(async () => {
        const all = [...(await figures('end')), ...(await figures('watermark'))];
        return all.length === 6 && new Set(all).size === 1 && Number(all[0]) >= end;
      });
    // Each card has a record for its text, and one for its place.
    await allReach(10);
    await until(async () => (await linksInSync(page)) === 2);
    await page.getByRole('heading', { name: 'logs, in IndexedDB' }).waitFor();
    expect(await figures('location')).toEqual(
      [1, 2, 3].map((id) => `indexeddb:odradek/board-${id}`),
    );
    await page.click('#cut');
    const behind = page.locator('.replica.cutOff');
    await behind.waitFor();
    await addCard(page, 'doing', '<b>news</b>');
    await behind.getByText(/\d behind/).waitFor();
    await behind.getByText('not copied yet').nth(1).waitFor();
    await screenshot(page, 'logs');
    await page.click('#cut');
    await allReach(12);
    await page.locator('.replica .committed', { hasText: '<b>news</b>' }).nth(2).waitFor();
    await atRest(page);

    await page.getByRole('link', { name: 'OPFS' }).click();
    await page.getByText('opfs:opfs-board-1').waitFor();
    await page.getByRole('link', { name: 'IndexedDB' }).click();
    await page.locator('.card', { hasText: '<b>news</b>' }).waitFor();
    expect(visitor.errors).toEqual([]);
  });

  it('stays in OPFS if an earlier version has put its board there', async () => {
    await using visitor = await site.visitor();
    const blank = await visitor.context.newPage();
    await blank.goto(`${site.url}icon.svg`);
    await blank.evaluate(async () => {
      await (
        await navigator.storage.getDirectory()
      ).getDirectoryHandle('board-1', { create: true });
    });
    const page = await visitor.open();
    await page.getByRole('heading', { name: 'logs, in OPFS' }).waitFor();
    await page.getByText('opfs:board-1').waitFor();
  });

  it('can be used with the keyboard alone, shows names, and opens further tabs', async () => {
    await using visitor = await site.visitor();
    const page = await visitor.open();
    const hostile = '<img src=x onerror="document.title=1"><b>bold</b>';
    await addCard(page, 'doing', hostile);
    await page.getByRole('button', { name: `Edit: ${DRAGGED}` }).focus();
    await page.keyboard.press('Enter');
    await page.keyboard.press('ControlOrMeta+a');
    await page.keyboard.type('Changed text');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Delete: Start three' }).press('Enter');
    await moveCard(page, 'Changed text', 'ArrowDown');
    await moveCard(page, 'Changed text', 'ArrowRight', 'Escape');
    await page.fill('#name', 'Odradek <i>');
    await page.press('#name', 'Enter');

    await page.evaluate(leaveFormerChanges);
    const [other] = await Promise.all([
      visitor.context.waitForEvent('page'),
      page.click('#another-tab'),
    ]);
    await other.waitForSelector('.card');
    await until(async () => (await boardOf(page))[2]!.includes('Left by an earlier version'));
    // The last change has arrived.
    await until(async () => (await boardOf(other))[1]![1] === 'Changed text');
    expect((await boardOf(other)).slice(1)).toEqual([
      [hostile, 'Changed text'],
      ['Left by an earlier version'],
    ]);
    await other.getByText('Odradek <i>').first().waitFor();
    expect(await other.locator('.card img, .card b, .people i').count()).toBe(0);
    await page.fill('input[name=server]', '127.0.0.1:1');
    await page.getByRole('button', { name: 'Join a server' }).click();
    await page.click('#leave');
    await page.waitForSelector('.card');
    expect(page.url()).toBe(site.url);
  });

  it('starts offline, can be installed, and updates only on request', async () => {
    await using visitor = await site.visitor();
    const page = await visitor.open();
    await addCard(page, 'done', 'kept');
    await atRest(page);
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
    const manifest = await page.evaluate(async () => {
      const link = document.querySelector<HTMLLinkElement>('link[rel=manifest]')!;
      return (await (await fetch(link.href)).json()) as {
        readonly name: string;
        readonly display: string;
        readonly icons: readonly { readonly src: string; readonly sizes: string }[];
      };
    });
    expect(manifest).toMatchObject({ name: 'Odradek board', display: 'standalone' });
    expect(manifest.icons.map(({ sizes }) => sizes)).toEqual(['any', '192x192', '512x512']);
    expect(await page.title()).toContain('Odradek');
    expect(await page.getAttribute('html', 'lang')).toBe('en');

    await visitor.context.setOffline(true);
    await page.reload();
    await until(async () => (await boardOf(page)).flat().includes('kept'));
    await addCard(page, 'done', 'kept offline');
    await atRest(page);
    await visitor.context.setOffline(false);

    await site.release('A new version');
    await page.reload();
    expect(await page.title()).not.toBe('A new version');
    await page.waitForSelector('#update');
    // Chromium does not activate the new service worker while the old one has requests to answer.
    await page.evaluate(() => {
      const fetchForEver = (): void => void fetch('./icon.svg').then(fetchForEver);
      for (let request = 0; request < 4; request += 1) fetchForEver();
    });
    await page.click('#update');
    await until(async () => (await page.title().catch(() => '')) === 'A new version');
    await until(async () => (await boardOf(page)).flat().includes('kept offline'));
    expect(await page.isVisible('#update')).toBe(false);

    await visitor.context.setOffline(true);
    await page.reload();
    expect(await page.title()).toBe('A new version');
  });

  it('is accessible and fits a small screen, with light and dark colours', async () => {
    await using visitor = await site.visitor();
    const page = await visitor.open();
    await until(async () => (await linksInSync(page)) === 2);
    await atRest(page);
    await page.locator('.node.leader').getByRole('button', { name: 'Replica' }).click();
    await page.getByRole('list', { name: 'States' }).waitFor();
    await page.evaluate(axe.source);
    for (const colorScheme of ['light', 'dark'] as const) {
      // Otherwise the contrast could be measured while a background still fades to the new colours.
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
      for (const width of [1280, 400]) {
        await page.setViewportSize({ width, height: 860 });
        await screenshot(page, `${colorScheme}-${width}`);
        const wide = await page.evaluate(() => document.documentElement.scrollWidth);
        expect(wide).toBeLessThanOrEqual(width);
        const { violations } = await page.evaluate(() =>
          (globalThis as unknown as { axe: typeof axe }).axe.run(document, {
            resultTypes: ['violations'],
          }),
        );
        expect(
          violations.map(({ id, impact, nodes }) => [id, impact, nodes.map(({ html }) => html)]),
        ).toEqual([]);
      }
    }
  });
});

/**
 * This function runs in the page. Earlier versions of the demo stored the changes that they could not send. The
 * function stores changes in the same way.
 */
function leaveFormerChanges(): void {
  const [card, author] = [crypto.randomUUID(), crypto.randomUUID()];
  const changes = [
    { card, register: 'text', value: 'Left by an earlier version' },
    { card, register: 'place', value: { column: 'done', position: 'a0' } },
  ];
  const left = changes.map((change, at) => ({
    entry: { change, author, number: at + 1 },
    name: 'Ottla',
    atMs: Date.now(),
  }));
  localStorage.setItem(`odradek-demo/waiting/tabs/${author}`, JSON.stringify(left));
}

/**
 * Moves a card in one tab several times. Returns how many milliseconds each move needed to appear in each other tab,
 * sorted.
 */
async function movesBetween(from: Page, others: readonly Page[]): Promise<readonly number[]> {
  const watch = (page: Page) =>
    page.evaluate((text) => {
      const moves = { at: [] as number[], column: '' };
      const now = (): number => performance.timeOrigin + performance.now();
      const check = (): void => {
        const card = [...document.querySelectorAll('.card')].find((it) =>
          it.textContent.includes(text),
        );
        const column = card?.closest<HTMLElement>('.column')?.dataset['column'] ?? '';
        if (column !== moves.column && moves.column !== '') moves.at.push(now());
        moves.column = column;
      };
      check();
      new MutationObserver(check).observe(document.querySelector('board-view')!, {
        childList: true,
        subtree: true,
      });
      let keys = 0;
      const dropped: number[] = [];
      addEventListener(
        'keydown',
        ({ key }) => key === ' ' && ++keys % 2 === 0 && dropped.push(now()),
        {
          capture: true,
        },
      );
      Object.assign(globalThis, { moves, dropped });
    }, DRAGGED);
  for (const page of [from, ...others]) await watch(page);
  const read = (page: Page, what: 'moves.at' | 'dropped'): Promise<readonly number[]> =>
    page.evaluate(what);
  for (let move = 1; move <= MOVES; move += 1) {
    await moveCard(from, DRAGGED, move % 2 === 0 ? 'ArrowLeft' : 'ArrowRight');
    await until(async () => (await read(others.at(-1)!, 'moves.at')).length === move);
  }
  const dropped = await read(from, 'dropped');
  await until(async () => (await read(others[0]!, 'moves.at')).length === MOVES);
  const seen = await Promise.all(others.map((page) => read(page, 'moves.at')));
  return seen
    .flatMap((times) => times.map((time, move) => Math.round(time - dropped[move]!)))
    .toSorted((a, b) => a - b);
}
