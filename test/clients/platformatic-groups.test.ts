/** Tests the consumer protocol (KIP-848) with @platformatic/kafka. */
import {
  Consumer,
  MessagesStreamModes,
  Producer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const TOPIC = 'shared';
const PARTITIONS = 4;

let broker: InProcessBroker;
beforeAll(async () => {
  // A member receives a new assignment with the response to its next heartbeat.
  const interval = { 'group.consumer.heartbeat.interval.ms': '200' };
  broker = await startInProcess({
    config: { 'group.consumer.min.heartbeat.interval.ms': '200', ...interval },
  });
});
afterAll(() => broker.dispose());

const common = () => ({ clientId: 'test', bootstrapBrokers: [broker.bootstrap] });

interface Member {
  readonly partitions: readonly number[];
  leave(): Promise<void>;
}

it('shares a topic among consumers that use the consumer protocol', async () => {
  const client = await WireClient.connect(broker.addresses.kafka!);
  await client.request(api.createTopics, 7, {
    topics: [
      {
        name: TOPIC,
        numPartitions: PARTITIONS,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      },
    ],
    timeoutMs: 30_000,
  });
  client.close();
  const seen = new Set<string>();
  const join = async (): Promise<Member> => {
    const consumer = new Consumer({
      ...common(),
      groupId: 'team',
      groupProtocol: 'consumer',
      deserializers: stringDeserializers,
      maxWaitTime: 50,
    });
    const mode = MessagesStreamModes.EARLIEST;
    const stream = await consumer.consume({ topics: [TOPIC], mode, autocommit: true });
    stream.on('data', ({ value }) => seen.add(value));
    return {
      get partitions() {
        return (consumer.assignments ?? []).flatMap((it) => it.partitions);
      },
      async leave() {
        await stream.close();
        await consumer.close();
      },
    };
  };
  const isShared = (...members: Member[]) =>
    until(() => {
      const owned = members.map((it) => it.partitions);
      const all = owned.flat().toSorted();
      return owned.every((it) => it.length > 0) && all.join() === '0,1,2,3';
    });
  let sent = 0;
  const load = async (): Promise<void> => {
    const producer = new Producer({ ...common(), serializers: stringSerializers });
    const messages = Array.from({ length: 40 }, (_, n) => ({
      topic: TOPIC,
      partition: n % PARTITIONS,
      value: `${sent + n}`,
    }));
    await producer.send({ messages });
    await producer.close();
    sent += messages.length;
    await until(() => seen.size === sent);
  };
  const first = await join();
  await isShared(first);
  await load();
  const [second, third] = [await join(), await join()];
  await isShared(first, second, third);
  await load();
  await second.leave();
  await isShared(first, third);
  await load();
  await first.leave();
  await isShared(third);
  await load();
  await third.leave();
  expect(seen.size).toBe(160);
});
