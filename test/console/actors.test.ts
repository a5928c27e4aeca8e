import { afterAll, beforeAll, describe, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { controlBrokers } from '../support/broker-control-node.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import { ConsoleBrowser } from './console-page.ts';

const AN_HOUR = '3600000';

describe('actors in the console', () => {
  const brokers = controlBrokers();
  const browser = new ConsoleBrowser();
  let broker: ControlledBroker;
  let bus: Bus;
  beforeAll(async () => {
    broker = await brokers.start({
      config: {
        'group.consumer.max.assignment.interval.ms': AN_HOUR,
        'group.consumer.min.heartbeat.interval.ms': '500',
        'group.consumer.heartbeat.interval.ms': '500',
      },
    });
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
    await bus.admin.createTopic({ name: 'orders', partitions: 3 });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await brokers[Symbol.asyncDispose]();
  });

  it('are listed by kind, and each shows its current state in its statechart', async () => {
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/actors');
    await page.getByRole('heading', { name: 'Partition replicas' }).waitFor();
    await console.expectNoProblems('actors');
    await page.getByLabel('Find an actor').fill('orders-2');
    await page.getByRole('link', { name: 'orders-2' }).click();
    const states = page.getByRole('list', { name: 'States' });
    const active = states.locator('[aria-current=true] > .name');
    await active.filter({ hasText: 'leader' }).waitFor();
    await page.getByText('log.failed').hover();
    await console.expectNoProblems('actor-replica');
    await page.emulateMedia({ colorScheme: 'dark', reducedMotion: 'reduce' });
    await console.goTo('/actors/1/quorumMember/1');
    await active.filter({ hasText: 'active' }).waitFor();
    await console.expectNoProblems('actor-member-dark');
  });

  it('report what a group does while the page is open', async () => {
    const join = async (): Promise<Bus> => {
      const member = await connect({ host: createClientHost(), brokers: [broker.kafka] });
      const reading = async (): Promise<void> => {
        for await (const _ of member.consume('orders', { group: 'readers' }));
      };
      // The loop ends with an error when its bus is closed.
      reading().catch(() => {});
      return member;
    };
    const delayAssignments = (ms: string): Promise<void> =>
      bus.admin.alterConfig({ group: 'readers' }, { 'consumer.assignment.interval.ms': ms });
    // The page can miss a short state, so the group stays in `assigning` until the page has seen it.
    await delayAssignments(AN_HOUR);
    await using console = await browser.open(broker.webSocket, { isNarrow: true });
    const { page } = console;
    await console.goTo('/actors/1/consumerGroup/readers');
    await page.getByText('This actor does not exist').waitFor();
    await using _first = await join();
    const state = page.locator('h1 + .badge');
    await state.filter({ hasText: 'stable' }).waitFor();
    await using _second = await join();
    const transitions = page.getByRole('log', { name: 'Transitions' });
    await transitions.getByText('assigning').first().waitFor();
    await delayAssignments('0');
    await state.filter({ hasText: 'stable' }).waitFor();
    await console.expectNoProblems('actor-group-narrow');
  });
});
