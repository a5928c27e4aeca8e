/**
 * Tests that Odradek can mirror (copy) a topic from an Apache Kafka cluster. The test compares the copy with the
 * original. The test needs Java, so only a campaign runs it. Run it with `npm run campaign -- --only apache-kafka`.
 */
import { cp, rm } from 'node:fs/promises';
import { Admin, Bus, Cluster, topic } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { expect, it, onTestFinished } from 'vitest';
import { kafkaEnvironment } from '../client/kafka-environment.ts';
import { findKafka } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { startMirroring } from '../support/mirroring-broker.ts';
import { until } from '../support/until.ts';

const TOPIC = 'orders';
const orders = topic(TOPIC, { value: 'string' });

const kafka = await findKafka();

it('a mirror of a topic of Apache Kafka has the same bytes, follows deleted records, and is recreated with the topic', async () => {
  const environment = kafkaEnvironment(kafka);
  const broker = await environment.brokers.start();
  const bootstrap = [environment.endpointOf(broker)];
  await using there = new Bus(new Cluster(createClientHost(), { bootstrap }));
  await there.admin.createTopic({ name: TOPIC, partitions: 1 });
  await using here = await startMirroring(bootstrap, [TOPIC]);
  for (const value of ['a', 'b', 'c']) await there.send(orders, { value });
  await environment.writeTransactions!(TOPIC, [
    ['aborted', false],
    ['committed', true],
  ]);
  await here.untilEqual(there.cluster, TOPIC);

  const read: unknown[] = [];
  const bus = new Bus(here.cluster);
  for await (const { value } of bus.consume(orders, {
    from: 'earliest',
    isolation: 'read_committed',
  }))
    if (read.push(value) === 4) break;
  expect(read).toEqual(['a', 'b', 'c', 'committed']);

  const admin = new Admin(here.cluster);
  const startsAt = async (): Promise<number> =>
    (await admin.listOffsets(TOPIC, 'earliest'))[0]!.offset;
  await there.admin.deleteRecords([{ topic: TOPIC, partition: 0, offset: 2 }]);
  await there.send(orders, { value: 'd' });
  await until(async () => (await startsAt()) === 2);
  await here.untilEqual(there.cluster, TOPIC);

  const { topicId } = await there.admin.describeTopic(TOPIC);
  await there.admin.deleteTopic(TOPIC);
  await there.admin.createTopic({ name: TOPIC, partitions: 1 });
  // For a moment, the broker may still write records to the deleted topic.
  await until(async () => (await there.admin.describeTopic(TOPIC)).topicId !== topicId);
  await there.send(orders, { value: 'of the new topic' });
  await until(async () =>
    here.mirror.getSnapshot().notices.some(({ kind }) => kind === 'topicRecreated'),
  );
  await here.untilEqual(there.cluster, TOPIC);
  await environment.brokers.dispose(broker);
});

it('a mirror starts again when Apache Kafka is restored from a copy of its folder, and only then', async () => {
  const broker = await KafkaProcess.start(kafka, {});
  onTestFinished(() => broker.dispose());
  const { dataDirectory, port } = broker;
  const bootstrap = [{ host: '127.0.0.1', port }];
  const write = async (...values: readonly string[]): Promise<void> => {
    await using bus = new Bus(new Cluster(createClientHost(), { bootstrap }));
    await bus.admin.ensureTopic(orders);
    for (const value of values) await bus.send(orders, { value });
  };
  const untilEqual = async (): Promise<void> => {
    await using bus = new Bus(new Cluster(createClientHost(), { bootstrap }));
    here.mirror.reachable();
    await here.untilEqual(bus.cluster, TOPIC);
  };
  await write('kept');
  await using here = await startMirroring(bootstrap, [TOPIC]);
  await untilEqual();
  await broker.stop();
  await cp(dataDirectory, `${dataDirectory}-backup`, { recursive: true });
  await broker.start();
  await write('lost', 'lost too');
  await untilEqual();
  expect(here.mirror.getSnapshot().notices).toEqual([]);

  here.mirror.setRoom(false);
  await broker.stop();
  await rm(dataDirectory, { recursive: true });
  await cp(`${dataDirectory}-backup`, dataDirectory, { recursive: true });
  await broker.start();
  await write('new', 'newer', 'newest');
  here.mirror.setRoom(true);
  await untilEqual();
  expect(here.mirror.getSnapshot().notices).toMatchObject([
    { kind: 'historyChanged', goesOnAt: 0 },
  ]);
});
