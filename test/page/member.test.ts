/**
 * Tests that a broker in a browser tab can be a full member of a cluster of servers. Two servers and the tab each have
 * a replica of the same partition. The tab must store every acknowledged record. If one of the servers is killed,
 * producers must still be able to write, because two in-sync replicas are enough (`min.insync.replicas`).
 */
import { createHash } from 'node:crypto';
import { Admin } from '@odradek/client';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { firstReplicaBytes } from '../support/replica-files.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import type { MemberApp } from './member-app.ts';
import { startSite } from './page.ts';
import { runKcat } from '../support/kcat.ts';

const TAB = 4;
const POLICY = "default-src 'none'; script-src 'self'; connect-src ws://127.0.0.1:*";
const RECORDS = 200;

const ask = <Name extends keyof MemberApp>(
  page: Page,
  name: Name,
  ...args: Parameters<MemberApp[Name]>
) =>
  page.evaluate(
    ([method, given]) =>
      (globalThis as unknown as { app: Record<string, (...all: unknown[]) => unknown> }).app[
        method
      ]!(...given),
    [name, args] as [string, unknown[]],
  ) as Promise<Awaited<ReturnType<MemberApp[Name]>>>;

/** Reads the topic with kcat, which cannot connect to a broker in a browser. So it reads through the servers. */
const expectReadByKcat = async (
  { bootstrap }: ClusterProcesses,
  topic: string,
  count: number,
): Promise<void> => {
  const brokers = bootstrap.map(({ host, port }) => `${host}:${port}`).join();
  const { code, stdout } = await runKcat(['-b', brokers, '-C', '-t', topic, '-e', '-q']);
  expect({ code, lines: stdout.toString().split('\n').length - 1 }).toEqual({
    code: 0,
    lines: count,
  });
};

/** Starts three servers, and a page whose broker joins them. */
const clusterWithTab = async () => {
  const folder = await temporaryFolder();
  const servers = await ClusterProcesses.start({
    folder: folder.path,
    config: { 'odradek.peer.allowed.origins': 'http://127.0.0.1:*' },
  });
  const site = await startSite('./member-application.ts');
  const { page } = await site.open(POLICY);
  await ask(page, 'join', TAB, servers.voters);
  const cluster = servers.connect({ retry: { timeoutMs: 60_000 } });
  const admin = new Admin(cluster);
  return {
    servers,
    site,
    page,
    cluster,
    admin,
    inSync: (topic: string, ...ids: number[]) =>
      until(async () => {
        const { isrNodes } = (await admin.describeTopic(topic)).partitions[0]!;
        return isrNodes.toSorted().join() === ids.join();
      }),
    /** The records in the tab must equal the beginning of the server's log. */
    async expectSameBytes(tab: Page, topic: string, nodeId: number): Promise<void> {
      const local = await ask(tab, 'replica', topic);
      expect(local.sizeBytes).toBeGreaterThan(0);
      const remote = await firstReplicaBytes(servers.folderOf(nodeId), topic, local.sizeBytes);
      expect(createHash('sha256').update(remote).digest('hex')).toBe(local.sha256);
    },
    async [Symbol.asyncDispose]() {
      cluster.close();
      for (const it of [site, servers, folder]) await it[Symbol.asyncDispose]();
    },
  };
};

