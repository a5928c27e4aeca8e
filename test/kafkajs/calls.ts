/**
 * Contains a list of test calls to the API of KafkaJS. Many of the calls are wrong on purpose. For example, one call
 * passes a number as the key of a message. For each call, KafkaJS and its replacement `odradek/kafkajs` must give the
 * same result, or an error with the same class and fields (side-by-side.test.ts).
 */
import type { EachMessagePayload, Kafka, KafkaConfig, Message } from 'kafkajs';
import type * as kafkajs from 'kafkajs';
import { until } from '../support/until.ts';

export interface Caller {
  readonly library: typeof kafkajs;
  readonly kafka: Kafka;
  /** A topic with one partition and one record, which has the key "k" and the timestamp 5. */
  readonly topic: string;
  /** A name that only this caller uses. */
  readonly own: (what: string) => string;
}

type Calls = Readonly<Record<string, (caller: Caller) => Promise<unknown>>>;

const MISSING = 'no-such-topic';

const sending =
  (message: unknown) =>
  async ({ kafka, topic }: Caller): Promise<string> => {
    const producer = kafka.producer();
    await producer.connect();
    try {
      await producer.send({ topic, messages: [message as Message] });
      return 'sent';
    } finally {
      await producer.disconnect();
    }
  };

const administering =
  (call: (admin: kafkajs.Admin, caller: Caller) => Promise<unknown>) =>
  async (caller: Caller): Promise<unknown> => {
    const admin = caller.kafka.admin();
    await admin.connect();
    try {
      return await call(admin, caller);
    } finally {
      await admin.disconnect();
    }
  };

const connecting =
  (config: unknown) =>
  async ({ library }: Caller): Promise<void> =>
    new library.Kafka({ logLevel: 0, ...(config as KafkaConfig) }).producer().connect();

/** Returns the first message that a consumer gets after `prepare`. */
const consuming =
  (
    group: string,
    prepare: (consumer: kafkajs.Consumer, run: () => Promise<void>, topic: string) => unknown,
  ) =>
  async ({ kafka, topic, own }: Caller): Promise<EachMessagePayload> => {
    const consumer = kafka.consumer({ groupId: own(group), maxWaitTimeInMs: 50 });
    await consumer.connect();
    const seen: EachMessagePayload[] = [];
    const run = (): Promise<void> =>
      consumer.run({ eachMessage: async (payload) => void seen.push(payload) });
    await prepare(consumer, run, topic);
    await until(() => seen.length > 0);
    await consumer.disconnect();
    return seen[0]!;
  };

export const valueCalls: Calls = {
  'an object as value': sending({ value: { a: 1 } }),
  'a promise as value': sending({ value: Promise.resolve('forgotten') }),
  'a number as value': sending({ value: 5 }),
  'a boolean as value': sending({ value: true }),
  'a number as key': sending({ key: 5, value: 'v' }),
  'a number as header': sending({ value: 'v', headers: { n: 5 } }),
  'an empty timestamp': sending({ value: 'v', timestamp: '' }),
  'a timestamp that is no number': sending({ value: 'v', timestamp: 'now' }),
  'a timestamp with a fraction': sending({ value: 'v', timestamp: 5.5 }),
  'a Date as timestamp': sending({ value: 'v', timestamp: new Date(5) }),
  'a message above max.message.bytes': sending({ value: 'x'.repeat(2_000_000) }),
};

/** KafkaJS's admin client can delete records only after it has loaded metadata. */
const deleteRecords = async (admin: kafkajs.Admin, known: string, topic: string): Promise<void> => {
  await admin.fetchTopicOffsets(known);
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '100' }] });
};

