/**
 * Tests `odradek/kafkajs`, Odradek's implementation of the KafkaJS API. These tests cover features that the original
 * KafkaJS lacks, and failures that applications have to handle. The comparison with the original is in
 * side-by-side.test.ts.
 */
import { AssignerProtocol, Kafka } from 'odradek/kafkajs';
import type {
  Consumer,
  ConsumerConfig,
  KafkaConfig,
  LogEntry,
  PartitionAssigner,
} from 'odradek/kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import type { InProcessBroker } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';

let broker: InProcessBroker;
beforeAll(async () => {
  broker = await startInProcess({ config: { 'group.min.session.timeout.ms': '300' } });
});
afterAll(() => broker.dispose());

const kafkaAt = (bootstrap: string, config: Partial<KafkaConfig> = {}): Kafka =>
  new Kafka({
    brokers: [bootstrap],
    retry: { initialRetryTime: 20, maxRetryTime: 200, retries: 50 },
    ...config,
  });

const createTopicWith = async (topic: string, count: number, numPartitions = 1): Promise<void> => {
  const kafka = kafkaAt(broker.bootstrap);
  const admin = kafka.admin();
  const producer = kafka.producer();
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic, numPartitions }] });
  const messages = Array.from({ length: count }, (_, n) => ({
    value: `${n}`,
    partition: n % numPartitions,
  }));
  await producer.send({ topic, messages });
  await Promise.all([admin.disconnect(), producer.disconnect()]);
};

const consumerOf = (groupId: string, config: Partial<ConsumerConfig> = {}): Consumer =>
  kafkaAt(broker.bootstrap).consumer({
    groupId,
    maxWaitTimeInMs: 50,
    heartbeatInterval: 100,
    ...config,
  });

/** Records the number of assigned partitions each time the consumer joins its group. */
const joinsOf = (consumer: Consumer): number[] => {
  const joins: number[] = [];
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    joins.push(Object.values(payload.memberAssignment).flat().length);
  });
  return joins;
};

const text = (bytes: Buffer | null): string => bytes!.toString();

describe('a consumer of the KafkaJS API', () => {
  it('stays in its group while a handler takes three session timeouts', ALONE, async () => {
    await createTopicWith('slow', 2);
    const consumer = consumerOf('slow', { sessionTimeout: 1000 });
    const joins = joinsOf(consumer);
    const seen: string[] = [];
    await consumer.connect();
    await consumer.subscribe({ topic: 'slow', fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => {
        if (message.offset === '0') await new Promise((resolve) => setTimeout(resolve, 3000));
        seen.push(text(message.value));
      },
    });
    await until(() => seen.length === 2);
    await consumer.disconnect();
    expect(seen).toEqual(['0', '1']);
    expect(joins).toEqual([1]);
  });

  it('ends its current batch during a rebalance, and repeats no resolved message', async () => {
    await createTopicWith('rebalanced', 20, 2);
    const first = consumerOf('rebalanced');
    const second = consumerOf('rebalanced');
    const joins = joinsOf(first);
    const seen: string[] = [];
    const errors: string[] = [];
    const handler =
      (isFirst: boolean) =>
      async ({ batch, resolveOffset, heartbeat }: Parameters<EachBatch>[0]): Promise<void> => {
        for (const { value, offset } of batch.messages) {
          seen.push(`${batch.partition}/${offset} ${text(value)}`);
          resolveOffset(offset);
          try {
            // Sends heartbeats until one of them reports a rebalance. This happens only once.
            if (isFirst && offset === '3' && errors.length === 0)
              await until(() => heartbeat().then(() => false));
            else await heartbeat();
          } catch (error) {
            errors.push((error as { type: string }).type);
            throw error;
          }
        }
      };
    type EachBatch = NonNullable<NonNullable<Parameters<Consumer['run']>[0]>['eachBatch']>;
    await first.connect();
    await first.subscribe({ topics: ['rebalanced'], fromBeginning: true });
    await first.run({ eachBatch: handler(true), eachBatchAutoResolve: false });
    await until(() => seen.length === 4);
    await second.connect();
    await second.subscribe({ topics: ['rebalanced'], fromBeginning: true });
    await second.run({ eachBatch: handler(false), eachBatchAutoResolve: false });
    await until(() => seen.length >= 20);
    await Promise.all([first.disconnect(), second.disconnect()]);
    expect([...seen].sort()).toEqual([...new Set(seen)].sort());
    expect(seen).toHaveLength(20);
    expect(errors[0]).toBe('REBALANCE_IN_PROGRESS');
    expect(joins.slice(0, 2)).toEqual([2, 1]);
  });

  it('stops after the current message, and continues after it when it runs again', async () => {
    await createTopicWith('again', 6);
    const consumer = consumerOf('again');
    const seen: string[] = [];
    let stopped: Promise<void> | undefined;
    const eachMessage = async ({
      message,
    }: {
      message: { value: Buffer | null };
    }): Promise<void> => {
      seen.push(text(message.value));
      if (seen.length === 3) stopped = consumer.stop();
    };
    await consumer.connect();
    await consumer.subscribe({ topics: ['again'], fromBeginning: true });
    await consumer.run({ eachMessage });
    await until(() => stopped !== undefined);
    await stopped;
    expect(seen).toEqual(['0', '1', '2']);
    await consumer.run({ eachMessage });
    await until(() => seen.length === 6);
    await consumer.disconnect();
    expect(seen).toEqual(['0', '1', '2', '3', '4', '5']);
  });

  it('does not restart when it is disconnected while restartOnFailure is pending', async () => {
    await createTopicWith('ended', 1);
    let answer: ((restart: boolean) => void) | undefined;
    const consumer = consumerOf('ended', {
      retry: {
        retries: 0,
        restartOnFailure: () => new Promise((resolve) => (answer = resolve)),
      },
    });
    const crashes: boolean[] = [];
    consumer.on(consumer.events.CRASH, ({ payload }) => crashes.push(payload.restart));
    const joins = joinsOf(consumer);
    await consumer.connect();
    await consumer.subscribe({ topics: ['ended'], fromBeginning: true });
    await consumer.run({
      eachMessage: async () => {
        throw new Error('no');
      },
    });
    await until(() => answer !== undefined);
    await consumer.disconnect();
    answer!(true);
    await until(() => crashes.length === 1);
    expect(crashes).toEqual([false]);
    expect(joins).toHaveLength(1);
  });
});

