/** Tests queues with amqplib, a client of AMQP 0-9-1. The expected behaviour is that of RabbitMQ. */
import { once } from 'node:events';
import type { GetMessage } from 'amqplib';
import { describe, expect, it } from 'vitest';
import {
  channelAt,
  collect,
  connect091,
  kafkaAt,
  numbered,
  send,
  textsOf,
  useBroker,
} from './setup.ts';

const broker = useBroker({ 'group.share.delivery.count.limit': '3' });

async function withQueue(name: string, options?: object) {
  const channel = await channelAt(broker().amqp);
  await channel.assertQueue(name, options);
  return channel;
}

describe('a queue', () => {
  it('keeps its messages in order until a consumer comes, and counts them', async () => {
    const channel = await withQueue('ordered');
    await send(channel, 'ordered', numbered(5_000));
    expect(await channel.checkQueue('ordered')).toMatchObject({
      messageCount: 5_000,
      consumerCount: 0,
    });
    const messages = await collect(channel, 'ordered');
    await expect.poll(() => messages.length).toBe(5_000);
    expect(textsOf(messages)).toEqual(numbered(5_000));
    expect(await channel.checkQueue('ordered')).toMatchObject({
      messageCount: 0,
      consumerCount: 1,
    });
  });

  it('keeps all properties, typed headers, and a body of many frames', async () => {
    const channel = await withQueue('a name with spaces / ü');
    const properties = {
      contentType: 'image/png',
      contentEncoding: 'gzip',
      deliveryMode: 2,
      priority: 7,
      correlationId: 'c-1',
      replyTo: 'answers',
      expiration: '600000',
      messageId: 'm-1',
      timestamp: 1_700_000_000,
      type: 'picture',
      appId: 'camera',
      headers: {
        text: 'ä',
        small: 3,
        large: 2 ** 40,
        real: 1.5,
        yes: true,
        nothing: null,
        bytes: Buffer.of(0, 255),
        'amqp.body': 'mine',
        nested: { list: [1, 'two', { three: 3 }] },
        price: { '!': 'decimal', value: { places: 2, digits: 1999 } },
      },
    };
    const body = Buffer.alloc(3 * 1024 * 1024, 'abc\xff');
    channel.sendToQueue('a name with spaces / ü', body, properties);
    const message = (await channel.get('a name with spaces / ü')) as GetMessage;
    expect(message.properties).toEqual(properties);
    expect(message.fields).toMatchObject({
      exchange: '',
      routingKey: 'a name with spaces / ü',
      messageCount: 0,
    });
    expect(message.content.equals(body)).toBe(true);
    expect(await channel.get('a name with spaces / ü')).toBe(false);
  });

  it('gives a consumer no more than its prefetch, and gives its messages to another one when it dies', async () => {
    const [first, second] = [await withQueue('work'), await withQueue('work')];
    await first.prefetch(3);
    await send(first, 'work', numbered(10));
    const held = await collect(first, 'work', {});
    await expect.poll(() => held.length).toBe(3);
    const others = await collect(second, 'work');
    await expect.poll(() => others.length).toBe(7);
    first.ack(held[0]!);
    await first.close();
    await expect.poll(() => textsOf(others).slice(7)).toEqual(['1', '2']);
    expect(others.map((it) => it.fields.redelivered).slice(6)).toEqual([false, true, true]);
    expect(held).toHaveLength(3);
  });

  it('delivers a message again as often as it is given back', async () => {
    const channel = await withQueue('again');
    await send(channel, 'again', ['stubborn']);
    let deliveries = 0;
    await channel.consume('again', (it) =>
      ++deliveries < 30 ? channel.nack(it!) : channel.ack(it!),
    );
    await expect.poll(() => deliveries).toBe(30);
  });

  it('does not lose a message that reaches the delivery limit of its share group', async () => {
    const { admin } = kafkaAt(broker().bootstrap);
    await send(await withQueue('endangered'), 'endangered', ['precious']);
    for (let attempt = 0; attempt < 4; attempt++) {
      const channel = await channelAt(broker().amqp);
      const messages = await collect(channel, 'endangered', {});
      await expect.poll(() => textsOf(messages)).toEqual(['precious']);
      await channel.close();
      await expect.poll(async () => (await admin.describeGroup('endangered')).members).toEqual([]);
    }
  });

  it('is purged and deleted, and its consumers are told', async () => {
    const channel = await withQueue('doomed');
    await send(channel, 'doomed', ['a', 'b']);
    expect(await channel.purgeQueue('doomed')).toEqual({ messageCount: 2 });
    await send(channel, 'doomed', ['c']);
    const received: (string | undefined)[] = [];
    await channel.consume('doomed', (it) => received.push(it?.content.toString()), { noAck: true });
    await expect.poll(() => received).toEqual(['c']);
    await channel.deleteQueue('doomed');
    await expect.poll(() => received).toEqual(['c', undefined]);
    await channel.assertQueue('doomed');
    await send(channel, 'doomed', ['reborn']);
    const messages = await collect(channel, 'doomed');
    await expect.poll(() => textsOf(messages)).toEqual(['reborn']);
  });

  it.each(['ack', 'reject', 'requeue'])(
    'is not affected by the %s of a message from a deleted queue with its name',
    async (how) => {
      const name = `replaced-${how}`;
      const late = await withQueue(name);
      await send(late, name, ['old']);
      const old = (await late.get(name)) as GetMessage;
      await late.deleteQueue(name);
      const other = await withQueue(name);
      await send(other, name, ['new']);
      expect(await other.get(name)).toMatchObject({ content: Buffer.from('new') });
      const received = await collect(late, name);
      if (how === 'ack') late.ack(old);
      else late.reject(old, how === 'requeue');
      await send(late, name, ['later']);
      await expect.poll(() => textsOf(received)).toEqual(['later']);
      await other.close();
      await expect.poll(() => textsOf(received)).toEqual(['later', 'new']);
    },
  );

  it('belongs to one connection if it is exclusive, and leaves no topic and no group behind', async () => {
    const { admin } = kafkaAt(broker().bootstrap);
    const connection = await connect091(broker().amqp);
    const owner = await channelAt(connection);
    const { queue } = await owner.assertQueue('', { exclusive: true });
    const messages = await collect(owner, queue);
    const other = await channelAt(broker().amqp);
    await send(other, queue, ['reply']);
    await expect.poll(() => textsOf(messages)).toEqual(['reply']);
    await expect(other.consume(queue, () => {})).rejects.toMatchObject({ code: 405 });
    await connection.close();
    expect((await admin.listTopics()).map((it) => it.name)).not.toContain(queue);
    await expect.poll(async () => JSON.stringify(await admin.listGroups())).not.toContain(queue);
  });

  it('ends with its last consumer if it is auto-delete', async () => {
    const channel = await withQueue('short-lived', { autoDelete: true });
    await channel.cancel((await channel.consume('short-lived', () => {})).consumerTag);
    await expect(channel.checkQueue('short-lived')).rejects.toMatchObject({ code: 404 });
  });

  it.each([
    ['other properties', { durable: false }, /exists with durable true/],
    ['an argument of streams', { arguments: { 'x-max-age': '1D' } }, /only a stream/],
    ['a negative time to live', { messageTtl: -1 }, /x-message-ttl must be/],
  ])('is refused with %s', async (_, options, message) => {
    await expect((await withQueue('strict')).assertQueue('strict', options)).rejects.toThrow(
      message,
    );
  });

  it('closes only the channel after a wrong delivery tag or a message that is too large', async () => {
    const connection = await connect091(broker().amqp);
    const [one, two] = [await channelAt(connection), await channelAt(connection)];
    one.ack({ fields: { deliveryTag: 7 } } as GetMessage);
    expect((await once(one, 'error'))[0]).toMatchObject({ code: 406 });
    two.sendToQueue('any', Buffer.alloc(17 * 1024 * 1024));
    expect(String((await once(two, 'error'))[0])).toMatch(/at most 16777216/);
    await (await channelAt(connection)).assertQueue('any');
  });
});

