/**
 * Helpers that create clients and topics, send records, and read committed offsets. They are for the tests that run
 * with both KafkaJS and its replacement, `odradek/kafkajs`.
 */
import theirs from 'kafkajs';
import * as ours from 'odradek/kafkajs';

export const RETRY = { initialRetryTime: 20, maxRetryTime: 100, retries: 4 };

export const libraries = [
  { name: 'kafkajs', library: theirs },
  // The types differ in a few places, such as ACLs. types.test.ts compares them.
  { name: 'odradek', library: ours as unknown as typeof theirs },
];

/** "0", "1", "2" and so on, as `topicWith` sends them. */
export const values = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}`);

export type LibraryTools = ReturnType<typeof toolsOf>;

/**
 * `bootstrap` returns the address of the broker. It is a function, because the broker starts only after the tests are
 * registered.
 */
export function toolsOf({ name, library }: (typeof libraries)[number], bootstrap: () => string) {
  const kafka = (): theirs.Kafka =>
    new library.Kafka({
      clientId: name,
      brokers: [bootstrap()],
      logLevel: library.logLevel.NOTHING,
      retry: RETRY,
    });

  /** Creates a topic and sends the values 0, 1, 2 and so on. Each value goes to the next partition, in turn. */
  const topicWith = async (suffix: string, count: number, numPartitions = 1): Promise<string> => {
    const topic = `${name}-${suffix}`;
    const admin = kafka().admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic, numPartitions }] });
    await admin.disconnect();
    if (count > 0) await send(topic, 0, count, numPartitions);
    return topic;
  };

  const send = async (topic: string, from: number, count: number, partitions = 1) => {
    const producer = kafka().producer();
    await producer.connect();
    const messages = Array.from({ length: count }, (_, n) => ({
      value: `${from + n}`,
      partition: n % partitions,
      timestamp: `${1_000_000 + from + n}`,
    }));
    await producer.send({ topic, messages });
    await producer.disconnect();
  };

  const consumerOf = (
    groupId: string,
    config: Partial<theirs.ConsumerConfig> = {},
  ): theirs.Consumer =>
    kafka().consumer({ groupId, maxWaitTimeInMs: 50, heartbeatInterval: 200, ...config });

  const started = async (
    consumer: theirs.Consumer,
    topics: (string | RegExp)[],
    run: theirs.ConsumerRunConfig,
  ): Promise<void> => {
    await consumer.connect();
    await consumer.subscribe({ topics, fromBeginning: true });
    await consumer.run(run);
  };

  const committedOf = async (groupId: string, topic: string): Promise<string[]> => {
    const admin = kafka().admin();
    await admin.connect();
    const [offsets] = await admin.fetchOffsets({ groupId, topics: [topic] });
    await admin.disconnect();
    return offsets!.partitions
      .sort((a, b) => a.partition - b.partition)
      .map(({ offset }) => offset);
  };

  return { name, library, kafka, topicWith, send, consumerOf, started, committedOf };
}
