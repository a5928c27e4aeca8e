/** Tests that a queue behaves as one, although its clients are on two servers: in a broker, and in a gateway. */
import { Cluster, connect, parseBrokers } from '@odradek/client';
import { createClientHost, startAmqpGateway } from '@odradek/node';
import { silentLogger } from '@odradek/ports';
import type { ConfirmChannel, ConsumeMessage, Options } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import {
  AMQP_CONFIG,
  channelAt,
  collect,
  connect091,
  kafkaAt,
  numbered,
  send,
  textsOf,
  useBroker,
} from './setup.ts';

const broker = useBroker();
let gateway: Gateway;

interface Gateway {
  readonly address: string;
  stop(): Promise<void>;
}

async function startGateway(): Promise<Gateway> {
  const { addresses, stop } = await startAmqpGateway({
    entries: [{ key: 'listeners', value: 'PLAINTEXT://127.0.0.1:0', origin: 'the test' }],
    logger: silentLogger,
    connect: () => new Cluster(createClientHost(), { bootstrap: parseBrokers(broker().bootstrap) }),
  });
  return { address: `127.0.0.1:${addresses[0]!.port}`, stop };
}

beforeAll(async () => void (gateway = await startGateway()));
afterAll(() => gateway.stop());

/** A channel on each server. */
async function withQueue(
  name: string,
  options?: Options.AssertQueue,
): Promise<readonly [ConfirmChannel, ConfirmChannel]> {
  const [near, far] = [await channelAt(broker().amqp), await channelAt(gateway.address)];
  await near.assertQueue(name, options);
  return [near, far];
}

/** The messages stay unacknowledged. */
async function hold(
  channel: ConfirmChannel,
  queue: string,
  count: number,
): Promise<ConsumeMessage[]> {
  await channel.prefetch(count);
  const held = await collect(channel, queue, {});
  await until(() => held.length === count);
  return held;
}

const marked = (messages: readonly ConsumeMessage[]): string[] =>
  messages.map(({ content, fields }) => `${content}${fields.redelivered ? ' again' : ''}`);

