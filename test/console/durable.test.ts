/** Tests the views of durable actors, with a host in this process. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, type Bus } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { createClientHost } from '@odradek/node';
import { assign, createMachine, fromPromise } from 'xstate';
import { durable, host, type ActorHost } from '../../packages/actors/src/entry.ts';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const MANY = 1200;
let isBroken = true;
const fail = (): void => {
  if (isBroken) throw new Error(`broken ${MARKUP}`);
};
const machine = createMachine({
  context: { payer: '' },
  initial: 'cart',
  states: {
    cart: { on: { order: 'unpaid', hurry: 'hurried', look: {} } },
    hurried: { after: { 1: { target: 'unpaid', actions: fail } } },
    unpaid: {
      after: { 900_000: 'expired' },
      on: {
        pay: {
          target: 'paid',
          guard: () => true,
          actions: [fail, assign({ payer: ({ event }) => event['sender'] })],
        },
      },
    },
    paid: {
      type: 'parallel',
      states: {
        parcel: {
          initial: 'packing',
          states: { packing: { on: { ship: 'shipped' } }, shipped: {} },
        },
        invoice: { invoke: { id: 'mail', src: fromPromise(() => new Promise(() => {})) } },
      },
    },
    expired: { type: 'final' },
  },
});
const orders = durable('order', machine, { partitions: 1 });

describe('durable actors in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  let running: ActorHost;
  const send = (id: string, type: string) => orders.get(bus, id).send({ type });
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka], onError: () => {} });
    running = await host(bus, [orders]);
    await orders.get(bus, 'old').ask({ type: 'order' });
    await Promise.all(Array.from({ length: MANY }, (_, n) => send(`n${n}`, 'look')));
    await Promise.all([send(MARKUP, 'order'), send('late', 'hurry')]);
    const headers = { 'odradek.author': 'ann' };
    await bus.send(orders.topics.events, {
      key: `order/${MARKUP}`,
      value: { type: 'pay' },
      headers,
    });
    await running.advanceTime(10);
    // No count may include this actor.
    const aborted = await new Transactions(bus.cluster, { id: 'aborted' }).begin();
    const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
    const value = encode('{"recent":[],"state":{"snapshot":{"value":"cart"}}}');
    await aborted.sendRecord(orders.topics.state.name, { key: encode('order/ghost|state'), value });
    await aborted.abort();
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('are counted, drawn, mended and removed', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    const link = (name: string) => page.getByRole('link', { name, exact: true });
    const confirm = async (name: string): Promise<void> => {
      await page.getByRole('button', { name }).click();
      await page.getByRole('dialog').waitFor();
      await page.locator('odradek-dialog').getByRole('button', { name }).click();
    };
    await console.goTo('/topics');
    await link('Durable actors').click();
    await link('order').click();
    await link('cart 1,200').waitFor();
    await link('(needs a retry) 1').waitFor();
    await link('unpaid 2').click();
    await link('old').waitFor();
    expect(await page.locator('tbody a').allTextContents()).toEqual([MARKUP, 'old']);
    await console.expectNoProblems('durable-kind');

    await link('Set aside').click();
    await page.getByText('from ann').waitFor();
    await console.expectNoProblems('durable-failures');
    isBroken = false;
    await confirm('Retry');
    await page.getByText('The host runs them again').waitFor();
    await expect.poll(async () => (await orders.get(bus, 'late').load()).value).toBe('unpaid');
    await confirm('Send again');
    await page.getByText('The actor has taken the event').waitFor();
    await link(`order/${MARKUP}`).click();
    await page.getByText('"payer": "ann"').waitFor();
    await page.getByRole('region', { name: 'Running promises' }).getByText('mail').waitFor();
    await page.getByText('after 15 min → expired').waitFor();
    await send(MARKUP, 'ship');
    await page.locator('[data-path="paid.parcel.shipped"][aria-current]').waitFor();
    expect(await page.locator('img').count()).toBe(0);
    await console.expectNoProblems('durable-actor');

    await page.getByRole('button', { name: 'Remove actor' }).click();
    await page.getByLabel('Type its name').fill(MARKUP);
    await page.getByRole('button', { name: 'Remove', exact: true }).click();
    await page.getByText('This actor does not exist').waitFor();
    await link('order').click();
    await link('All 1,202').waitFor();
    await page.getByLabel('Id of an actor').fill('old');
    await page.getByRole('button', { name: 'Open' }).click();
    await page.getByRole('region', { name: 'Timers' }).getByText('after 15 min').waitFor();
  });

  it('are found without a host, and their chart is stored once', async () => {
    await running.close();
    const second = await host(bus, [orders], { isAlone: true });
    await second.settled();
    await second.close();
    const chart = { topic: 'odradek.actors.order.chart', partition: 0 };
    expect(await bus.admin.listPartitionOffsets([chart], 'latest')).toMatchObject([{ offset: 1 }]);
    await using console = await browser.open(broker.webSocket, { isNarrow: true, isDark: true });
    await console.goTo('/durable/order/actors/old');
    await console.page.locator('[data-path="unpaid"][aria-current]').waitFor();
    await console.expectNoProblems('durable-actor-narrow');
  });
});
