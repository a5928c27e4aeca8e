import { afterAll, beforeAll, describe, it } from 'vitest';
import { Admin } from '@odradek/client';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import type { TemporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ConsoleBrowser } from './console-page.ts';

describe('the console of a cluster', () => {
  const browser = new ConsoleBrowser();
  let folder: TemporaryFolder;
  let cluster: ClusterProcesses;
  beforeAll(async () => {
    folder = await temporaryFolder({ isInMemory: true });
    cluster = await ClusterProcesses.start({ folder: folder.path });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
    await folder[Symbol.asyncDispose]();
  });

  it('marks topics and partitions that have lost a replica', async () => {
    const client = cluster.connect();
    const admin = new Admin(client);
    await admin.createTopic({ name: 'copied', partitions: 3, replicationFactor: 3 });
    await cluster.whenInSync(admin, 'copied');
    const { hostname, port } = new URL(cluster.broker(1).http);
    await using console = await browser.open({ host: hostname, port: Number(port) });
    const { page } = console;
    await console.goTo('/topics/copied');
    await page.getByText('1 leads').first().waitFor();
    // A new replica is in the ISR from the start, but its broker reports the replica only when its files exist.
    await until(async () => (await page.getByText(/in sync$/).count()) === 6);
    await console.expectNoProblems('partitions-cluster');
    await cluster.kill(3);
    await page.getByText('3 out of sync, offline').first().waitFor();
    await page.getByText('3 leads').waitFor({ state: 'detached' });
    await console.goTo('/topics');
    await page.getByText('3 under-replicated').waitFor();
    client.close();
  });
});