export const adminCalls: Calls = {
  'metadata of a missing topic': administering((admin) =>
    admin.fetchTopicMetadata({ topics: [MISSING] }),
  ),
  'offsets of a missing topic': administering((admin) => admin.fetchTopicOffsets(MISSING)),
  'offsets of null': administering((admin) => admin.fetchTopicOffsets(null as never)),
  'offsets by a timestamp that is a string': administering((admin, { topic }) =>
    admin.fetchTopicOffsetsByTimestamp(topic, '5' as never),
  ),
  'deleting a missing topic': administering((admin) => admin.deleteTopics({ topics: [MISSING] })),
  'adding partitions to a missing topic': administering((admin) =>
    admin.createPartitions({ topicPartitions: [{ topic: MISSING, count: 3 }] }),
  ),
  'adding no partitions': administering((admin, { topic }) =>
    admin.createPartitions({ topicPartitions: [{ topic, count: 1 }] }),
  ),
  'an unknown configuration key': administering((admin, { topic, library }) =>
    admin.alterConfigs({
      validateOnly: false,
      resources: [
        {
          type: library.ConfigResourceTypes.TOPIC,
          name: topic,
          configEntries: [{ name: 'nonsense', value: '1' }],
        },
      ],
    }),
  ),
  'the configuration of a missing topic': administering((admin, { library }) =>
    admin.describeConfigs({
      includeSynonyms: false,
      resources: [{ type: library.ConfigResourceTypes.TOPIC, name: MISSING }],
    }),
  ),
  'deleting records of a missing topic': administering((admin, { topic }) =>
    deleteRecords(admin, topic, MISSING),
  ),
  'deleting records beyond the end': administering((admin, { topic }) =>
    deleteRecords(admin, topic, topic),
  ),
};

export const startingCalls: Calls = {
  'no brokers': connecting({ brokers: [] }),
  'undefined brokers': connecting({}),
  'null as a broker': connecting({ brokers: [null] }),
  'a consumer without options': async ({ kafka }) => void kafka.consumer(undefined as never),
  'a subscription that is not awaited': consuming('unawaited', (consumer, run, topic) => {
    void consumer.subscribe({ topic, fromBeginning: true });
    return run();
  }),
  'a seek right after run': consuming('seek', async (consumer, run, topic) => {
    await consumer.subscribe({ topic });
    void run();
    consumer.seek({ topic, partition: 0, offset: '0' });
  }),
  'a pause right after run': consuming('pause', async (consumer, run, topic) => {
    await consumer.subscribe({ topic, fromBeginning: true });
    void run();
    consumer.pause([{ topic }]);
    consumer.resume([{ topic }]);
  }),
  'the uncommitted offsets of a batch': async ({ kafka, topic, own }) => {
    const consumer = kafka.consumer({ groupId: own('batch'), maxWaitTimeInMs: 50 });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    let seen: unknown;
    await consumer.run({
      eachBatch: async ({ resolveOffset, uncommittedOffsets }) => {
        resolveOffset('0');
        seen ??= uncommittedOffsets();
      },
    });
    await until(() => seen !== undefined);
    await consumer.disconnect();
    return seen;
  },
};

/**
 * Fields that are not compared, because they differ between runs or only in their wording. In our errors, `cause` also
 * contains the client's own error.
 */
const LOOSE = new Set(['message', 'stack', 'cause', 'retryTime', 'helpUrl', 'producerId']);

/** The result or the error of a call, in a form that can be compared with the other library's. */
export const outcomeOf = async (call: Promise<unknown>, caller: Caller): Promise<unknown> => {
  const plain = (value: unknown): unknown => {
    if (value instanceof Error)
      return {
        class: value.constructor.name,
        name: value.name,
        ...(plain({ ...value }) as object),
      };
    if (value instanceof Uint8Array) return [...value];
    if (Array.isArray(value)) return value.map(plain);
    if (typeof value === 'string') return value.replaceAll(caller.own(''), '');
    if (typeof value !== 'object' || value === null) return value;
    const fields = Object.entries(value).filter(
      ([key, each]) => !LOOSE.has(key) && each !== undefined,
    );
    return Object.fromEntries(
      fields.map(([key, each]) => [key, typeof each === 'function' ? 'function' : plain(each)]),
    );
  };
  return call.then(
    (result) => ({ result: plain(result) }),
    (error: unknown) => {
      // This is a timeout of the test itself, not a result of the call.
      if (String(error).includes('condition not met after')) throw error;
      return { error: plain(error) };
    },
  );
};
