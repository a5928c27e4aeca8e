import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

describe('topics in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('explain how to start when there are none, and can be created with configuration', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/');
    await page.getByText('No topics yet').waitFor();
    await console.expectNoProblems('topics-none');
    await page.getByRole('button', { name: 'Create topic' }).first().click();
    await page.getByLabel('Name').fill('orders');
    await page.getByLabel('Partitions').fill('3');
    await page.getByLabel('Kept for').selectOption('1 day');
    await page.getByLabel('More configuration').fill('max.message.bytes=2000000');
    await console.expectNoProblems('topic-create');
    await page.getByRole('button', { name: 'Create', exact: true }).click();
    await page.getByRole('link', { name: 'orders' }).waitFor();
    expect((await bus.admin.describeTopic('orders')).partitions).toHaveLength(3);
    const own = (await bus.admin.topicConfig('orders')).filter(({ isOverride }) => isOverride);
    expect(Object.fromEntries(own.map(({ name, value }) => [name, value]))).toEqual({
      'max.message.bytes': '2000000',
      'retention.ms': String(24 * 3_600_000),
    });
    await console.expectNoProblems('topics');
    expect(console.hosts).toEqual([`${broker.webSocket.host}:${broker.webSocket.port}`]);
  });

  it('fit a small screen in all of their views', async () => {
    await bus.admin.createTopic({ name: 'pocket' });
    await using console = await browser.open(broker.webSocket, { isNarrow: true });
    const { page } = console;
    for (const [place, text] of [
      ['/pocket', '1 leads'],
      ['/pocket/configuration', 'cleanup.policy'],
      ['/pocket/messages', 'No records here yet'],
      ['?search=none', 'No topic has'],
    ] as const) {
      await console.goTo(`/topics${place}`);
      await page.getByText(text).first().waitFor();
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
    }
  });

  it('cannot be created with an invalid configuration, and the dialog keeps the input', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics');
    await page.getByRole('button', { name: 'Create topic' }).click();
    await page.getByLabel('Name').fill('odd');
    await page.getByLabel('More configuration').fill('retention.days=2');
    await page.getByRole('button', { name: 'Create', exact: true }).click();
    await page.getByRole('alert').getByText('retention.days').waitFor();
    expect(await page.getByLabel('Name').inputValue()).toBe('odd');
  });

  it('show partitions with their leader and replicas, and can get more partitions', async () => {
    await bus.admin.createTopic({ name: 'growing', partitions: 1 });
    await bus.send('growing', { value: 'one' });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/growing');
    await page.getByText('1 leads').waitFor();
    await console.expectNoProblems('partitions');
    await page.getByRole('button', { name: 'Add partitions' }).click();
    await page.getByLabel('Partitions in all').fill('4');
    await page.getByRole('button', { name: 'Add', exact: true }).click();
    await page.getByRole('link', { name: '3', exact: true }).waitFor();
    expect((await bus.admin.describeTopic('growing')).partitions).toHaveLength(4);
  });

  it('can get a configuration value of their own, which can be removed again', async () => {
    await bus.admin.createTopic({ name: 'configured' });
    const retention = async (): Promise<string | null | undefined> =>
      (await bus.admin.topicConfig('configured')).find(({ name }) => name === 'retention.ms')
        ?.value;
    const before = await retention();
    await using console = await browser.open(broker.webSocket, { isDark: true });
    const { page } = console;
    await console.goTo('/topics/configured/configuration');
    await page.getByRole('button', { name: 'Change retention.ms' }).click();
    await page.getByLabel('Value').fill('60000');
    await page.getByRole('button', { name: 'Set for this topic' }).click();
    await page.getByText("this topic's own").waitFor();
    expect(await retention()).toBe('60000');
    await console.expectNoProblems('configuration-dark');
    await page.getByRole('button', { name: 'Change retention.ms' }).click();
    await page.getByRole('button', { name: "Use the broker's value" }).click();
    await page.getByText("this topic's own").waitFor({ state: 'detached' });
    expect(await retention()).toBe(before);
  });

  it('can be deleted only after their name was typed', async () => {
    await bus.admin.createTopic({ name: 'obsolete' });
    await using console = await browser.open(broker.webSocket, { isNarrow: true });
    const { page } = console;
    await console.goTo('/topics/obsolete');
    await page.getByRole('button', { name: 'Delete topic' }).click();
    const confirm = page.getByRole('button', { name: 'Delete', exact: true });
    await page.getByLabel('Type its name').fill('obsolet');
    expect(await confirm.isDisabled()).toBe(true);
    await console.expectNoProblems('topic-delete-narrow');
    await page.getByLabel('Type its name').fill('obsolete');
    await confirm.click();
    await page.getByRole('heading', { name: 'Topics' }).waitFor();
    const names = (await bus.admin.listTopics()).map(({ name }) => name);
    expect(names).not.toContain('obsolete');
  });
});
