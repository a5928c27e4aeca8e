import { afterAll, beforeAll, describe, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import type { TemporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ConsoleBrowser } from './console-page.ts';

const PARTITIONS = 6;

describe('brokers in the console', () => {
  const browser = new ConsoleBrowser();
  let folder: TemporaryFolder;
  let cluster: ClusterProcesses;
  let bus: Bus;
  const httpAddressOf = (nodeId: number): { readonly host: string; readonly port: number } => {
    const { hostname, port } = new URL(cluster.broker(nodeId).http);
    return { host: hostname, port: Number(port) };
  };
  beforeAll(async () => {
    folder = await temporaryFolder({ isInMemory: true });
    cluster = await ClusterProcesses.start({
      folder: folder.path,
      // The test starts the elections itself.
      config: { 'auto.leader.rebalance.enable': 'false' },
    });
    bus = await connect({ host: createClientHost(), brokers: cluster.bootstrap });
    await bus.admin.createTopic({ name: 'orders', partitions: PARTITIONS, replicationFactor: 3 });
    await cluster.whenInSync(bus.admin, 'orders');
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await cluster[Symbol.asyncDispose]();
    await folder[Symbol.asyncDispose]();
  });

  it('show the loss of the quorum leader, the new one, and an election of the preferred leaders', async () => {
    const leader = (await bus.admin.describeQuorum())!.leaderId;
    const other = cluster.nodeIds.find((id) => id !== leader)!;
    await using console = await browser.open(httpAddressOf(other));
    const { page } = console;
    const card = page.getByRole('article', { name: `Broker ${leader}` });
    const events = page.getByRole('log');
    await console.goTo('/brokers');
    await card.getByText('quorum leader').waitFor();
    await page.getByText('Elections and failures appear here').waitFor();
    await console.expectNoProblems('brokers');

    await cluster.kill(leader);
    await events.getByText('is elected leader of the quorum').first().waitFor();
    await events.getByText(`Broker ${leader} is fenced`).first().waitFor();
    await card.getByText('fenced').waitFor();
    await page.getByRole('heading', { name: 'Under-replicated partitions' }).waitFor();
    await console.expectNoProblems('brokers-one-lost', { hasLostBroker: true });

    await cluster.start(leader);
    await events.getByText(`Broker ${leader} is back`).first().waitFor();
    await events.getByText('A replica is in sync again').first().waitFor();
    await cluster.whenInSync(bus.admin, 'orders');
    const elect = page.getByRole('button', { name: 'Elect preferred leaders' });
    await elect.click();
    await page.getByText(/leaders? elected/).waitFor();
    // The controller has elected the leaders. The other brokers receive the change a moment later.
    await until(async () => {
      const { partitions } = await bus.admin.describeTopic('orders');
      return partitions.every(({ leaderId, replicaNodes }) => leaderId === replicaNodes[0]);
    });
    await events.getByText(`Broker ${leader} now leads`).first().waitFor();
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.setViewportSize({ width: 400, height: 1600 });
    await console.expectNoProblems('brokers-narrow-dark', { hasLostBroker: true });
  });
});
