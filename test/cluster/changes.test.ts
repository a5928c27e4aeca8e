/**
 * Tests metadata changes, such as creating a topic, that a client sends to a broker other than the controller. That
 * broker must forward the request to the controller, and respond only when its own metadata includes the change.
 */
import { Admin, Producer, type Cluster } from '@odradek/client';
import { ErrorCode, utf8Encode } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const ROUNDS = 40;

let folder: Awaited<ReturnType<typeof temporaryFolder>>;
let brokers: ClusterProcesses;
let cluster: Cluster;

beforeAll(async () => {
  folder = await temporaryFolder({ isInMemory: true });
  brokers = await ClusterProcesses.start({ folder: folder.path });
  cluster = brokers.connect();
});
afterAll(async () => {
  cluster?.close();
  await brokers?.[Symbol.asyncDispose]();
  await folder?.[Symbol.asyncDispose]();
});

describe('a broker that is not the controller', () => {
  it('has applied a change when it answers the request', async () => {
    const { leaderId } = (await new Admin(cluster).describeQuorum())!;
    const contacted = brokers.nodeIds.find((it) => it !== leaderId)!;
    const client = await WireClient.connect(brokers.broker(contacted).kafka);
    const describeTopic = async (name: string) =>
      (
        await client.request(api.metadata, 12, {
          topics: [{ name }],
          allowAutoTopicCreation: false,
        })
      ).topics[0]!;
    for (let n = 0; n < ROUNDS; n++) {
      const name = `new-${n}`;
      await client.request(api.createTopics, 7, {
        topics: [{ name, numPartitions: 2, replicationFactor: 3, assignments: [], configs: [] }],
        timeoutMs: 5_000,
      });
      expect(await describeTopic(name)).toMatchObject({
        errorCode: ErrorCode.NONE,
        partitions: { length: 2 },
      });
      await client.request(api.createPartitions, 3, {
        topics: [{ name, count: 3, assignments: null }],
        validateOnly: false,
        timeoutMs: 5_000,
      });
      expect((await describeTopic(name)).partitions).toHaveLength(3);
      await client.request(api.deleteTopics, 5, { topicNames: [name], timeoutMs: 5_000 });
      expect((await describeTopic(name)).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    }
    client.close();
  });
});

it('a broker describes only its own configuration', async () => {
  const BROKER = 4;
  const [contacted, other] = brokers.nodeIds;
  const client = await WireClient.connect(brokers.broker(contacted!).kafka);
  const { results } = await client.request(api.describeConfigs, 4, {
    resources: [contacted, other].map((id) => ({
      resourceType: BROKER,
      resourceName: String(id),
      configurationKeys: ['node.id'],
    })),
    includeSynonyms: false,
    includeDocumentation: false,
  });
  client.close();
  expect(results).toMatchObject([
    { errorCode: ErrorCode.NONE, configs: [{ value: String(contacted) }] },
    {
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: expect.stringContaining(`send the request to broker ${other}`),
      configs: [],
    },
  ]);
});

describe('deleted records', () => {
  it('stay deleted when another replica becomes the leader', async () => {
    const admin = new Admin(cluster);
    const shortened = { topic: 'shortened', partition: 0 };
    await admin.createTopic({ name: shortened.topic, partitions: 1, replicationFactor: 3 });
    await brokers.whenInSync(admin, shortened.topic);
    await using producer = new Producer(cluster);
    await producer.send(
      shortened.topic,
      Array.from({ length: 10 }, () => ({ value: utf8Encode('x') })),
    );
    await admin.deleteRecords([{ ...shortened, offset: 5 }]);
    const { leaderId } = (await admin.describeTopic(shortened.topic)).partitions[0]!;
    await brokers.kill(leaderId);
    await until(async () => {
      const leader = (await admin.describeTopic(shortened.topic)).partitions[0]!.leaderId;
      return leader >= 0 && leader !== leaderId;
    });
    expect(await admin.listOffsets(shortened.topic, 'earliest')).toMatchObject([{ offset: 5 }]);
  });
});
