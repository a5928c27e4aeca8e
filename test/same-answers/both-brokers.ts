/**
 * Starts Odradek and Apache Kafka with the same configuration and topics, sends the same requests to both, and compares
 * the responses. If Kafka does not run, its stored answers take its place.
 */
import { expect } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import type { Kafka } from '../support/java.ts';
import { KafkaAnswers } from '../support/kafka-answers.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { ask, type ApiName, type RequestOf } from './apis.ts';
import { comparable, short } from './comparable.ts';
import { join, topic, topics } from './requests.ts';

/** The records have fixed times, so they must not expire. */
const CONFIG = {
  'log.retention.ms': '-1',
  'offsets.topic.num.partitions': '4',
  'auto.create.topics.enable': 'false',
};

export class BothBrokers {
  /** A client that is connected to Odradek, and one that is connected to Apache Kafka if that runs. */
  clients: readonly WireClient[] = [];
  #odradek: InProcessBroker | undefined;
  #kafka: KafkaProcess | undefined;
  readonly #answers = new KafkaAnswers(new URL('./', import.meta.url));
  /** How many answers each test has compared. */
  readonly #counts = new Map<string, number>();

  async start(kafka: Kafka | undefined): Promise<void> {
    [this.#odradek, this.#kafka] = await Promise.all([
      startInProcess({ config: CONFIG }),
      kafka && KafkaProcess.start(kafka, CONFIG),
    ]);
    const addresses = [this.#odradek.addresses.kafka!];
    if (this.#kafka !== undefined) addresses.push({ host: '127.0.0.1', port: this.#kafka.port });
    this.clients = await Promise.all(addresses.map((it) => WireClient.connect(it)));
    for (const client of this.clients) await prepare(client);
  }

  async stop(): Promise<void> {
    this.#answers.save();
    for (const client of this.clients) client.close();
    await this.#kafka?.dispose();
    await this.#odradek?.dispose();
  }

  /** Sends the same request to both brokers at the same time, and expects the same response. */
  readonly same = <Name extends ApiName>(
    name: Name,
    version: number,
    body: RequestOf<Name>,
  ): Promise<void> => this.sameWith(name, version, () => body);

  /** Like `same`, for a request that differs between the two brokers, for example because it contains topic ids. */
  readonly sameWith = async <Name extends ApiName>(
    name: Name,
    version: number,
    bodyFor: (index: number) => RequestOf<Name>,
  ): Promise<void> => {
    const answers = await this.each(async (client, index) =>
      comparable(await ask(client, name, version, bodyFor(index))),
    );
    this.expectSame(`${name} v${version}`, answers, JSON.stringify(bodyFor(0), short));
  };

  /** Compares the results of `each`. A stored answer is found by the test's name and by its place in the test. */
  expectSame(what: string, answers: readonly unknown[], detail?: string): void {
    const test = expect.getState().currentTestName!.replace(/^.* are the same /, '');
    const count = (this.#counts.get(test) ?? 0) + 1;
    this.#counts.set(test, count);
    this.#answers.expectSame(`${test}, ${count}: ${what}`, answers, detail);
  }

  /** Calls `work` for each broker that runs. */
  each<Result>(work: (client: WireClient, index: number) => Promise<Result>): Promise<Result[]> {
    return Promise.all(this.clients.map(work));
  }
}

/**
 * Creates the topics, and waits until the controller and the group coordinators are ready. The error codes are
 * REQUEST_TIMED_OUT (7) and UNKNOWN_MEMBER_ID (25).
 */
async function prepare(client: WireClient): Promise<void> {
  await until(
    async () =>
      (
        await ask(
          client,
          'createTopics',
          7,
          topics(topic('plain', 2), topic('compacted', 1, { 'cleanup.policy': 'compact' })),
        )
      ).topics[0]!.errorCode !== 7,
  );
  await until(async () => {
    const { coordinators } = await ask(client, 'findCoordinator', 4, {
      keyType: 0,
      coordinatorKeys: ['g', 'h', 'i', 'j', 'k'],
    });
    return coordinators.every((it) => it.errorCode === 0);
  });
  await until(
    async () =>
      (await ask(client, 'joinGroup', 3, join({ groupId: 'probe', memberId: 'unknown' })))
        .errorCode === 25,
  );
}
