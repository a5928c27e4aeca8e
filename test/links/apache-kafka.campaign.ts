/**
 * A link copies topics from another cluster. When the link is promoted, it stops copying, and clients can write to the
 * copies. This test uses a link to move a topic from a real Apache Kafka broker to Odradek. A group's committed offsets
 * must move with the topic, and a running producer must continue with Odradek.
 *
 * The test needs Java, so only a campaign runs it. Run it with `npm run campaign -- --only apache-kafka`.
 */
import { topic } from '@odradek/client';
import { expect, it } from 'vitest';
import { findKafka } from '../support/java.ts';
import { KafkaProcess } from '../support/kafka-process.ts';
import { until } from '../support/until.ts';
import {
  MovingProxy,
  atEnd,
  broker,
  busOf,
  endAfterEach,
  link,
  linkIn,
  promote,
  untilEqual,
} from './tools.ts';

endAfterEach();

const kafka = await findKafka();
const orders = topic('orders', { value: 'string' });

it('a topic moves from Apache Kafka with its groups and its producer', async () => {
  const source = await KafkaProcess.start(kafka);
  atEnd(() => source.dispose());
  const local = await broker();
  const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
  await there.admin.createTopic({ name: 'orders', partitions: 1 });
  await there.send(orders, { value: 'first' });
  await link(here, source.bootstrap);
  await untilEqual(there, here, 'orders');
  await there.admin.setGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }]);

  const proxy = await MovingProxy.to(source.port);
  const moving = await busOf('127.0.0.1:1', proxy.host);
  const sent: Promise<unknown>[] = [];
  const send = (): void => void sent.push(moving.send(orders, { value: String(sent.length) }));
  for (let n = 0; n < 500; n++) send();
  await Promise.all(sent);
  for (let n = 0; n < 500; n++) send();
  proxy.moveTo(undefined);
  expect(await promote(here)).toMatchObject({ state: 'finished', reason: undefined });
  proxy.moveTo(local.addresses.kafka!.port);
  for (let n = 0; n < 500; n++) send();
  await Promise.all(sent);

  expect(await here.admin.listGroupOffsets('billing')).toMatchObject([{ offset: 1 }]);
  const read: unknown[] = [];
  for await (const { value } of here.consume(orders, { group: 'billing' }))
    if (read.push(value) === sent.length) break;
  expect(read).toEqual([...sent.keys()].map(String));
  await until(async () => (await linkIn(here)).state === 'finished');
});
