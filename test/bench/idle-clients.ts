/**
 * A benchmark program with many clients that wait for records. It takes an `IdleTask` in JSON as its argument, and
 * prints a line when all clients wait. It exits when each of them has received a record.
 */
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Mirror } from '@odradek/broker/mirror';
import { connect } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import { createWebSocketClientHost } from '@odradek/node';
import { startTestBroker } from '../../packages/broker/src/testing/test-broker.ts';
import { until } from '../support/until.ts';
import { followKafka } from './light-follower.ts';
import type { Target } from './wire.ts';

export interface IdleTask {
  readonly kind: 'consume' | 'mirror' | 'kafkajs' | 'fetch';
  readonly tcp: Target;
  readonly webSocket: Target;
  /** The process of the broker. */
  readonly pid: number;
  readonly clients: number;
  /** The topics are `room-0`, `room-1` and so on. Each has one record. */
  readonly topics: number;
}

/** Resolves when the client has started. Calls `onRecord` once, for the second record of the topic. */
type Join = (topic: string, client: number, onRecord: () => void) => Promise<unknown>;

const CONNECTING_MAX = 50;
/** A process may have 20,000 descriptors, and a new consumer has two connections at first. */
const DESCRIPTORS_MAX = 19_000;
const DESCRIPTORS_CHECKED_EVERY = 250;

const task = JSON.parse(process.argv[2]!) as IdleTask;
const host = await createWebSocketClientHost({});
const addressOf = ({ host: name, port }: Target): string => `${name}:${port}`;

const JOINS: Readonly<Record<IdleTask['kind'], Join>> = {
  async consume(topic, _, onRecord) {
    const bus = await connect({ host, brokers: addressOf(task.webSocket) });
    void bus.consume(topic, { from: 'latest' }).each(onRecord);
  },
  /** As with a pattern, the mirror looks for its topic in the list of all topics. */
  async mirror(topic, _, onRecord) {
    const { broker } = await startTestBroker();
    const source = new ClusterSource(host, { bootstrap: [task.webSocket] });
    const isWanted = (name: string): boolean => name === topic;
    let endOffset = (): number | undefined => 0;
    const mirror = broker.attach((services) => {
      endOffset = () => services.replicas.get(topic, 0)?.log?.logEndOffset;
      return new Mirror({ services, source, topics: null, isWanted });
    });
    await until(() => endOffset() === 1);
    const unsubscribe = mirror.subscribe(() => {
      if (endOffset() !== 2) return;
      unsubscribe();
      onRecord();
    });
  },
  async kafkajs(topic, client, onRecord) {
    const { Kafka, logLevel } = await import('kafkajs');
    const kafka = new Kafka({ brokers: [addressOf(task.tcp)], logLevel: logLevel.NOTHING });
    const consumer = kafka.consumer({ groupId: `group-${client}` });
    await consumer.subscribe({ topic });
    await consumer.run({ eachMessage: async () => onRecord() });
  },
  fetch: (topic, _, onRecord) => followKafka(task.tcp, topic, 1, onRecord, 0),
};

let missing = task.clients;
const onRecord = (): void => {
  if (--missing === 0) process.exit(0);
};
for (let first = 0; first < task.clients; first += CONNECTING_MAX) {
  if (first % DESCRIPTORS_CHECKED_EVERY === 0)
    while (readdirSync(`/proc/${task.pid}/fd`).length > DESCRIPTORS_MAX) await sleep(500);
  const length = Math.min(CONNECTING_MAX, task.clients - first);
  const clients = Array.from({ length }, (_, at) => first + at);
  await Promise.all(
    clients.map((it) => JOINS[task.kind](`room-${it % task.topics}`, it, onRecord)),
  );
}
process.stdout.write('waiting\n');
