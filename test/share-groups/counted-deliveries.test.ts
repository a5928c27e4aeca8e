/**
 * Tests workers of a cluster that counts every delivery as an attempt, as Apache Kafka does. With several leaders, no
 * record may wait anywhere: neither in the worker nor in a gateway.
 */
import { Bus, Cluster } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import type { Endpoint } from '@odradek/ports';
import { expect, it } from 'vitest';
import { gatewayTo } from '../gateway/tools.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const JOBS = 45;
const CONFIG = {
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
};

/** Its requests arrive as they do at Apache Kafka, which skips the field `reportsStarts`. */
function workerOf(bootstrap: readonly Endpoint[]): Bus {
  const cluster = new Cluster(createClientHost(), { bootstrap });
  const ask = cluster.ask.bind(cluster);
  cluster.ask = (nodeId, api, body, options) =>
    ask(nodeId, api, { ...body, reportsStarts: false }, options);
  return new Bus(cluster);
}

it('workers that stop use up no attempt, directly and through a gateway', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path, config: CONFIG });
  await using bus = new Bus(brokers.connect());
  await bus.admin.createTopic({ name: 'work', partitions: 3, replicationFactor: 3 });
  for (let value = 0; value < JOBS; value++)
    await bus.send('work', { partition: value % 3, value });
  const gateway = await gatewayTo(brokers.bootstrap.map(({ host, port }) => `${host}:${port}`));
  const ways = { direct: brokers.bootstrap, gateway: [gateway.addresses.kafka!] };
  for (const [group, bootstrap] of Object.entries(ways)) {
    const offsets = [0, 1, 2].map((partition) => ({ topic: 'work', partition, offset: 0 }));
    await bus.admin.setShareGroupOffsets(group, offsets);
    const attempts: number[] = [];
    while (attempts.length < JOBS) {
      await using worker = workerOf(bootstrap);
      const stop = new AbortController();
      const stopAt = Math.min(JOBS, attempts.length + 7);
      const options = { group, concurrency: 4, maxWaitMs: 100, signal: stop.signal };
      await worker.queue('work', options).each(({ deliveryCount }) => {
        if (attempts.push(deliveryCount) >= stopAt) stop.abort();
      });
    }
    expect({ group, attempts }).toEqual({ group, attempts: Array.from({ length: JOBS }, () => 1) });
  }
  await gateway.stop();
});
