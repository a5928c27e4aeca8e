/**
 * Uses every button, drop-down list and checkbox of the web console, and checks its effect. The last test fails if the
 * earlier tests left one of these controls unused, so each new control needs a test.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import type { Locator, Page } from 'playwright-core';
import { ConsoleBrowser } from './console-page.ts';
import type { ConsolePage } from './console-page.ts';
import { Controls } from './controls.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const LONG = 'x'.repeat(70_000);
/** With this many records, a search takes long enough to be stopped. */
const MANY = 400_000;

describe('all controls of the console', () => {
  const browser = new ConsoleBrowser();
  const controls = new Controls();
  let broker: SharedBroker;
  let bus: Bus;
  let console: ConsolePage;
  let page: Page;
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
    const { admin, producer } = bus;
    await admin.createTopics([
      { name: 'letters', partitions: 2 },
      { name: 'many', partitions: 1 },
      { name: 'few', partitions: 1 },
    ]);
    const send = (name: string, partition: number, value: string) =>
      producer.send(name, { partition, key: null, value: new TextEncoder().encode(value) });
    for (const [n, value] of ['first', 'second', LONG].entries())
      await send('letters', n % 2, value);
    await send('few', 0, 'one');
    for (let sent = 0; sent < MANY; sent += 20_000)
      await Promise.all(Array.from({ length: 20_000 }, (_, n) => send('many', 0, `${sent + n}`)));
    await admin.setGroupOffsets('readers', [{ topic: 'letters', partition: 0, offset: 1 }]);
    await admin.setGroupOffsets('authors', [{ topic: 'few', partition: 0, offset: 0 }]);
    console = await browser.open(broker.webSocket);
    ({ page } = console);
    await controls.watch(page);
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  const button = (name: string, exact = true): Locator => page.getByRole('button', { name, exact });
  /** Opens a dialog, fills it in and closes it without an effect, first with "Cancel" and then with "Close". */
  const cancel = async (opener: string, within?: () => Promise<unknown>): Promise<void> => {
    for (const way of ['Cancel', 'Close']) {
      await button(opener).first().click();
      await page.getByRole('dialog').waitFor();
      await within?.();
      await button(way).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
    }
  };
  /** Clicks each column heading twice. The second click must reverse the order. */
  const sortBy = async (titles: readonly string[]): Promise<void> => {
    for (const title of titles) {
      const head = page.getByRole('columnheader', { name: title });
      await head.getByRole('button').click();
      const first = await head.getAttribute('aria-sort');
      await head.getByRole('button').click();
      expect([first, await head.getAttribute('aria-sort')].toSorted()).toEqual([
        'ascending',
        'descending',
      ]);
    }
  };

  it('work in the list of topics and in a topic', async () => {
    await console.goTo('/topics');
    await page.getByRole('link', { name: 'letters' }).waitFor();
    const internal = page.getByRole('link', { name: '__consumer_offsets' });
    await button('Internal').click();
    await internal.waitFor();
    await button('Internal').click();
    await internal.waitFor({ state: 'detached' });
    await sortBy(['Topic', 'Partitions', 'Replicas', 'Records', 'Size']);
    await page.getByLabel('Find a topic').fill('none');
    await button('Show all').click();
    const create = async (): Promise<void> => {
      await page.getByLabel('Name').fill('drafts');
      await page.getByLabel('Old records').selectOption('keep the last record of each key');
      await page.getByLabel('Kept for').selectOption('For ever');
    };
    await cancel('Create topic', create);
    await button('Create topic').click();
    await create();
    await button('Create').click();
    await page.getByRole('link', { name: 'drafts' }).click();

    const grow = (): Promise<void> => page.getByLabel('Partitions in all').fill('2');
    await cancel('Add partitions', grow);
    await button('Add partitions').click();
    await grow();
    await button('Add').click();
    await page.getByRole('link', { name: '1', exact: true }).waitFor();

    await console.goTo('/topics/drafts/configuration');
    const configure = (): Promise<void> => page.getByLabel('Value').fill('123456');
    await cancel('Change retention.ms', configure);
    await button('Change retention.ms').click();
    await configure();
    await button('Set for this topic').click();
    await page.getByRole('row', { name: 'retention.ms' }).getByText('123456').waitFor();
    await button('Change retention.ms').click();
    await button("Use the broker's value").click();
    await page.getByText('123456', { exact: true }).waitFor({ state: 'detached' });

    await console.goTo('/topics/drafts');
    const confirm = (): Promise<void> => page.getByLabel('Type its name').fill('drafts');
    await cancel('Delete topic', confirm);
    await button('Delete topic').click();
    await confirm();
    await button('Delete').click();
    await page.getByRole('link', { name: 'letters' }).waitFor();
    expect(await page.getByRole('link', { name: 'drafts' }).count()).toBe(0);
  });

  it('work in the list of messages', async () => {
    await console.goTo('/topics/letters/messages');
    const rows = page.locator('.sheet [role=row]');
    await page.getByText('3 records').waitFor();
    await page.getByLabel('Partition', { exact: true }).selectOption('Partition 1');
    await page.getByText(/^\s*1 record\b/).waitFor();
    await page.getByLabel('Partition', { exact: true }).selectOption('All partitions');
    await page.getByLabel('Order').selectOption('Oldest first');
    await rows.first().getByText('first').waitFor();
    await bus.send('letters', { value: 'later' });
    await button('Refresh').click();
    await page.getByText('4 records').waitFor();
    await button('Live').click();
    await page.getByText('0 received').waitFor();
    await button('Pause').click();
    await button('Resume').click();
    await button('Live').click();
    await cancel('Send a record');
    await button('Send a record').click();
    await page.getByLabel('No value').check();
    expect(await page.getByLabel('Value', { exact: true }).count()).toBe(0);
    await page.getByRole('textbox', { name: 'Key' }).fill('forgotten');
    await button('Send').click();
    await page.getByText('5 records').waitFor();
    await rows.getByText('forgotten').waitFor();
  });

  it('work in a message', async () => {
    await console.goTo('/topics/letters/messages?record=0:0');
    await page.getByRole('heading', { name: 'Offset 0 of' }).waitFor();
    const value = page.locator('pre[aria-label=Value]');
    await button('Copy').click();
    await button('Copied').waitFor();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe('first');
    await page.getByLabel('Show the value as').selectOption('hex');
    await value.getByText('66 69 72 73 74').waitFor();
    await console.goTo('/topics/letters/messages?record=0:1');
    await page.getByLabel('Show the value as').selectOption('text');
    await button('Show all', false).click();
    await expect.poll(async () => (await value.textContent())?.length).toBe(LONG.length);
    await cancel('Send again…');
    await button('Close the record').click();
    await value.waitFor({ state: 'detached' });
    await console.goTo('/topics/letters/messages?record=0:99');
    await button('Try again').click();
    await page.getByText('offset 99 is not in the log').waitFor();
  });

  it('work during a search', async () => {
    await console.goTo('/topics/many/messages');
    await button('Filter').click();
    await page.getByLabel('Value has').fill('no such thing');
    await page.getByLabel('Value has').press('Enter');
    await button('Stop').click();
    await button('Stop').waitFor({ state: 'detached' });
    expect(await page.getByText('0 found in').textContent()).not.toContain('in 400,000 of');
  });

  it('work in the groups', async () => {
    await console.goTo('/groups');
    await page.getByRole('link', { name: 'readers' }).waitFor();
    await sortBy(['Group', 'Type', 'State', 'Members', 'Lag']);
    await page.getByLabel('Find a group').fill('none');
    await button('Show all').click();
    await console.goTo('/groups/readers');
    const plan = async (): Promise<void> => {
      await page.getByLabel('Topics').selectOption('letters');
      await page.getByLabel('New position').selectOption('earliest');
      await button('Preview').click();
      await page.getByText('reads 1 again').waitFor();
    };
    await cancel('Reset offsets', plan);
    await button('Reset offsets').click();
    await plan();
    await button('Reset 1 offset').click();
    await page.getByText('Reset 1 offset of readers').waitFor();
    const confirm = (): Promise<void> => page.getByLabel('Type its name').fill('readers');
    await cancel('Delete group', confirm);
    await button('Delete group').click();
    await confirm();
    await button('Delete').click();
    await page.getByRole('link', { name: 'authors' }).waitFor();
    expect(await page.getByRole('link', { name: 'readers' }).count()).toBe(0);
  });

  it('work in the overview, in the menu and in the list of actors', async () => {
    await console.goTo('/overview');
    await button('Pause').click();
    await button('Resume').click();
    await button('Keyboard shortcuts').click();
    await page.getByRole('dialog').getByRole('heading', { name: 'Keyboard shortcuts' }).waitFor();
    await button('Close').click();
    await page.getByLabel('Colours').selectOption('Dark');
    await console.goTo('/actors');
    await page.getByLabel('Broker').selectOption('1');
    await page.getByText('Partition replicas').waitFor();
  });

  it('are used by these tests', () => {
    expect(controls.unused).toEqual([]);
  });
});