describe('a subscription of the KafkaJS API', () => {
  it('can start at the beginning for one topic and at the end for another', async () => {
    await createTopicWith('old', 2);
    await createTopicWith('new', 2);
    const consumer = consumerOf('from-beginnings');
    const seen: string[] = [];
    await consumer.connect();
    await consumer.subscribe({ topic: 'old', fromBeginning: true });
    await consumer.subscribe({ topic: 'new' });
    const joins = joinsOf(consumer);
    await consumer.run({
      eachMessage: async ({ topic, message }) => void seen.push(`${topic} ${text(message.value)}`),
    });
    await until(() => seen.length === 2 && joins.length === 1);
    const producer = kafkaAt(broker.bootstrap).producer();
    await producer.connect();
    await producer.sendBatch({
      topicMessages: ['old', 'new'].map((topic) => ({ topic, messages: [{ value: 'now' }] })),
    });
    await until(() => seen.length >= 4);
    await Promise.all([consumer.disconnect(), producer.disconnect()]);
    expect(seen.slice(0, 2)).toEqual(['old 0', 'old 1']);
    expect(seen.slice(2).sort()).toEqual(['new now', 'old now']);
  });

  it('reports assigned topics to which the consumer has not subscribed, and does not read them', async () => {
    await createTopicWith('both', 4, 2);
    await createTopicWith('leader-only', 4, 2);
    const leader = consumerOf('unequal');
    const other = consumerOf('unequal');
    const unsubscribed: string[] = [];
    other.on(other.events.RECEIVED_UNSUBSCRIBED_TOPICS, ({ payload }) => {
      unsubscribed.push(...payload.topicsNotSubscribed);
    });
    const seen: string[] = [];
    const eachMessage =
      (consumer: string) =>
      async ({ topic }: { topic: string }): Promise<void> =>
        void seen.push(`${consumer} ${topic}`);
    await leader.connect();
    await leader.subscribe({ topics: ['both', 'leader-only'] });
    await leader.run({ eachMessage: eachMessage('leader') });
    await other.connect();
    await other.subscribe({ topics: ['both'] });
    await other.run({ eachMessage: eachMessage('other') });
    await until(() => unsubscribed.length > 0);
    const producer = kafkaAt(broker.bootstrap).producer();
    await producer.connect();
    const messages = [0, 1].map((partition) => ({ partition, value: 'now' }));
    await producer.sendBatch({
      topicMessages: ['leader-only', 'both'].map((topic) => ({ topic, messages })),
    });
    await until(() => seen.length === 3);
    await Promise.all([leader.disconnect(), other.disconnect(), producer.disconnect()]);
    expect(unsubscribed).toEqual(['leader-only']);
    expect(seen.sort()).toEqual(['leader both', 'leader leader-only', 'other both']);
  });

  it("uses the application's own partition assigner", async () => {
    await createTopicWith('assigned', 4, 4);
    /** Assigns all partitions to the member with the highest id. */
    const single: PartitionAssigner = ({ cluster }) => ({
      name: 'single',
      version: 7,
      protocol: ({ topics }) => ({
        name: 'single',
        metadata: AssignerProtocol.MemberMetadata.encode({
          version: 7,
          topics,
          userData: Buffer.from('mine'),
        }),
      }),
      assign: async ({ members, topics }) => {
        const decoded = members.map(({ memberId, memberMetadata }) => ({
          memberId,
          ...AssignerProtocol.MemberMetadata.decode(memberMetadata)!,
        }));
        expect(decoded.map(({ userData }) => text(userData))).toEqual(members.map(() => 'mine'));
        const all = Object.fromEntries(
          topics.map((topic) => [
            topic,
            cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => partitionId),
          ]),
        );
        return members
          .map(({ memberId }) => memberId)
          .sort()
          .map((memberId, index, ids) => ({
            memberId,
            memberAssignment: AssignerProtocol.MemberAssignment.encode({
              version: 7,
              assignment: index === ids.length - 1 ? all : {},
              userData: Buffer.alloc(0),
            }),
          }));
      },
    });
    const consumers = [1, 2].map(() => consumerOf('assigned', { partitionAssigners: [single] }));
    const joins = consumers.map(joinsOf);
    let count = 0;
    for (const consumer of consumers) {
      await consumer.connect();
      await consumer.subscribe({ topics: ['assigned'], fromBeginning: true });
      await consumer.run({ eachMessage: async () => void (count += 1) });
    }
    const shares = (): number[] => joins.map((each) => each.at(-1) ?? -1).sort();
    await until(() => count === 4 && shares().join() === '0,4' && joins.flat().length >= 3);
    await Promise.all(consumers.map((consumer) => consumer.disconnect()));
  });
});

