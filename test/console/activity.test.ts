/** Tests the view Activity, with real clients on two servers. */
import { expect, it } from 'vitest';
import { startGateway } from '../../packages/node/src/entries/broker.ts';
import {
  children,
  defineApp,
  hasChild,
  mutation,
  query,
  refuse,
  table,
  topic,
} from '../../packages/rooms/src/entry.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { until } from '../support/until.ts';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker } from './shared-broker.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const ISSUES = 1200;
const issues = topic('issues', { keep: 'latest', indexes: { byStatus: ['status', 'rank'] } });
const comments = table(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const labels = topic('labels', { keep: 'latest' });
const close = mutation('close', {
  topic: issues,
  run: () => refuse('only its owner may close it'),
});
const app = defineApp({
  topics: { issues, comments, labels },
  authenticate: () => undefined,
  rooms: {
    'team/:id': {
      read: () => true,
      write: { comments: () => new Promise<boolean>(() => {}) },
      mutations: [close],
    },
  },
});

it('explains the queries and writes of all servers', async () => {
  await using broker = await sharedBroker();
  const brokers = `${broker.kafka.host}:${broker.kafka.port}`;
  await using first = await startGateway({ brokers, app, logger: quietLogger('the first') });
  await using second = await startGateway({ brokers, app, logger: quietLogger('the second') });
  const room = first.room('team/1');
  await Promise.all(
    Array.from({ length: ISSUES }, (_, rank) => {
      const value = { status: 'open', rank, owner: rank % 400 === 0 ? MARKUP : 'cat' };
      return room.publish(issues, { key: `i${rank}`, value });
    }),
  );
  await room.publish(comments, { key: 'c', value: { issue: 'i0' } });
  await room.publish(labels, { key: 'bug', value: 1 });
  const ann = (await first.connectAs({ id: 'ann' })).room('team/1');
  const bobsRooms = await second.connectAs({ id: 'bob' });
  const bob = bobsRooms.room('team/1');
  const open = { index: 'byStatus', where: { status: 'open' } } as const;
  const latest = children(comments, { index: 'byIssue', limit: 3 });
  const stores = [
    query(ann, issues, { ...open, limit: 10, with: { latest } }),
    query(ann, issues, { ...open, limit: 1, filter: hasChild(comments, { index: 'byIssue' }) }),
    query(bob, issues, { ...open, filter: { owner: MARKUP } }),
    bob.rows(labels),
  ];
  const stops = stores.map((store) => store.subscribe(() => {}));
  await until(() => stores.every((store) => store.getSnapshot().isReady));
  await room.publish(labels, { key: 'idea', value: 2 });
  ann.onRefused(() => {});
  await (await ann.mutate(close, undefined)).settled();
  await bobsRooms.room('team/2').publish(comments, { key: 'd', value: { issue: 'i0' } });

  await using browser = new ConsoleBrowser();
  await using console = await browser.open(broker.webSocket);
  const { page } = console;
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const row = (name: string | RegExp) => page.getByRole('row', { name });
  await console.goTo('/activity');
  await row(/issues\/comments\s*, first 3 rows for each issue index byIssue/).waitFor();
  await row('filter hasChild(issues/comments)').first().waitFor();
  await row(/labels\s*, all rows \d 2 team\/1 bob/).waitFor();
  const scan = row(`index byStatus where status = "open" filter owner = "${MARKUP}"`);
  await scan.getByText('add the index ["status","owner","rank"]').waitFor();
  const figures = async (cells: typeof scan) =>
    (await cells.allTextContents()).map((text) => Number(text.replaceAll(/\D/g, '')));
  const [scanned, returned] = await figures(scan.locator('.figure'));
  expect([scanned! >= ISSUES, scanned! < 2 * ISSUES, returned]).toEqual([true, true, 3]);
  const costs = await figures(page.locator('[data-label=scanned]'));
  expect(costs).toEqual(costs.toSorted((a, b) => b - a));
  expect(await page.locator('img').count()).toBe(0);
  await console.expectNoProblems('activity');
  await page.setViewportSize({ width: 390, height: 800 });
  await console.expectNoProblems('activity-narrow');
  expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false);

  await button('Refused 1').click();
  await row('issues, mutation close only its owner may close it').getByText('ann').waitFor();
  await button('Waiting 1').click();
  await row('team/2 issues, table comments').getByText('bob').waitFor();
  await page.getByLabel('User', { exact: true }).fill('bob');
  await page.getByLabel('Room', { exact: true }).fill('team/1');
  await button('Filter').click();
  for (const name of ['Queries 2', 'Waiting 0', 'Refused 0']) await button(name).waitFor();
  for (const stop of stops) stop();
});