describe('a broker in a tab', () => {
  it('holds a replica together with two servers, and no record is lost when any of them stops', async () => {
    await using all = await clusterWithTab();
    const { servers, site, page, cluster, admin, inSync, expectSameBytes } = all;
    await admin.createTopic({
      name: 'notes',
      assignments: [[1, 2, TAB]],
      configs: { 'min.insync.replicas': '2' },
    });
    await inSync('notes', 1, 2, TAB);
    await using producer = new VerifiableProducer(cluster, 'notes', 1);
    await producer.progress(RECORDS);
    await expectSameBytes(page, 'notes', 1);

    // One of the two servers is down, so the tab is needed for min.insync.replicas.
    await servers.kill(1);
    await producer.progress(RECORDS);
    await inSync('notes', 2, TAB);
    await expectSameBytes(page, 'notes', 2);
    await servers.start(1);
    await inSync('notes', 1, 2, TAB);

    // The page's own client uses the tab's broker, which may receive changes a moment later than the other brokers.
    await until(async () => {
      const known = (await ask(page, 'brokers')).map((it) => Number(it.split('@')[0]));
      return known.filter((it) => it !== TAB).join() === '1,2,3';
    });
    await admin.createTopic({ name: 'messages', assignments: [[3]] });
    const sent = () => ask(page, 'send', 'messages', 'from the tab').catch(() => undefined);
    await until(async () => (await sent()) === 0);

    // Closing a tab is like a crash of its broker. After the tab is opened again, the broker catches up.
    const again = await page.context().newPage();
    await page.close();
    await inSync('notes', 1, 2);
    await producer.progress(RECORDS);
    await again.goto(site.url);
    await again.waitForFunction(() => 'app' in globalThis);
    await ask(again, 'join', TAB, servers.voters);
    await inSync('notes', 1, 2, TAB);
    await producer.progress(RECORDS);

    await producer.stop();
    await producer.check(cluster);
    await expectSameBytes(again, 'notes', 1);
  });

  it('leads partitions without another in-sync replica, and servers forward client requests to it', async () => {
    await using all = await clusterWithTab();
    const { servers, page, cluster, admin, inSync, expectSameBytes } = all;
    const configs = { 'min.insync.replicas': '1' };
    await admin.createTopic({ name: 'own', assignments: [[TAB]], configs });
    await admin.createTopic({ name: 'shared', assignments: [[TAB, 1]], configs });
    await inSync('shared', 1, TAB);
    await using own = new VerifiableProducer(cluster, 'own', 1);
    await using shared = new VerifiableProducer(cluster, 'shared', 1);
    await Promise.all([own.progress(RECORDS), shared.progress(RECORDS)]);

    await servers.kill(1);
    await Promise.all([own.progress(RECORDS), shared.progress(RECORDS)]);
    await inSync('shared', TAB);

    // Clients cannot connect to the tab directly. So the tab gives the leadership back as soon as one of the servers
    // is in sync.
    await servers.start(1);
    await inSync('shared', 1, TAB);
    await Promise.all([own.progress(RECORDS), shared.progress(RECORDS)]);
    await own.stop();
    await shared.stop();
    await own.check(cluster);
    await shared.check(cluster);
    await expectReadByKcat(servers, 'own', own.counts[0]!);
    await expectSameBytes(page, 'shared', 1);
  });

  it('reports why it was refused, and starts with empty storage in another browser', async () => {
    await using all = await clusterWithTab();
    const { servers, site, page, cluster, admin, inSync, expectSameBytes } = all;
    await admin.createTopic({ name: 'notes', assignments: [[1, TAB]] });
    await inSync('notes', 1, TAB);
    await using producer = new VerifiableProducer(cluster, 'notes', 1);
    await producer.progress(RECORDS);

    // Another browser context, without the storage of the first one.
    await using other = await site.open(POLICY);
    const shortTimeout = { 'broker.session.timeout.ms': '1000' };
    await expect(ask(other.page, 'join', TAB, servers.voters, shortTimeout)).rejects.toThrow(
      `another broker with node.id=${TAB} is running`,
    );
    await producer.progress(RECORDS);
    await page.close();
    await inSync('notes', 1);
    await ask(other.page, 'join', TAB, servers.voters);
    await inSync('notes', 1, TAB);
    await producer.progress(RECORDS);
    await producer.stop();
    await producer.check(cluster);
    await expectSameBytes(other.page, 'notes', 1);

    // These servers accept only brokers from pages of another origin.
    await using strict = await temporaryFolder();
    await using closed = await ClusterProcesses.start({
      folder: strict.path,
      config: { 'odradek.peer.allowed.origins': 'https://app.example.com' },
    });
    await using refused = await site.open(POLICY);
    await expect(ask(refused.page, 'join', TAB, closed.voters)).rejects.toThrow(
      `their odradek.peer.allowed.origins contains ${site.url}`,
    );
  });
});
