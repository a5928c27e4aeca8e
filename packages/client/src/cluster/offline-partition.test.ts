/** Tests a topic in which one partition has no leader. The other partitions must stay usable. */
import { describe, expect, it } from 'vitest';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { Cluster } from './cluster.ts';
import { Consumer } from '../consumer/consumer.ts';
import { Producer } from '../producer/producer.ts';
import { FakeBroker } from '../testing/fake-broker.ts';

const PLACES = [0, 1].map((partition) => ({ topic: 't', partition }));

function setUp() {
  const broker = new FakeBroker();
  broker.createTopic('t', 2);
  const open = (): Cluster =>
    new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  const producer = new Producer(open());
  const send = (value: string, partition?: number) =>
    producer.send('t', {
      value: utf8Encode(value),
      ...(partition !== undefined && { partition }),
    });
  const write = (value: string, partition?: number) => run(send(value, partition));
  const consumer = new Consumer(open(), { from: 'earliest' });
  const next = async (): Promise<string | undefined> => {
    const batch = await run(consumer.poll(undefined, { waitMs: 20_000 }));
    return batch && utf8Decode(batch.records[0]!.value!);
  };
  const loseLeader = (partition: number): void => {
    const lost = broker.topics.get('t')![partition]!;
    lost.leader = -1;
    lost.epoch += 1;
  };
  const asks = (name: string): number =>
    broker.askedOf.filter((each) => each.startsWith(name)).length;
  return { broker, run, send, write, consumer, next, loseLeader, asks };
}

describe('while a partition has no leader', () => {
  it('a consumer reads the other partitions, and asks for the leader with pauses', async () => {
    const { broker, run, write, consumer, next, loseLeader, asks } = setUp();
    await write('a', 0);
    await run(consumer.assign(PLACES));
    expect(await next()).toBe('a');
    loseLeader(1);
    broker.slow.set('Metadata', 1);
    await broker.clock.advance(2000);
    const before = asks('Metadata');
    await broker.clock.advance(10_000);
    expect(asks('Metadata') - before).toBeLessThan(120);
    await write('b', 0);
    expect(await next()).toBe('b');
  });

  it('a new consumer reads the other partitions', async () => {
    const { run, write, consumer, next, loseLeader } = setUp();
    await write('a', 0);
    loseLeader(1);
    await run(consumer.assign(PLACES));
    expect(await next()).toBe('a');
  });

  it('a new producer writes to the other partitions', async () => {
    const { write, loseLeader } = setUp();
    loseLeader(1);
    expect(await write('a', 0)).toMatchObject({ partition: 0, offset: 0 });
  });

  it('records without a key go to the other partitions as soon as the producer notices', async () => {
    const { broker, send, write, loseLeader } = setUp();
    await write('a', 0);
    loseLeader(1);
    // This record makes the producer ask for the leaders.
    send('b').catch(() => {});
    await broker.clock.advance(1000);
    for (const value of ['c', 'd', 'e', 'f'])
      expect(await write(value)).toMatchObject({ partition: 0 });
  });

  it('a producer asks with pauses for the leader of a partition that does not exist any more', async () => {
    const { broker, send, write, asks } = setUp();
    await write('a', 1);
    broker.createTopic('t', 1);
    send('b', 1).catch(() => {});
    broker.slow.set('Metadata', 1);
    await broker.clock.advance(2000);
    const before = asks('Metadata');
    await broker.clock.advance(10_000);
    expect(asks('Metadata') - before).toBeLessThan(20);
  });
});
