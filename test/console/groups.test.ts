import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const MARKUP = '<img src=x onerror="globalThis.injected=1">/../#?&%2e';

describe('groups in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  const connectAs = (clientId: string): Promise<Bus> =>
    connect({ host: createClientHost(), brokers: [broker.kafka], clientId });
  const send = async (topic: string, count: number): Promise<void> => {
    await Promise.all(
      Array.from({ length: count }, (_, n) => bus.send(topic, { key: `k${n}`, value: `${n}` })),
    );
  };
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connectAs('tests');
    await bus.admin.createTopics([
      { name: 'orders', partitions: 3 },
      { name: 'payments', partitions: 1 },
    ]);
    await send('orders', 60);
    await send('payments', 10);
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('explain how to start when there are none', async () => {
    await using console = await browser.open(broker.webSocket);
    await console.goTo('/groups');
    await console.page.getByText('No groups yet').waitFor();
    await console.expectNoProblems('groups-none');
  });

  it('show members with their partitions, and a lag that changes', async () => {
    await using member = await connectAs('billing-service');
    const reading = (async () => {
      for await (const _ of member.consume('orders', { group: 'billing', from: 'earliest' }));
    })();
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/groups');
    await page.getByRole('link', { name: 'billing' }).click();
    await page.getByText('orders 0, 1, 2').waitFor();
    await page.getByText('127.0.0.1').first().waitFor();
    expect(await page.getByRole('button', { name: 'Reset offsets' }).isDisabled()).toBe(true);
    expect(await page.getByRole('button', { name: 'Delete group' }).isDisabled()).toBe(true);
    await page.locator('odradek-line-chart canvas').waitFor();
    await console.expectNoProblems('group-with-member');
    await member.close();
    await reading.catch(() => {});
    await page.locator('h1 + .badge', { hasText: 'empty' }).waitFor();
    await send('orders', 40);
    await page.locator('odradek-line-chart b', { hasText: '40' }).waitFor();
  });

  it('are reset exactly as the preview showed', async () => {
    await bus.admin.setGroupOffsets('reports', [
      { topic: 'orders', partition: 0, offset: 5 },
      { topic: 'payments', partition: 0, offset: 7 },
    ]);
    const committed = async (): Promise<readonly string[]> =>
      (await bus.admin.listGroupOffsets('reports')).map(
        ({ topic, partition, offset }) => `${topic}-${partition}: ${offset}`,
      );
    await using console = await browser.open(broker.webSocket, { isDark: true });
    const { page } = console;
    await console.goTo('/groups/reports');
    await page.getByRole('button', { name: 'Reset offsets' }).click();
    await page.getByLabel('Topics').selectOption('payments');
    await page.getByLabel('New position').selectOption('an offset');
    await page.getByRole('spinbutton').fill('2');
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByText('reads 5 again').waitFor();
    await console.expectNoProblems('group-reset-dark');
    expect(await committed()).toEqual(['orders-0: 5', 'payments-0: 7']);
    // Another choice needs a new preview.
    await page.getByLabel('New position').selectOption('earliest');
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByText('reads 7 again').waitFor();
    await page.getByRole('button', { name: 'Reset 1 offset' }).click();
    await page.getByText('Reset 1 offset of reports').waitFor();
    expect(await committed()).toEqual(['orders-0: 5', 'payments-0: 0']);
  });

  it('can be deleted after their name was typed, even if the name contains markup', async () => {
    await bus.admin.setGroupOffsets(MARKUP, [{ topic: 'orders', partition: 0, offset: 1 }]);
    await using console = await browser.open(broker.webSocket, { isNarrow: true });
    const { page } = console;
    await console.goTo('/groups?search=injected');
    await console.expectNoProblems('groups-hostile-narrow');
    await page.getByRole('link', { name: MARKUP }).click();
    await page.getByRole('heading', { name: MARKUP }).waitFor();
    await page.getByRole('link', { name: 'orders-0' }).waitFor();
    await console.expectNoProblems('group-hostile-narrow');
    await page.getByRole('button', { name: 'Delete group' }).click();
    const confirm = page.getByRole('button', { name: 'Delete', exact: true });
    expect(await confirm.isDisabled()).toBe(true);
    await page.getByLabel('Type its name').fill(MARKUP);
    await confirm.click();
    await page.getByRole('heading', { name: 'Groups' }).waitFor();
    expect((await bus.admin.listGroups()).map(({ groupId }) => groupId)).not.toContain(MARKUP);
    expect(await page.evaluate(() => 'injected' in globalThis)).toBe(false);
  });
});
