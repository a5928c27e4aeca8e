/**
 * Tests how a broker answers CreateTopics and DeleteTopics requests while the cluster has no controller. The broker
 * must wait until the timeout of the request has passed, and then return REQUEST_TIMED_OUT, as Apache Kafka does.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { kafkaToCompare } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const TIMEOUT_MS = 3_000;

/**
 * Creates one topic and deletes another. Returns the error codes of both requests, and whether the broker waited before
 * it answered.
 */
const changeTopics = async (client: WireClient) => {
  const startedMs = performance.now();
  const [created, deleted] = await Promise.all([
    client.request(api.createTopics, 5, {
      topics: [
        { name: 'late', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
      ],
      timeoutMs: TIMEOUT_MS,
      validateOnly: false,
    }),
    client.request(api.deleteTopics, 6, {
      topics: [{ name: 'words', topicId: ZERO_UUID }],
      timeoutMs: TIMEOUT_MS,
    }),
  ]);
  return {
    codes: [created.topics[0]!.errorCode, deleted.responses[0]!.errorCode],
    waited: performance.now() - startedMs > TIMEOUT_MS / 2,
  };
};

it('Odradek answers with REQUEST_TIMED_OUT when there is no controller', async () => {
  await using folder = await temporaryFolder();
  await using cluster = await ClusterProcesses.start({ folder: folder.path });
  const client = await WireClient.connect(cluster.broker(1).kafka);
  await client.request(api.createTopics, 5, {
    topics: [
      { name: 'words', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ],
    timeoutMs: 30_000,
    validateOnly: false,
  });
  await Promise.all([cluster.kill(2), cluster.kill(3)]);
  expect(await changeTopics(client)).toEqual({
    codes: [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.REQUEST_TIMED_OUT],
    waited: true,
  });
  client.close();
});

const kafka = await kafkaToCompare();
if (kafka !== undefined)
  it('Apache Kafka answers with REQUEST_TIMED_OUT when there is no controller', async () => {
    const controller = await KafkaProcess.start(kafka, (port) => ({
      'process.roles': 'controller',
      'node.id': '100',
      'controller.quorum.voters': `100@127.0.0.1:${port}`,
      listeners: `CONTROLLER://127.0.0.1:${port}`,
    }));
    const broker = await KafkaProcess.start(kafka, (port) => ({
      'process.roles': 'broker',
      'controller.quorum.voters': `100@127.0.0.1:${controller.port}`,
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
    }));
    try {
      const client = await WireClient.connect({ host: '127.0.0.1', port: broker.port });
      await until(async () => {
        const { topics } = await client.request(api.createTopics, 5, {
          topics: [
            { name: 'words', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
          ],
          timeoutMs: 30_000,
          validateOnly: false,
        });
        return topics[0]!.errorCode !== ErrorCode.REQUEST_TIMED_OUT;
      });
      await controller.kill();
      const { codes } = await changeTopics(client);
      expect(codes).toEqual([ErrorCode.REQUEST_TIMED_OUT, ErrorCode.REQUEST_TIMED_OUT]);
      client.close();
    } finally {
      await broker.dispose();
      await controller.dispose();
    }
  });
