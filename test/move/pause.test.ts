/**
 * `odradek move` moves topics to a new cluster, and pauses them in the old cluster before clients switch over. These
 * tests check that the pause makes all writes wait except those of an open transaction, which can still add records and
 * finish. They also check that producers and consumers continue in the old cluster if the switch is cancelled.
 */
import { Admin, Consumer, Producer } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { until } from '../support/until.ts';
import { connectTo, readPartition, startMove, startOdradek } from './clusters.ts';

const TOPIC = 'orders';
const text = (value: string) => ({ value: utf8Encode(value), partition: 0 });

const isPaused = async (cluster: Cluster): Promise<boolean> =>
  (await new Admin(cluster).describeConfig({ topic: TOPIC }, ['odradek.paused']))[0]!.value ===
  'true';

const valuesOf = async (cluster: Cluster): Promise<readonly string[]> =>
  (await readPartition(cluster, TOPIC)).map(({ value }) => utf8Decode(value!));

it('an open transaction can still write and end, and other records wait', async () => {
  const [source, target] = [connectTo(await startOdradek()), connectTo(await startOdradek())];
  await new Admin(source).createTopic({ name: TOPIC, partitions: 1 });
  const transaction = await new Transactions(source, { id: 'writer' }).begin();
  await transaction.sendRecord(TOPIC, text('first'));
  const { move } = await startMove(source, target, [TOPIC]);
  const switching = move.switchOver();
  await until(() => isPaused(source));
  const producer = new Producer(source);
  const waiting = producer.send(TOPIC, text('outside'));
  await transaction.sendRecord(TOPIC, text('second'));
  await transaction.commit();
  await switching;
  expect(await valuesOf(target)).toEqual(['first', 'second']);
  expect(await valuesOf(source)).toEqual(['first', 'second']);
  await new Admin(source).alterConfig({ topic: TOPIC }, { 'odradek.paused': null });
  await waiting;
  await producer.close();
  expect(await valuesOf(source)).toEqual(['first', 'second', 'outside']);
});

it.each(['classic', 'consumer'] as const)(
  'after a switch that was given up, producers and a %s group go on at the source',
  async (protocol) => {
    const [source, target] = [connectTo(await startOdradek()), connectTo(await startOdradek())];
    await new Admin(source).createTopic({ name: TOPIC, partitions: 1 });
    const producer = new Producer(source);
    await producer.send(TOPIC, text('first'));
    const consumer = new Consumer(source, { group: 'billing', from: 'earliest', protocol });
    await consumer.subscribe([TOPIC]);
    const read = async (): Promise<string> => {
      const [record] = (await consumer.poll())!.records;
      consumer.finished(record!);
      return utf8Decode(record!.value!);
    };
    expect(await read()).toBe('first');

    const { move, stop } = await startMove(source, target, [TOPIC]);
    // The switch cannot end before this transaction does. So the test has time to cancel the switch.
    const transaction = await new Transactions(source, { id: 'writer' }).begin();
    await transaction.sendRecord(TOPIC, text('in a transaction'));
    const switching = move.switchOver();
    await until(() => consumer.assignment.length === 0);
    const waiting = producer.send(TOPIC, text('second'));
    stop.abort();
    await expect(switching).rejects.toThrow('given up');
    expect(await isPaused(source)).toBe(false);
    await waiting;
    await transaction.abort();
    expect(await read()).toBe('second');
    await consumer.close();
    await producer.close();
    expect(await new Admin(source).listGroupOffsets('billing')).toMatchObject([
      { topic: TOPIC, partition: 0, offset: 3 },
    ]);
  },
);
