/** Tests how the web console shows queues. A queue is a topic that a share group reads (KIP-932). */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

describe('queues in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  const connectAs = (clientId: string): Promise<Bus> =>
    connect({ host: createClientHost(), brokers: [broker.kafka], clientId });
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connectAs('tests');
    await bus.admin.createTopic({ name: 'emails', partitions: 1 });
    for (let n = 0; n < 20; n += 1) await bus.send('emails', { value: n });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  it('show the members that share a partition, and how many messages are not finished', async () => {
    const stop = new AbortController();
    const options = { group: 'senders', from: 'earliest', signal: stop.signal } as const;
    await using ada = await connectAs('ada');
    await using bob = await connectAs('bob');
    const held = new Promise<void>((resolve) =>
      stop.signal.addEventListener('abort', () => resolve()),
    );
    let finished = 0;
    /**
     * One member receives the first message and does not finish it. The other member accepts four messages and rejects
     * one.
     */
    const work = (worker: Bus): Promise<void> =>
      worker.queue('emails', options).each(async (message) => {
        if (message.value === 0 || finished === 5) return held;
        finished += 1;
        if (message.value === 3) message.reject();
      });
    const working = [work(ada), work(bob)];
    for (const [picture, look] of [
      ['wide', {}],
      ['narrow', { isNarrow: true }],
      ['dark', { isDark: true }],
    ] as const) {
      await using console = await browser.open(broker.webSocket, look);
      const { page } = console;
      await console.goTo('/groups');
      const row = page.getByRole('row', { name: 'senders' });
      await row.getByText('queue', { exact: true }).waitFor();
      await row.getByText('stable').waitFor();
      await console.expectNoProblems(`queues-${picture}`);
      await page.getByRole('link', { name: 'senders' }).click();
      const partitions = page.getByRole('region', { name: 'Partitions' });
      const partition = partitions.getByRole('row', { name: 'emails-0' });
      await partition.getByText(/^(ada, bob|bob, ada)$/).waitFor();
      await partition.getByText('15', { exact: true }).waitFor();
      await page.getByRole('row', { name: 'given up' }).scrollIntoViewIfNeeded();
      await page.getByRole('region', { name: 'Given up' }).getByText('rejected').waitFor();
      await console.expectNoProblems(`queue-${picture}`);
    }
    await using console = await browser.open(broker.webSocket);
    await console.goTo('/groups/senders');
    await console.page
      .getByRole('region', { name: 'Given up' })
      .getByRole('link', { name: '3' })
      .click();
    await console.page.getByRole('heading', { name: 'Offset 3 of' }).waitFor();
    stop.abort();
    await Promise.all(working);
  });

  it('are reset and deleted', async () => {
    await bus.admin.setShareGroupOffsets('archive', [{ topic: 'emails', partition: 0, offset: 8 }]);
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/groups/archive');
    await page.getByRole('button', { name: 'Reset offsets' }).click();
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByText('reads 8 again').waitFor();
    await page.getByRole('button', { name: 'Reset 1 offset' }).click();
    await page.getByText('Reset 1 offset of archive').waitFor();
    expect(await bus.admin.listShareGroupOffsets('archive')).toMatchObject([{ startOffset: 0 }]);
    await page.getByRole('button', { name: 'Delete group' }).click();
    await page.getByLabel('Type its name').fill('archive');
    await page.getByRole('button', { name: 'Delete', exact: true }).click();
    await page.getByRole('heading', { name: 'Groups' }).waitFor();
    expect((await bus.admin.listGroups()).map(({ groupId }) => groupId)).not.toContain('archive');
  });

  it('appear among the actors with the names of their groups and partitions', async () => {
    await using worker = await connectAs('worker');
    const stop = new AbortController();
    const options = { group: 'printers', signal: stop.signal } as const;
    const working = worker.queue('emails', options).each(() => {});
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/actors');
    await page.getByText('Partitions of share groups').waitFor();
    await console.expectNoProblems('queue-actors');
    await page.getByRole('link', { name: 'printers:emails-0' }).click();
    await page.getByText('loading', { exact: true }).first().waitFor();
    await console.expectNoProblems('queue-actor');
    await console.goTo('/actors/1/shareGroup/printers');
    await page.getByText('initializing', { exact: true }).first().waitFor();
    stop.abort();
    await working;
  });
});
