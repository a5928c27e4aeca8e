/** Tests the data browser and "View as user". The tests share one page, and the first one writes the data. */
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { until } from '../support/until.ts';
import { ConsoleBrowser, type ConsolePage } from './console-page.ts';
import { CHART, ROOM, chat, fillProject, issues, settings, startProject } from './data-app.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const WITH_ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
};

describe('the data browser', () => {
  const browser = new ConsoleBrowser();
  let broker: EmbeddedBroker;
  let console: ConsolePage;
  let page: Page;
  beforeAll(async () => {
    broker = await startProject({ logger: quietLogger('the broker'), config: WITH_ACLS });
    console = await browser.open({ host: '127.0.0.1', port: Number(new URL(broker.url!).port) });
    ({ page } = console);
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await broker.stop();
  });

  const click = (name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();
  const link = (name: string): Locator => page.getByRole('link', { name });
  const shows = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
  const row = (name: string | RegExp): Locator => page.getByRole('row', { name });
  const field = (name: string): Locator =>
    page.locator('odradek-data-editor').getByLabel(new RegExp(`^\\s*${name}`));
  const keysAre = (keys: RegExp) =>
    until(async () => keys.test((await page.locator('td.key').allInnerTexts()).join()));
  const open = (table: string, rest = ''): Promise<void> =>
    console.goTo(`/data?room=${ROOM}&table=${table}${rest}`);
  const stored = async (key: string) =>
    (await broker.room(ROOM).read(issues)).find((it) => it.key === key)?.value;
  async function filter(name: string, comparison: string, value: string): Promise<void> {
    await click('Filter');
    await page.getByLabel('Field', { exact: true }).selectOption({ label: name });
    await page.getByLabel('Comparison').selectOption({ label: comparison });
    await page.getByLabel('Value').fill(value);
    await click('Apply');
  }

  it('shows the first rows when they are written, and opens other rooms', async () => {
    await console.goTo('/data');
    await shows('No data yet');
    await fillProject(broker);
    await link('issues 18').click();
    await keysAre(/^WEB-101,.*118$/);
    await console.expectNoProblems('data');
    await click(`Room ${ROOM}`);
    await page.getByLabel('Name of a room').fill('project/new');
    await click('Open');
    await shows('No rows yet');
    await click('Room project/new');
    await page.getByRole('button', { name: ROOM }).click();
    await link('issues 18').waitFor();
    await console.goTo(`/rooms/${encodeURIComponent(ROOM)}?topic=issues`);
    await link('issues/members').click();
    await keysAre(/^ann,bob,eve$/);
  });

  it('sorts, filters and searches', async () => {
    await open('issues');
    await click('votes');
    await keysAre(/^WEB-106,/);
    await click('votes');
    await keysAre(/,WEB-106$/);
    await filter('status', '=', 'done');
    await shows('4 rows from the index byStatus.');
    await filter('assignee', '≠', 'eve');
    await keysAre(/^WEB-108,WEB-113$/);
    await shows('Scanned about');
    await click('Remove the filter status = "done"');
    await filter('labels', 'has', 'security');
    await keysAre(/^WEB-114$/);
    await page.getByLabel('Search').fill('coup');
    await link('Show all').click();
    await keysAre(/^WEB-101,/);
    await page.getByLabel('Search').fill('sign in');
    await shows('2 rows from the index byText');
    await page.getByLabel('Scan all fields').check();
    await shows('2 rows. Scanned');
    await open('issues', '&filter=[1]');
    await shows('The filter in this address is not valid');
  });

  it('opens a row with its history, its file and its relations', async () => {
    await open('issues');
    await link('WEB-102').focus();
    for (const key of ['j', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
    await shows('Written by bob');
    await shows('status open → started');
    await page.getByRole('img', { name: 'errors.png' }).waitFor();
    await console.expectNoProblems('data-row');
    const [download] = await Promise.all([page.waitForEvent('download'), click('Download')]);
    expect(download.suggestedFilename()).toBe('errors.png');
    const saved = 'test-results/console/data-download.png';
    await download.saveAs(saved);
    expect(readFileSync(saved)).toEqual(CHART);
    await link('issues/comments by issue').click();
    await keysAre(/^c3$/);
    await link('WEB-104').click();
    await keysAre(/^WEB-104$/);
    await click('Copy JSON');
    await shows('Copied the JSON');
    await page.keyboard.press('Escape');
    await page.locator('td.key a:focus').waitFor();
  });

  it('keeps an edit through a schema error and a conflict', async () => {
    await open('issues');
    await page.getByRole('cell', { name: 'Export invoices' }).dblclick();
    await field('title').and(page.locator(':focus')).fill('Export as PDF');
    await field('votes').fill('-1');
    await click('Save');
    await page.getByRole('alert').getByText('votes').waitFor();
    await console.expectNoProblems('data-edit');
    await field('votes').fill('40');
    await broker.room(ROOM).update(issues, 'WEB-102', { labels: ['meanwhile'] });
    await shows('meanwhile');
    await page.keyboard.press('Control+Enter');
    await click('Merge my changes');
    await shows('The other write changed labels');
    await click('Save');
    await row('Export as PDF').waitFor();
    expect(await stored('WEB-102')).toMatchObject({ votes: 40, labels: ['meanwhile'] });
  });

  it('adds and deletes rows, and edits events', async () => {
    await click('Add row');
    await field('Key').fill('WEB-100');
    await field('title').fill('New');
    await field('status').selectOption('done');
    await click('JSON');
    await click('Form');
    await field('votes').fill('0');
    await click('Save');
    await keysAre(/^WEB-100,/);
    expect(await stored('WEB-100')).toMatchObject({ title: 'New', status: 'done' });
    await click('Delete');
    await page.locator('button.danger').click();
    await shows('This row does not exist');
    await keysAre(/^WEB-101,/);

    await link('chat').click();
    await row('Good morning').getByRole('link').click();
    await click('Edit');
    await field('text').fill('Good evening');
    await click('Save');
    await shows('text Good morning → Good evening');
    await click('Add event');
    await field('text').fill('Bye');
    await click('Save');
    await row('Bye').waitFor();
    expect(await broker.room(ROOM).read(chat)).toHaveLength(3);
  });

  it('shows what a user sees, and tries writes without storing them', async () => {
    const guest = { id: 'gus', role: 'guest' };
    (await broker.connectAs(guest)).room(ROOM).presence.set({});
    await console.goTo(`/rooms/${encodeURIComponent(ROOM)}`);
    await link('gus').waitFor();
    await open('issues', '&row=key.WEB-104');
    await click('View as user');
    await click('gus');
    await row('WEB-106 Hidden').waitFor();
    await shows(/gus does not see\s+file\.\s+Hidden by .*view\.issues/);
    await console.expectNoProblems('data-user');
    await page.getByLabel('Show hidden data').uncheck();
    await keysAre(/WEB-105,WEB-107/);
    await until(async () => (await page.locator('odradek-data-file').count()) === 0);
    await click('Try an edit');
    await field('votes').fill('99');
    await click('Ask the rules');
    await shows('guests only read');
    await click('Cancel');

    await click('View as user');
    await page.getByLabel('Id of a user').fill('zoe');
    await click('View');
    await shows('The server knows only the id');
    await shows('not in this project');
    await shows('zoe sees no rows here');
    await click('Edit user');
    await page.getByLabel('The user, as').fill('{"id":"zoe","role":"staff"}');
    await click('View');
    await row('WEB-106 Visible').waitFor();
    await click('Try to delete');
    await click('Ask the rules');
    await page.locator('odradek-data-editor').getByText('Allowed').waitFor();
    await click('Cancel');
    expect(await stored('WEB-104')).toMatchObject({ votes: 5 });
    await click('Exit');
    await shows('Add row');
  });

  it("keeps users' text and files as text", async () => {
    const room = broker.room(ROOM);
    await room.publish(settings, {
      key: MARKUP,
      value: { [MARKUP]: MARKUP, constructor: 'mine' },
      author: MARKUP,
    });
    await room.publish(settings, { key: '__proto__', value: {} });
    await open('settings');
    await row('__proto__ — —').waitFor();
    await link(MARKUP).click();
    await shows('The oldest version found');
    expect(await page.locator('img').count()).toBe(0);
    const svg = '<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>';
    const file = await room.attach(new Blob([svg]).stream(), {
      name: 'a.svg',
      type: 'image/svg+xml',
    });
    await room.update(issues, 'WEB-101', { file });
    await open('issues', '&row=key.WEB-101');
    await shows(svg);
    expect(await page.getByRole('complementary').locator('img, svg').count()).toBe(0);
  });

  it('offers no edits to an operator who may only read', async () => {
    await using bus = await broker.connect();
    const allow = { patternType: 'LITERAL', host: '*', permission: 'ALLOW' } as const;
    await bus.admin.createAcls([
      {
        ...allow,
        principal: 'User:ANONYMOUS',
        operation: 'READ',
        resourceType: 'TOPIC',
        resourceName: 'settings',
      },
    ]);
    await open('settings', '&row=key.__proto__');
    await shows('You need the right WRITE');
    await shows('Copy JSON');
    expect(await page.getByRole('button', { name: /Add row|Edit|Delete/ }).count()).toBe(0);
  });

  it('fits a narrow, dark screen', async () => {
    await page.setViewportSize({ width: 390, height: 800 });
    await page.emulateMedia({ colorScheme: 'dark' });
    await open('issues', '&user=gus');
    await row('WEB-106 Hidden').waitFor();
    await console.expectNoProblems('data-narrow');
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    await link('WEB-104').click();
    await click('Close the row');
    await page.locator('td.key a:focus').getByText('WEB-104').waitFor();
  });
});
