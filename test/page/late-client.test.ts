/**
 * Tests that lazy loading of the client library survives network failures. Most of the library is not downloaded until
 * a page calls `openBus`, which starts a broker in a web worker and connects to it. If that download fails, `openBus`
 * must retry it. Once all code is loaded, the page must work offline.
 */
import { expect, it } from 'vitest';
import { until } from '../support/until.ts';
import { startSite } from './page.ts';
import type { OpenPage } from './page.ts';

const code = `
  import { openBus } from '@odradek/web/bus';
  let bus;
  app.open = async () => {
    bus = await openBus({ name: 'late' });
    return (await bus.send('events', { value: 1 })).offset;
  };
  app.administration = async () => void (await import('@odradek/client/admin-functions'));
  app.topics = async () => (await bus.admin.listTopics()).map(({ name }) => name);
`;

declare const app: {
  open(): Promise<number>;
  /** Resolves when the code for `bus.admin` is loaded. */
  administration(): Promise<void>;
  topics(): Promise<readonly string[]>;
};

const hasRequested = ({ requested }: OpenPage, part: string): boolean =>
  requested.some((path) => path.startsWith(`/${part}-`));

it('opens a bus when the client can be fetched, and needs no network afterwards', async () => {
  await using site = await startSite({ code });
  await using opened = await site.open('');
  const { page, errors } = opened;
  expect(hasRequested(opened, 'tab-bus')).toBe(false);
  let failures = 2;
  await page.route('**/tab-bus-*.js', (route) =>
    failures-- > 0 ? route.abort('internetdisconnected') : route.continue(),
  );
  expect(await page.evaluate(() => app.open())).toBe(0);
  expect(failures).toBeLessThan(0);

  // The code for `bus.admin` is downloaded later than the rest of the client library.
  await until(() => hasRequested(opened, 'admin-functions'));
  await page.evaluate(() => app.administration());
  await page.context().setOffline(true);
  expect(await page.evaluate(() => app.topics())).toContain('events');
  expect(errors).toEqual([]);
});
