import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

describe('the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
    for (const name of ['amalia', 'barnabas', 'frieda'])
      await bus.admin.createTopic({ name, partitions: 1 });
    for (const value of ['one', 'two', 'three']) await bus.send('frieda', { value });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('has shortcuts to find a topic, go through its records and close them', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    const press = async (...keys: readonly string[]): Promise<void> => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await console.goTo('/topics');
    await page.getByRole('link', { name: 'amalia' }).waitFor();
    await press('j', 'j', 'k');
    expect(await page.getByRole('link', { name: 'amalia' }).evaluate(isFocused)).toBe(true);
    await press('/');
    await page.keyboard.type('fri');
    await page.getByRole('link', { name: 'amalia' }).waitFor({ state: 'detached' });
    await press('Tab');
    // The results come after the buttons of the search line in the tab order.
    await page.getByRole('link', { name: 'frieda' }).focus();
    await press('Enter');
    await page.getByRole('link', { name: 'Messages' }).press('Enter');
    await page.locator('.sheet [role=row]').getByText('three').waitFor();
    await press('j');
    await page.getByRole('heading', { name: 'Offset 2 of' }).waitFor();
    await press('ArrowDown');
    await page.getByRole('heading', { name: 'Offset 1 of' }).waitFor();
    await press('Escape');
    await page.getByRole('heading', { name: 'Offset 1 of' }).waitFor({ state: 'detached' });
    await press('?');
    await page.getByRole('heading', { name: 'Keyboard shortcuts' }).waitFor();
    await console.expectNoProblems('keys');
    await press('Escape');
    await page.getByRole('heading', { name: 'Keyboard shortcuts' }).waitFor({ state: 'detached' });
    await press('/');
    await page.keyboard.type('tw');
    await press('Enter');
    await page.getByText('1 found in 3 of 3').waitFor();
  });

  it('keeps the chosen colour scheme after a reload', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics');
    const scheme = (): Promise<unknown> =>
      page
        .locator('odradek-console')
        .evaluate(
          (element: object) => (element as { style: { colorScheme: string } }).style.colorScheme,
        );
    await page.getByLabel('Colours').selectOption('Dark');
    expect(await scheme()).toBe('dark');
    await page.reload();
    await page.getByRole('link', { name: 'amalia' }).waitFor();
    expect(await scheme()).toBe('dark');
    await console.expectNoProblems('topics-dark');
  });
});

/** Compares with the focus inside the element's shadow tree. `document.activeElement` is only the outermost host. */
const isFocused = (element: object): boolean => {
  const { getRootNode } = element as { getRootNode(): { activeElement: unknown } };
  return getRootNode.call(element).activeElement === element;
};
