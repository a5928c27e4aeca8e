import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

describe('the overview in the console', () => {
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

  it('draws the current rates, and does not change while it is paused', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/overview');
    await page.getByText('Nothing to measure yet').waitFor();
    await bus.admin.createTopic({ name: 'clicks', partitions: 2 });
    let isSending = true;
    const sending = (async () => {
      while (isSending)
        await Promise.all(
          Array.from({ length: 50 }, (_, n) => bus.send('clicks', { value: `click ${n}` })),
        );
    })();
    const rate = page.getByRole('region', { name: 'Records per second' }).locator('b');
    const waitForRate = (text: RegExp): Promise<void> => rate.filter({ hasText: text }).waitFor();
    await waitForRate(/^[1-9]/);
    await page.getByRole('link', { name: 'clicks' }).waitFor();
    await page.locator('odradek-line-chart canvas').nth(2).waitFor();
    await console.expectNoProblems('overview');
    await page.emulateMedia({ colorScheme: 'dark' });
    await console.expectNoProblems('overview-dark');

    await page.getByRole('button', { name: 'Pause' }).click();
    isSending = false;
    await sending;
    const paused = await rate.textContent();
    // Without the pause, there would be two updates in this time.
    await page.waitForTimeout(2500);
    expect(await rate.textContent()).toBe(paused);
    await page.getByRole('button', { name: 'Resume' }).click();
    await waitForRate(/^0$/);
    await page.setViewportSize({ width: 400, height: 1100 });
    await console.expectNoProblems('overview-narrow');
  });
});
