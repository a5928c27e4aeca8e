/**
 * Tests the data browser with a table of several pages. `npm run campaign -- --only timings` uses a million rows, and also
 * enforces time limits.
 */
import { expect, it } from 'vitest';
import { quietLogger } from '../support/broker-logs.ts';
import { expectWithin, isMeasured } from '../support/timing.ts';
import { ConsoleBrowser } from './console-page.ts';
import { ROOM, startProject, visits } from './data-app.ts';
import { memoryOf } from './memory.ts';

const ROWS = isMeasured ? 1_000_000 : 500;
const BATCH = 500;
const MEMORY_MB_MAX = 60;
const keyOf = (number: number): string => `v${String(number).padStart(7, '0')}`;

it(
  `browses ${ROWS.toLocaleString('en')} rows`,
  isMeasured ? { timeout: 900_000 } : {},
  async () => {
    await using broker = await startProject({ logger: quietLogger('the broker') });
    const write = (number: number, path = `/products/${number}`) =>
      broker.room(ROOM).publish(visits, { key: keyOf(number), value: { number, path } });
    for (let first = 0; first < ROWS; first += BATCH)
      await Promise.all(Array.from({ length: BATCH }, (_, at) => write(first + at)));
    await using browser = new ConsoleBrowser();
    await using console = await browser.open({
      host: '127.0.0.1',
      port: Number(new URL(broker.url!).port),
    });
    const { page } = console;
    const click = (name: string) => page.getByRole('button', { name }).click();
    const open = (rest: string) => console.goTo(`/data?room=${ROOM}&table=visits${rest}`);
    async function timed(
      what: string,
      act: () => Promise<unknown>,
      text: string,
      limitMs = 2000,
    ): Promise<void> {
      const startedMs = performance.now();
      await act();
      await page.getByText(text).first().waitFor();
      expectWithin(what, performance.now() - startedMs, limitMs);
    }
    await timed('the first page', () => open(''), keyOf(0), 4000);
    await timed('the next page', () => click('Next page'), keyOf(50));
    const sheet = page.getByRole('region', { name: 'Rows' });
    const scrolled = () => sheet.evaluate((it: object) => (it as { scrollTop: number }).scrollTop);
    await page.getByRole('link', { name: keyOf(90) }).focus();
    const before = await scrolled();
    await timed('a live change', () => write(90, '/changed'), '/changed');
    expect(before).toBeGreaterThan(0);
    expect([await scrolled(), await page.locator('a:focus').innerText()]).toEqual([
      before,
      keyOf(90),
    ]);
    await timed('the previous page', () => click('Previous page'), keyOf(0));
    await timed('sorting', () => open('&sort=value.number&order=desc'), keyOf(ROWS - 1));
    await timed('a filter', () => open(`&filter=[["number","gte",${ROWS / 2}]]`), keyOf(ROWS / 2));
    expect(await page.locator('tbody tr').count()).toBe(50);
    await timed(
      'a row',
      () => page.getByText(keyOf(ROWS / 2)).click(),
      'The oldest version found',
      4000,
    );
    await timed(
      'a scan',
      () => open('&search=nowhere'),
      isMeasured ? 'Scan further' : 'No row matches',
      20_000,
    );
    expect(await memoryOf(console)).toBeLessThan(MEMORY_MB_MAX);
  },
);