describe('a queue with clients on two servers', () => {
  it('gives an idle worker all that a busy one has not got, however many that one holds', async () => {
    const [near, far] = await withQueue('held');
    const texts = numbered(3000);
    await send(near, 'held', texts);
    await hold(near, 'held', 2500);
    const rest = await collect(far, 'held');
    await expect.poll(() => marked(rest)).toEqual(texts.slice(2500));
    expect(await far.checkQueue('held')).toMatchObject({ messageCount: 0, consumerCount: 2 });
  });

  it('keeps the place of a message however often its consumers leave, and marks only what they have seen', async () => {
    const [near] = await withQueue('place');
    await send(near, 'place', numbered(4));
    for (let round = 0; round < 8; round++) {
      const channel = await channelAt(round % 2 === 0 ? gateway.address : broker().amqp);
      expect(textsOf(await hold(channel, 'place', 1))).toEqual(['0']);
      await channel.close();
      await expect.poll(async () => (await near.checkQueue('place')).messageCount).toBe(4);
    }
    const all = await collect(near, 'place');
    await expect.poll(() => marked(all)).toEqual(['0 again', '1', '2', '3']);
  });

  it('loses and repeats nothing when its owner stops, and what was fetched ahead has used no attempt', async () => {
    const [near] = await withQueue('handed', { arguments: { 'x-delivery-limit': 1 } });
    await send(near, 'handed', numbered(600));
    const leaving = await startGateway();
    const first = await channelAt(leaving.address);
    await first.prefetch(10);
    const done: string[] = [];
    await first.consume(
      'handed',
      (it) => done.length < 300 && (done.push(String(it!.content)), first.ack(it!)),
    );
    await expect.poll(async () => (await near.checkQueue('handed')).messageCount).toBe(290);
    const held = await hold(near, 'handed', 5);
    await near.cancel(held[0]!.fields.consumerTag);
    await leaving.stop();
    done.push(...textsOf(held));
    near.ackAll();

    const last = await channelAt(broker().amqp);
    const onMessage = (it: ConsumeMessage | null): void =>
      it!.fields.redelivered ? (done.push(String(it!.content)), last.ack(it!)) : last.nack(it!);
    await last.consume('handed', onMessage);
    await expect.poll(() => done.toSorted()).toEqual(numbered(600).toSorted());
  });

  it('keeps unacknowledged messages when it is purged', async () => {
    const [near, far] = await withQueue('purged');
    await send(near, 'purged', numbered(10));
    const worker = await channelAt(gateway.address);
    await hold(worker, 'purged', 3);
    expect(await near.purgeQueue('purged')).toEqual({ messageCount: 7 });
    await worker.close();
    await send(far, 'purged', ['new']);
    const all = await collect(far, 'purged');
    await expect.poll(() => textsOf(all)).toEqual(['0', '1', '2', 'new']);
  });

  it('knows the consumers of the other server', async () => {
    const [near, far] = await withQueue('used');
    await far.consume('used', () => {}, { exclusive: true });
    await expect(near.consume('used', () => {})).rejects.toThrow(/exclusive consumer/);
    await expect(
      (await channelAt(broker().amqp)).deleteQueue('used', { ifUnused: true }),
    ).rejects.toThrow(/has consumers/);
  });

  it('serves one active consumer, and then the next', async () => {
    const [near, far] = await withQueue('single', {
      arguments: { 'x-single-active-consumer': true },
    });
    const [first, second] = [await collect(far, 'single'), await collect(near, 'single')];
    await send(near, 'single', numbered(5));
    await expect.poll(() => textsOf(first)).toEqual(numbered(5));
    await far.close();
    await expect.poll(async () => (await near.checkQueue('single')).consumerCount).toBe(1);
    await send(near, 'single', ['later']);
    await expect.poll(() => textsOf(second)).toEqual(['later']);
  });

  it('delivers the highest priority first, from anywhere in the queue', async () => {
    const [near, far] = await withQueue('urgent', { maxPriority: 5 });
    await send(near, 'urgent', numbered(2500));
    for (const priority of [3, 9, 5]) await send(near, 'urgent', [`p${priority}`], { priority });
    expect(textsOf(await hold(far, 'urgent', 4))).toEqual(['p9', 'p5', 'p3', '0']);
  });

  it('gives a message without a time to live left to a ready consumer, and lets others expire behind a busy one', async () => {
    const [near, far] = await withQueue('brief', {
      deadLetterExchange: '',
      deadLetterRoutingKey: 'expired',
    });
    await near.assertQueue('expired');
    await far.prefetch(1);
    const [held, expired] = [await collect(far, 'brief', {}), await collect(near, 'expired')];
    await send(near, 'brief', ['now'], { expiration: 0 });
    await until(() => held.length === 1);
    await send(near, 'brief', numbered(3), { expiration: 50 });
    await expect.poll(() => textsOf(expired)).toEqual(numbered(3));
    expect(textsOf(held)).toEqual(['now']);
  });

  it('shares its messages with a Kafka client in its share group', async () => {
    const [near] = await withQueue('mixed');
    const [ofAmqp, ofKafka] = [await hold(near, 'mixed', 0), [] as string[]];
    await send(near, 'mixed', ['"first"']);
    await until(() => ofAmqp.length === 1);
    near.ack(ofAmqp[0]!);
    await near.close();
    const { admin } = kafkaAt(broker().bootstrap);
    await expect.poll(async () => (await admin.describeGroup('mixed')).members).toEqual([]);
    await send(await channelAt(gateway.address), 'mixed', ['"second"']);
    await using bus = await connect({ host: createClientHost(), brokers: broker().bootstrap });
    for await (const { value } of bus.queue('mixed', { group: 'mixed' }))
      if (ofKafka.push(value as string)) break;
    expect(ofKafka).toEqual(['second']);
  });

  it('leaves a Kafka client the messages for which its own consumer has no room', async () => {
    const [near] = await withQueue('left');
    await send(near, 'left', numbered(10));
    await hold(near, 'left', 4);
    const { admin } = kafkaAt(broker().bootstrap);
    const start = async () => (await admin.listShareGroupOffsets('left'))[0]?.startOffset;
    await expect.poll(start).toBeGreaterThanOrEqual(4);
    await using bus = await connect({ host: createClientHost(), brokers: broker().bootstrap });
    const ofKafka: unknown[] = [];
    for await (const { value } of bus.queue('left', { group: 'left' }))
      if (ofKafka.push(value) && value === 9) break;
    expect(ofKafka).toEqual([4, 5, 6, 7, 8, 9]);
  });
});

