/**
 * Tests a consumer that still has the old metadata after its topic has moved to another cluster. In the new cluster,
 * the topic has a different id, and the consumer's group has different offsets. The consumer must continue at the
 * offset that its group has in the new cluster.
 */
import { Admin, Consumer, Producer } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';
import { gatewayTo } from '../gateway/tools.ts';
import { atEnd, connectTo, startOdradek } from './clusters.ts';

const TOPIC = 'orders';

it.each(['classic', 'consumer'] as const)(
  'a member of a %s group continues at the offset that its group has at the target',
  async (protocol) => {
    const to = await startOdradek();
    const target = connectTo(to);
    await new Admin(target).createTopic({ name: TOPIC, partitions: 1 });
    const producer = new Producer(target);
    for (const value of ['first', 'second', 'third'])
      await producer.send(TOPIC, { value: utf8Encode(value) });
    await producer.close();
    const place = { topic: TOPIC, partition: 0 };
    await new Admin(target).setGroupOffsets('billing', [{ ...place, offset: 2 }]);

    const config = { listeners: `PLAINTEXT://127.0.0.1:${await freePort()}` };
    const source = await startInProcess({ memory: true, config });
    const cluster = connectTo(source.bootstrap);
    await new Admin(cluster).createTopic({ name: TOPIC, partitions: 1 });
    const consumer = new Consumer(cluster, { group: 'billing', from: 'earliest', protocol });
    await consumer.subscribe([TOPIC]);
    await until(() => consumer.assignment.length === 1);
    const other = new Admin(connectTo(source.bootstrap));
    await other.alterConfig({ topic: TOPIC }, { 'odradek.paused': 'true' });
    await until(() => consumer.assignment.length === 0);

    await source.dispose();
    const gateway = await gatewayTo([to], { config });
    atEnd(() => gateway.stop());
    const { records } = (await consumer.poll())!;
    expect(records.map(({ value }) => utf8Decode(value!))).toEqual(['third']);
    await consumer.close({ abandon: true });
  },
);