describe('the KafkaJS API', () => {
  it('continues when the broker restarts, and sends the messages from meanwhile', async () => {
    const port = await freePort();
    const config = { listeners: `PLAINTEXT://127.0.0.1:${port},WS://127.0.0.1:0` };
    let restarted = await startInProcess({ config });
    const kafka = kafkaAt(restarted.bootstrap);
    const producer = kafka.producer();
    const consumer = kafka.consumer({ groupId: 'restarts', maxWaitTimeInMs: 50 });
    const crashes: unknown[] = [];
    consumer.on(consumer.events.CRASH, (event) => crashes.push(event));
    const seen: string[] = [];
    await Promise.all([producer.connect(), consumer.connect()]);
    await producer.send({ topic: 'restarts', messages: [{ value: '0' }] });
    await consumer.subscribe({ topic: 'restarts', fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => void seen.push(text(message.value)),
    });
    await until(() => seen.length === 1);
    await restarted.stop();
    const sending = producer.send({ topic: 'restarts', messages: [{ value: '1' }] });
    restarted = await startInProcess({ config, dataDirectory: restarted.dataDirectory });
    const [sent] = await sending;
    expect(sent).toMatchObject({ partition: 0, baseOffset: '1' });
    await until(() => seen.length === 2);
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
    await restarted.dispose();
    expect(seen).toEqual(['0', '1']);
    expect(crashes).toEqual([]);
  });

  it("writes its log to the application's logger", async () => {
    const entries: LogEntry[] = [];
    const kafka = kafkaAt(broker.bootstrap, { logCreator: () => (entry) => entries.push(entry) });
    const consumer = kafka.consumer({ groupId: 'logged' });
    await consumer.connect();
    await consumer.subscribe({ topic: 'logged' });
    await consumer.run({ eachMessage: async () => {} });
    await consumer.disconnect();
    expect(
      entries.map(({ namespace, label, log }) => `${namespace} ${label} ${log.message}`),
    ).toEqual([
      'Consumer INFO Starting',
      'Consumer INFO Consumer has joined the group',
      'Consumer INFO Stopped',
    ]);
  });
});
