import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createLink, promoteLink } from '@odradek/client/links';
import { createClientHost } from '@odradek/node';
import { controlBrokers } from '../support/broker-control-node.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { freePort } from '../support/free-port.ts';
import { ConsoleBrowser } from './console-page.ts';

describe('links in the console', () => {
  const brokers = controlBrokers();
  const browser = new ConsoleBrowser();
  let source: ControlledBroker;
  let broker: ControlledBroker;
  let [there, here]: Bus[] = [];
  beforeAll(async () => {
    [source, broker] = [await brokers.start(), await brokers.start()];
    const busOf = ({ kafka }: ControlledBroker) =>
      connect({ host: createClientHost(), brokers: [kafka] });
    [there, here] = [await busOf(source), await busOf(broker)];
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await there?.close();
    await here?.close();
    await brokers[Symbol.asyncDispose]();
  });

  it('explain how to create one when there are none', async () => {
    await using console = await browser.open(broker.webSocket);
    await console.goTo('/links');
    await console.page.getByText('No links yet').waitFor();
    await console.expectNoProblems('links-none');
  });

  it('show their state, the lag of each topic, and what is wrong', async () => {
    await there!.admin.createTopics([{ name: 'orders.new' }, { name: 'orders.paid' }]);
    await there!.send('orders.new', { value: 'a book' });
    // The link does not replace a topic that exists here.
    await here!.admin.createTopic({ name: 'orders.paid' });
    const link = (name: string, topics: string, address: string) =>
      createLink(here!.cluster, {
        name,
        direction: 'from',
        addresses: [address],
        topics: [topics],
        groups: ['*'],
        settings: new Map(),
      });
    await link('orders', 'orders.*', `${source.kafka.host}:${source.kafka.port}`);
    await link('payments', 'payments', `127.0.0.1:${await freePort()}`);
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/links');
    const orders = page.getByRole('region', { name: 'Link orders' });
    await orders.getByText('copying', { exact: true }).waitFor();
    await orders.getByRole('row', { name: 'orders.new 0 —' }).waitFor();
    await orders.getByText('a topic with this name exists here').waitFor();
    const payments = page.getByRole('region', { name: 'Link payments' });
    await payments.getByText('away', { exact: true }).waitFor();
    await payments.getByText('Nothing listens').waitFor();
    await console.expectNoProblems('links');

    await promoteLink(here!.cluster, 'orders');
    await orders.getByText('the promotion has failed').waitFor();
    await here!.admin.deleteTopic('orders.paid');
    await orders.getByRole('row', { name: 'orders.paid 0 —' }).waitFor();
    await promoteLink(here!.cluster, 'orders');
    await orders.getByText('finished', { exact: true }).waitFor();
    await using narrow = await browser.open(broker.webSocket, { isNarrow: true, isDark: true });
    await narrow.goTo('/links');
    await narrow.page.getByText('finished', { exact: true }).waitFor();
    await narrow.expectNoProblems('links-narrow');
    expect(await narrow.page.getByRole('link', { name: 'orders.new' }).count()).toBe(1);
  });
});
