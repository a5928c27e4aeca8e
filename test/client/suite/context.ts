/** Starts a broker for the tests of the client, and defines helper functions that several of these tests use. */
import { Admin, Bus, Cluster, Consumer, Producer } from '@odradek/client';
import type { ClientHost, ClusterOptions, ConsumerOptions, TopicPartition } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { callers } from '../../../packages/client/src/bus/callers.ts';
import type { ControlledBroker } from '../../support/broker-control.ts';
import type { TestEnvironment } from './environment.ts';

/** A configuration that suits all tests of the suite, so that one broker is enough. */
export const SUITE_CONFIG: Readonly<Record<string, string>> = {
  'auto.create.topics.enable': 'false',
  'group.min.session.timeout.ms': '100',
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.min.heartbeat.interval.ms': '100',
  'group.consumer.heartbeat.interval.ms': '100',
  'group.share.min.heartbeat.interval.ms': '100',
  'group.share.heartbeat.interval.ms': '100',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '100',
};
const TIMEOUT_MS = 60_000;

/** Only V8 tells `close` that a handler has called it. In other engines a short limit ends the wait, with an error. */
export const revealsCallers = (): boolean => callers() !== undefined;

export class SuiteContext {
  readonly environment: TestEnvironment;
  broker!: ControlledBroker;
  cluster!: Cluster;
  admin!: Admin;
  readonly #opened: Cluster[] = [];
  #topics = 0;
  /** Makes names unique: several runs of the suite may use the same broker. */
  readonly #run = Math.random().toString(36).slice(2, 7);

  constructor(environment: TestEnvironment) {
    this.environment = environment;
  }

  async start(): Promise<void> {
    this.broker = await this.environment.brokers.start({ config: SUITE_CONFIG });
    this.cluster = this.open();
    this.admin = new Admin(this.cluster);
  }

  async stop(): Promise<void> {
    for (const cluster of this.#opened) cluster.close();
    if (this.broker !== undefined) await this.environment.brokers.dispose(this.broker);
  }

  /** Opens a client. It is closed at the end of the suite at the latest. */
  open(options: Partial<ClusterOptions> = {}, host: ClientHost = this.environment.host()): Cluster {
    const cluster = new Cluster(host, {
      bootstrap: [this.environment.endpointOf(this.broker), ...(this.broker.others ?? [])],
      ...options,
      retry: { timeoutMs: TIMEOUT_MS, ...options.retry },
    });
    this.#opened.push(cluster);
    return cluster;
  }

  bus(options: Partial<ClusterOptions> = {}): Bus {
    return new Bus(this.open(options));
  }

  /**
   * Creates a topic and waits until its leaders serve requests. A broker may report a new topic with a delay. Apache
   * Kafka reports a topic earlier than it accepts records for the topic. With acks=0 the first records would then be
   * lost unnoticed.
   */
  async newTopic(partitions = 1, configs: Readonly<Record<string, string>> = {}): Promise<string> {
    const name = this.unusedName();
    await this.admin.createTopic({ name, partitions, configs });
    await until(`${name} has leaders`, async () => {
      const { topics } = await this.cluster.metadata({ topics: [name] });
      const found = topics[0]?.partitions ?? [];
      return found.length === partitions && found.every(({ leaderId }) => leaderId >= 0);
    });
    await this.admin.listOffsets(name, 'latest');
    return name;
  }

  /**
   * Deletes a topic, creates one with the same name, and waits until the broker serves the new topic. A separate client
   * observes this, because the clients of the tests have to notice the change themselves.
   */
  async recreateTopic(name: string, partitions = 1): Promise<void> {
    const observer = this.open();
    const currentTopic = async () => (await observer.metadata({ topics: [name] })).topics[0]!;
    const before = await currentTopic();
    await this.admin.deleteTopic(name);
    await this.admin.createTopic({ name, partitions });
    await until(`${name} has a new topic id`, async () => {
      const { errorCode, topicId } = await currentTopic();
      return errorCode === 0 && topicId !== before.topicId;
    });
  }

  unusedName(): string {
    return `t${(this.#topics += 1)}-${this.#run}`;
  }

  async fill(topic: string, values: readonly string[], partition = 0): Promise<void> {
    await using producer = new Producer(this.cluster);
    await producer.send(
      topic,
      values.map((value) => ({ ...text(value), partition })),
    );
  }

  /** A member of a group that rebalances quickly. */
  member(group: string, options: ConsumerOptions = {}, cluster = this.cluster): Consumer {
    return new Consumer(cluster, {
      group,
      from: 'earliest',
      heartbeatIntervalMs: 30,
      sessionTimeoutMs: 6000,
      rebalanceTimeoutMs: 10_000,
      ...options,
    });
  }
}

export const text = (value: string): { readonly value: Uint8Array } => ({
  value: utf8Encode(value),
});

export const numbered = (count: number, from = 0): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${from + index}`);

export const namesOf = (partitions: readonly TopicPartition[]): readonly string[] =>
  partitions.map(({ topic, partition }) => `${topic}-${partition}`);

export const timeoutSignal = (): AbortSignalLike => AbortSignal.timeout(TIMEOUT_MS);

/** Reads at least `count` records and marks each as processed. Returns their values. */
export async function read(consumer: Consumer, count: number): Promise<readonly string[]> {
  const values: string[] = [];
  while (values.length < count) {
    const batch = await consumer.poll(timeoutSignal());
    for (const record of batch!.records) {
      values.push(record.value === null ? 'null' : utf8Decode(record.value));
      consumer.finished(record);
    }
  }
  return values;
}

/** Waits until a condition holds. `what` completes the sentence "timed out waiting until ...". */
export async function until(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await isTrue())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

/** The error with which the work fails, or the text "no error". */
export const errorOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => 'no error',
    (error: unknown) => error,
  );

/** The result and the duration in milliseconds. */
export async function timed<T>(work: Promise<T>): Promise<readonly [T, number]> {
  const start = performance.now();
  const result = await work;
  return [result, performance.now() - start];
}