describe('dead letters', () => {
  const toGraveyard = { deadLetterExchange: '', deadLetterRoutingKey: 'graveyard' };

  it('come from rejected messages, expired messages and messages over the delivery limit', async () => {
    const channel = await withQueue('graveyard');
    const dead = await collect(channel, 'graveyard');
    await channel.assertQueue('rejecting', toGraveyard);
    await channel.consume('rejecting', (it) => channel.reject(it!, false));
    await channel.assertQueue('limited', { ...toGraveyard, arguments: { 'x-delivery-limit': 2 } });
    let attempts = 0;
    await channel.consume('limited', (it) => (attempts++, channel.nack(it!)));
    await channel.assertQueue('waiting', { ...toGraveyard, messageTtl: 300 });
    await channel.assertQueue('patient', toGraveyard);
    for (const queue of ['rejecting', 'limited', 'waiting']) await send(channel, queue, [queue]);
    await send(channel, 'patient', ['patient'], { expiration: '100' });
    await send(channel, 'patient', ['stays']);
    await expect.poll(() => dead.length).toBe(4);
    const deaths = dead.map(({ content, properties }) => [
      String(content),
      properties.headers!['x-death']![0],
    ]);
    expect(Object.fromEntries(deaths)).toMatchObject({
      rejecting: {
        reason: 'rejected',
        queue: 'rejecting',
        count: 1,
        'routing-keys': ['rejecting'],
      },
      limited: { reason: 'delivery_limit' },
      waiting: { reason: 'expired' },
      patient: { reason: 'expired', 'original-expiration': '100' },
    });
    expect(attempts).toBe(3);
    expect(String(((await channel.get('patient')) as GetMessage).content)).toBe('stays');
  });
});
