/** Tests that a consumer at the end of a topic gets new records without sending a request for each record. */
import { Admin, Cluster, Consumer, Producer } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { startInProcess } from '../support/in-process-broker.ts';

const RECORDS = 100;
const PARTITION = { topic: 'followed', partition: 0 };

it('a consumer gets a hundred new records with a few requests, and can seek in between', async () => {
  const broker = await startInProcess({ memory: true });
  const kafka = broker.addresses.kafka!;
  const cluster = new Cluster(createClientHost(), { bootstrap: [kafka] });
  await new Admin(cluster).createTopic({ name: PARTITION.topic, partitions: 1 });
  const producer = new Producer(cluster, { lingerMs: 0 });
  const consumer = new Consumer(cluster, { from: 'earliest' });
  await consumer.assign([PARTITION]);
  const next = async (): Promise<number> => {
    const { records } = (await consumer.poll(undefined, { maxRecords: 1 }))!;
    consumer.finished(records[0]!);
    return records[0]!.offset;
  };
  const { http } = broker.addresses;
  const fetches = async (): Promise<number> => {
    const metrics = await (await fetch(`http://${http!.host}:${http!.port}/metrics`)).text();
    return Number(/kafka_requests_total\{api="Fetch"\} (\d+)/.exec(metrics)?.[1] ?? 0);
  };
  const follow = async (from: number): Promise<void> => {
    for (let offset = from; offset < from + RECORDS; offset++) {
      await producer.send(PARTITION.topic, { value: utf8Encode(String(offset)), partition: 0 });
      expect(await next()).toBe(offset);
    }
  };
  await follow(0);
  expect(await fetches()).toBeLessThan(RECORDS / 4);
  consumer.seek(PARTITION, 90);
  for (let offset = 90; offset < RECORDS; offset++) expect(await next()).toBe(offset);
  await follow(RECORDS);
  expect(await fetches()).toBeLessThan(RECORDS / 2);
  await consumer.close();
  await producer.close();
  cluster.close();
  await broker.dispose();
});
