/**
 * Starts clusters and connects clients for the tests of `odradek move`, which copies topics to another cluster. After
 * each test, this module closes the clients and stops the clusters.
 */
import { Cluster, Consumer } from '@odradek/client';
import type { ConsumerRecord } from '@odradek/client';
import { Move } from '@odradek/client/move';
import { createClientHost } from '@odradek/node';
import { initProducerIdRequest, initProducerIdResponse } from '@odradek/protocol';
import { onTestFinished } from 'vitest';
import { startInProcess } from '../support/in-process-broker.ts';
import type { InProcessOptions } from '../support/in-process-broker.ts';
import { kafkaToCompare } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';

/** Calls the function after the test. If there are several, the last one is called first. */
export const atEnd = (end: () => unknown): void => onTestFinished(async () => void (await end()));

export const connectTo = (address: string): Cluster => {
  const [host = '', port] = address.split(':');
  const cluster = new Cluster(createClientHost(), { bootstrap: [{ host, port: Number(port) }] });
  atEnd(() => cluster.close());
  return cluster;
};

export const startOdradek = async (options: InProcessOptions = {}): Promise<string> => {
  const broker = await startInProcess({ memory: true, ...options });
  atEnd(() => broker.dispose());
  return broker.bootstrap;
};

interface Target {
  readonly name: string;
  start(): Promise<string>;
}

const kafka = await kafkaToCompare();

/**
 * The clusters to which the tests move topics. `npm run test:system` uses only Odradek, and
 * `npm run campaign -- --only apache-kafka` also uses Apache Kafka.
 */
export const targets: readonly Target[] = [
  { name: 'Odradek', start: startOdradek },
  ...(kafka === undefined
    ? []
    : [
        {
          name: `Apache Kafka ${kafka.version}`,
          async start() {
            const broker = await KafkaProcess.start(kafka, { 'offsets.topic.num.partitions': '4' });
            atEnd(() => broker.dispose());
            return broker.bootstrap;
          },
        },
      ]),
];

/**
 * Requests producer ids that no test uses. Apache Kafka and earlier versions of Odradek count these ids from 0. So
 * without this call, the first producers of two clusters could have the same ids.
 */
export const useProducerIds = async (cluster: Cluster, count = 50): Promise<void> => {
  const api = { request: initProducerIdRequest, response: initProducerIdResponse, maxVersion: 4 };
  for (let n = 0; n < count; n++)
    await cluster.askAny(api, { transactionalId: null, transactionTimeoutMs: 0 });
};

export interface StartedMove {
  readonly move: Move;
  readonly notices: readonly string[];
  /** Ends the move, as Ctrl-C does. */
  readonly stop: AbortController;
}

export const startMove = async (
  source: Cluster,
  target: Cluster,
  topics: readonly string[],
): Promise<StartedMove> => {
  const notices: string[] = [];
  const stop = new AbortController();
  const move = await Move.start(source, target, {
    topics,
    isWanted: () => true,
    notify: (text) => void notices.push(text),
    signal: stop.signal,
  });
  atEnd(async () => {
    stop.abort();
    await move.close();
  });
  return { move, notices, stop };
};

/** Reads all committed records of a partition, beginning with the offset `from`. */
export const readPartition = async (
  cluster: Cluster,
  topic: string,
  partition = 0,
  from = 0,
): Promise<readonly ConsumerRecord[]> => {
  const consumer = new Consumer(cluster, { from: 'earliest', maxWaitMs: 50 });
  const place = { topic, partition };
  const records: ConsumerRecord[] = [];
  await consumer.assign([place]);
  consumer.seek(place, from);
  // `lag` is undefined until the first answer.
  while (consumer.lag(place) !== 0) {
    const batch = await consumer.poll(undefined, { waitMs: 100 });
    for (const record of batch?.records ?? []) {
      consumer.finished(record);
      records.push(record);
    }
  }
  await consumer.close();
  return records;
};
