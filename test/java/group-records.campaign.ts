/**
 * Tests that Apache Kafka's kafka-dump-log can read the records of consumer groups in __consumer_offsets. This test
 * needs Java, so only a campaign runs it. Run it with `npm run campaign -- --only apache-kafka`.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { utf8Encode } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { findKafka, type Kafka } from '../support/java.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { ask } from '../same-answers/apis.ts';
import { join as joining, topic, topics } from '../same-answers/requests.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const GROUP = 'team';

const kafka = await findKafka();
describe(`kafka-dump-log of Apache Kafka ${kafka.version}`, () => recordTests(kafka));

function recordTests(kafka: Kafka): void {
  let broker: InProcessBroker;
  beforeAll(async () => {
    broker = await startInProcess({ config: { 'offsets.topic.num.partitions': '1' } });
    const client = await WireClient.connect(broker.addresses.kafka!);
    await fillGroup(client);
    client.close();
    await broker.stop();
  });
  afterAll(() => broker.dispose());

  it('reads the records of consumer groups', async () => {
    const folder = join(broker.dataDirectory, '__consumer_offsets-0');
    const files = (await readdir(folder)).filter((name) => name.endsWith('.log'));
    const { code, stdout } = await kafka.run('org.apache.kafka.tools.DumpLogSegments', [
      ...['--files', files.map((name) => join(folder, name)).join(',')],
      '--offsets-decoder',
    ]);
    expect(code).toBe(0);
    const records = stdout.toString().match(/key: .*/g)!;
    const expected = [
      /"type":"5",.*"memberId":"a".*"subscribedTopicRegex":"wor\.\*".*"classicMemberMetadata":null/,
      /"type":"16",.*"regularExpression":"wor\.\*".*"topics":\["words"\]/,
      /"type":"3",.*"epoch":2,"metadataHash":\d+/,
      /"type":"7",.*"memberId":"a".*"partitions":\[0,1,2,3\]/,
      /"type":"6",.*"assignmentEpoch":2,"assignmentTimestamp":\d+/,
      /"type":"8",.*"memberEpoch":2,.*"state":0,.*"assignmentEpochs":\[2,2,2,2\]/,
      /"type":"5",.*"classicMemberMetadata":\{"sessionTimeoutMs":10000,.*"name":"range"/,
      /"type":"3",.*"epoch":3,/,
      /"type":"8",.*"assignedPartitions":\[\]/,
    ];
    expect(records).toEqual(expected.map((it) => expect.stringMatching(it) as string));
  });
}

/** Creates a group with a member of each protocol. */
async function fillGroup(client: WireClient): Promise<void> {
  await ask(client, 'createTopics', 7, topics(topic('words', 4)));
  await until(async () => {
    const answer = await ask(client, 'findCoordinator', 4, {
      keyType: 0,
      coordinatorKeys: [GROUP],
    });
    return answer.coordinators[0]!.errorCode === 0;
  });
  await ask(client, 'consumerGroupHeartbeat', 1, {
    groupId: GROUP,
    memberId: 'a',
    memberEpoch: 0,
    instanceId: 'one',
    rackId: 'r',
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['words'],
    subscribedTopicRegex: 'wor.*',
    serverAssignor: 'range',
    topicPartitions: [],
  });
  // A subscription to "words" (ConsumerProtocolSubscription).
  const metadata = Uint8Array.from([0, 0, 0, 0, 0, 1, 0, 5, ...utf8Encode('words'), 0, 0, 0, 0]);
  const join = joining({ groupId: GROUP, protocols: [{ name: 'range', metadata }] });
  const { memberId } = await ask(client, 'joinGroup', 9, join);
  const { errorCode } = await ask(client, 'joinGroup', 9, { ...join, memberId });
  expect(errorCode).toBe(0);
}
