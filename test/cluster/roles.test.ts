/**
 * Tests a cluster with separate roles: three nodes have only the controller role, and two have only the broker role.
 */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Admin } from '@odradek/client';
import { Coordination } from '@odradek/client/coordination';
import { ApiKey, describeClusterRequest, describeClusterResponse } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const CONTROLLERS = [1, 2, 3];
const BROKERS = [4, 5];

it('three controllers and two brokers form a cluster that survives the loss of one of each', async () => {
  await using folder = await temporaryFolder();
  await using nodes = await ClusterProcesses.start({
    folder: folder.path,
    own: () => ({ 'process.roles': 'controller' }),
  });
  for (const it of BROKERS) await nodes.add(it);
  const bootstrap = BROKERS.map((it) => nodes.broker(it).kafka);
  const cluster = nodes.connect({ bootstrap, retry: { timeoutMs: 60_000 } });
  const admin = new Admin(cluster);

  // Clients see only the brokers, and only the brokers store partitions.
  const known = async () => (await admin.describeCluster()).brokers.map((it) => it.nodeId).sort();
  await until(async () => (await known()).length === BROKERS.length);
  expect(await known()).toEqual(BROKERS);
  await admin.createTopic({ name: 'numbers', partitions: 4, replicationFactor: 2 });
  await nodes.whenInSync(admin, 'numbers');
  // The controllers store the coordination tree. Clients reach it through any broker.
  await using tree = new Coordination(cluster, { sessionTimeoutMs: 20_000 });
  const lock = await tree.lock('/lock');
  await using producer = new VerifiableProducer(cluster, 'numbers', 4, { pauseMs: 20 });
  await producer.progress(5);
  const leader = (await admin.describeQuorum())!.leaderId;
  expect(CONTROLLERS).toContain(leader);
  for (const it of CONTROLLERS)
    expect(readdirSync(nodes.folderOf(it)).filter((name) => name.startsWith('numbers'))).toEqual(
      [],
    );
  const { stdout } = await run(process.execPath, [
    ...[COMMAND, 'cluster', '--json', '-b', bootstrap.map((it) => `${it.host}:${it.port}`).join()],
  ]);
  expect(JSON.parse(stdout.toString())).toMatchObject({
    controllerId: leader,
    brokers: [...CONTROLLERS, ...BROKERS].map((nodeId) => ({
      nodeId,
      isAway: false,
      isVoterOnly: CONTROLLERS.includes(nodeId),
    })),
  });

  // A controller answers requests for the administration of the cluster, and no others.
  const client = await WireClient.connect(nodes.broker(1).kafka);
  const { apiKeys } = await client.request(api.apiVersions, 4, {
    clientSoftwareName: 'test',
    clientSoftwareVersion: '1',
  });
  const keys = apiKeys.map((it) => it.apiKey);
  expect(keys).toContain(ApiKey.DescribeQuorum);
  expect(keys).not.toContain(ApiKey.Produce);
  expect(keys).not.toContain(ApiKey.Metadata);
  // A controller describes only itself (KIP-919).
  const controllers = await client.request(
    { request: describeClusterRequest, response: describeClusterResponse },
    2,
    { includeClusterAuthorizedOperations: false, endpointType: 2, includeFencedBrokers: false },
  );
  expect(controllers).toMatchObject({
    controllerId: 1,
    brokers: [{ brokerId: 1, ...nodes.broker(1).kafka }],
  });
  client.close();

  // The active controller is killed, then a broker. The others take over.
  await nodes.kill(leader);
  await until(async () => {
    const next = (await admin.describeQuorum().catch(() => undefined))?.leaderId;
    return next !== undefined && next !== leader && CONTROLLERS.includes(next);
  });
  await admin.createTopic({ name: 'later', partitions: 1, replicationFactor: 2 });
  expect(await tree.children('/lock', { fresh: true })).toHaveLength(1);
  expect(lock.isHeld).toBe(true);
  await nodes.kill(5);
  await producer.progress(20);
  await nodes.start(leader);
  await nodes.start(5);
  await nodes.whenInSync(admin, 'numbers');
  await producer.stop();
  await producer.check(cluster);
  await tree.close();
  cluster.close();
  for (const it of [...BROKERS, ...CONTROLLERS]) {
    await nodes.kill(it, 'SIGTERM');
    expect(await nodes.broker(it).exited).toMatchObject({ code: 0 });
  }
});