describe('a broker', () => {
  it('marks the messages that it may have delivered before a crash, and names its limit of share sessions', async () => {
    await using folder = await temporaryFolder();
    const config = {
      ...AMQP_CONFIG,
      'group.share.max.share.sessions': '2',
      'group.share.max.size': '2',
    };
    await using crashing = await BrokerProcess.start({ dataDirectory: folder.path, config });
    const before = await channelAt(crashing.amqp);
    await before.assertQueue('seen');
    await send(before, 'seen', numbered(3));
    await hold(before, 'seen', 3);
    await crashing.kill();
    await using own = await BrokerProcess.start({ dataDirectory: folder.path, config });
    const connection = await connect091(own.amqp);
    const after = await channelAt(connection);
    const again = await collect(after, 'seen');
    await send(after, 'seen', ['new']);
    await expect.poll(() => marked(again)).toEqual(['0 again', '1 again', '2 again', 'new']);

    const failure = new Promise((resolve) => connection.once('error', resolve));
    for (const queue of ['second', 'third']) await after.assertQueue(queue);
    for (const queue of ['second', 'third']) await collect(after, queue);
    expect(String(await failure)).toMatch(/raise group.share.max.share.sessions/);
  });
});

describe.each(['near', 'far'])('a message that a %s consumer gives back', (where) => {
  /** The second channel is on the server of the owner. */
  async function withOwner(
    name: string,
    options?: Options.AssertQueue,
  ): Promise<readonly [ConfirmChannel, ConfirmChannel]> {
    const [near, far] = await withQueue(name, options);
    await near.get(name);
    return [where === 'far' ? far : await channelAt(broker().amqp), near];
  }

  it.each([
    ['reject', false],
    ['reject', true],
    ['nack', false],
    ['recover', false],
  ] as const)(
    'goes to the highest priority, for which %s has made room (global prefetch: %s)',
    async (how, isGlobal) => {
      const name = `room-${where}-${how}-${isGlobal}`;
      const [channel, other] = await withOwner(name);
      const low = await collect(other, name);
      await channel.prefetch(2, isGlobal);
      const high = await collect(channel, name, { priority: 1 });
      await send(other, name, ['a', 'b']);
      await expect.poll(() => high.length).toBe(2);
      // The owner has then been told that the consumer is full.
      await channel.checkQueue(name);
      if (how === 'reject') for (const it of high) channel.reject(it, true);
      else if (how === 'nack') channel.nackAll(true);
      else await channel.recover();
      await expect.poll(() => high.length + low.length).toBe(4);
      expect(textsOf(high)).toEqual(['a', 'b', 'a', 'b']);
    },
  );

  it('overflows a full queue, although the consumer has room again', async () => {
    const name = `refilled-${where}`;
    const [channel, other] = await withOwner(name, { maxLength: 2 });
    await other.prefetch(1);
    await collect(other, name, {});
    await send(other, name, ['held']);
    await channel.prefetch(1);
    const received = await collect(channel, name, {});
    for (const text of ['a', 'b', 'c']) await send(other, name, [text]);
    await expect.poll(() => received.length).toBe(1);
    channel.reject(received[0]!, true);
    await expect.poll(() => textsOf(received)).toEqual(['a', 'b']);
  });

  it('counts toward the maximum length before another consumer gets it', async () => {
    const name = `flooded-${where}`;
    const [channel, other] = await withOwner(name, { maxLength: 2 });
    const received = await collect(other, name);
    const held = await collect(channel, name, { priority: 1 });
    for (const text of ['a', 'b', 'c']) await send(other, name, [text]);
    await expect.poll(() => held.length).toBe(3);
    await channel.close();
    await expect.poll(() => textsOf(received)).toEqual(['b', 'c']);
  });
});
