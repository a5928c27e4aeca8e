/** Tests the web console in a page that also runs a cluster of three brokers, each in a worker. */
import { describe, expect, it } from 'vitest';
import { startSite } from '../page/page.ts';

const policy =
  "default-src 'none'; script-src 'self'; worker-src 'self'; connect-src 'self'; trusted-types lit-html";

const besideACluster = `
import { connect } from '@odradek/client';
import { defineConsole } from '@odradek/console';
import { startCluster } from '@odradek/web/cluster';
const cluster = await startCluster({
  name: 'in-page',
  brokers: 3,
  worker: () => new Worker('./broker.worker.ts', { type: 'module' }),
});
defineConsole();
const element = document.createElement('odradek-console');
element.bus = await connect({ host: cluster.clientHost, brokers: cluster.bootstrap });
await element.bus.admin.createTopic({ name: 'here', partitions: 3, replicationFactor: 3 });
app.end = (nodeId) => cluster.brokers[nodeId - 1].terminate();
app.leader = async () => (await element.bus.admin.describeQuorum()).leaderId;
document.body.append(element);
`;

describe('the console next to a cluster in the page', () => {
  it('shows the brokers, an election and an actor', async () => {
    await using site = await startSite({ code: besideACluster });
    await using opened = await site.open(policy);
    const { page } = opened;
    await page.getByRole('link', { name: 'Brokers' }).click();
    await page.getByRole('article', { name: 'Broker 3' }).waitFor();
    await page.getByText('Elections and failures appear here').waitFor();
    const leader = Number(await page.evaluate('app.leader()'));
    await page.evaluate(`app.end(${leader})`);
    await page.getByText('is elected leader of the quorum').waitFor();
    await page.getByText(`Broker ${leader} is fenced`).waitFor();
    await page.getByRole('link', { name: 'Actors' }).click();
    await page.getByRole('link', { name: 'here-0' }).click();
    await page.locator('odradek-statechart [aria-current=true]').first().waitFor();
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByText('Records per second').waitFor();
    expect(opened.errors).toEqual([]);
  });
});
