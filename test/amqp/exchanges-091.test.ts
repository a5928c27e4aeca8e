/**
 * Tests AMQP exchanges, which route messages to queues. The tests use amqplib, an AMQP 0-9-1 client. They also check
 * that amqplib and a Kafka client can use the same topic.
 */
import { once } from 'node:events';
import type { ConfirmChannel } from 'amqplib';
import { describe, expect, it } from 'vitest';
import { channelAt, collect, headersOf, kafkaAt, send, textsOf, useBroker } from './setup.ts';

const broker = useBroker();

/** Binds a new queue. The returned function takes all messages that the queue has got. */
async function bound(
  channel: ConfirmChannel,
  exchange: string,
  keys: readonly string[],
  table?: object,
) {
  const { queue } = await channel.assertQueue('', { exclusive: true });
  for (const key of keys) await channel.bindQueue(queue, exchange, key, table);
  const messages = await collect(channel, queue);
  return async (): Promise<string[]> => {
    await send(channel, queue, ['end']);
    await expect.poll(() => textsOf(messages).at(-1)).toBe('end');
    return textsOf(messages.splice(0)).slice(0, -1);
  };
}

const publish = (channel: ConfirmChannel, exchange: string, keys: readonly string[]): void =>
  keys.forEach((key) => channel.publish(exchange, key, Buffer.from(key)));

describe('an exchange', () => {
  it('routes by patterns, and gives each queue a message once', async () => {
    const channel = await channelAt(broker().amqp);
    await channel.assertExchange('animals', 'topic');
    const orange = await bound(channel, 'animals', ['*.orange.*']);
    const lazy = await bound(channel, 'animals', ['lazy.#', '#.rabbit']);
    publish(channel, 'animals', [
      'lazy.orange.rabbit',
      'quick.orange.fox',
      'lazy',
      'a.orange.b.c',
      '',
    ]);
    expect(await orange()).toEqual(['lazy.orange.rabbit', 'quick.orange.fox']);
    expect(await lazy()).toEqual(['lazy.orange.rabbit', 'lazy']);
  });

  it('routes by headers', async () => {
    const channel = await channelAt(broker().amqp);
    const all = await bound(channel, 'amq.headers', [''], {
      'x-match': 'all',
      format: 'pdf',
      pages: 2,
    });
    const any = await bound(channel, 'amq.headers', [''], {
      'x-match': 'any',
      format: 'pdf',
      pages: 2,
    });
    const sent = { both: { format: 'pdf', pages: 2 }, one: { pages: 2 }, none: { pages: 3 } };
    for (const [text, headers] of Object.entries(sent))
      channel.publish('amq.headers', '', Buffer.from(text), { headers });
    expect(await all()).toEqual(['both']);
    expect(await any()).toEqual(['both', 'one']);
  });

  it('passes messages to other exchanges, also in a cycle, and to its alternate exchange', async () => {
    const channel = await channelAt(broker().amqp);
    await channel.assertExchange('rest', 'fanout');
    await channel.assertExchange('second', 'fanout');
    await channel.assertExchange('first', 'direct', { alternateExchange: 'rest' });
    await channel.bindExchange('second', 'first', 'known');
    await channel.bindExchange('first', 'second', '');
    const [known, rest] = [
      await bound(channel, 'second', ['']),
      await bound(channel, 'rest', ['']),
    ];
    publish(channel, 'first', ['known', 'unknown']);
    await channel.unbindExchange('second', 'first', 'known');
    publish(channel, 'first', ['known']);
    expect(await known()).toEqual(['known']);
    expect(await rest()).toEqual(['unknown', 'known']);
  });

  it('returns a mandatory message that no queue gets, and closes the channel if it does not exist', async () => {
    const channel = await channelAt(broker().amqp);
    channel.publish('amq.direct', 'nowhere', Buffer.from('lost'), { mandatory: true });
    expect((await once(channel, 'return'))[0].fields).toMatchObject({
      replyCode: 312,
      routingKey: 'nowhere',
    });
    channel.publish('missing', '', Buffer.from('lost'));
    expect((await once(channel, 'error'))[0]).toMatchObject({ code: 404 });
  });

  it('answers through amq.rabbitmq.reply-to', async () => {
    const [client, server] = [await channelAt(broker().amqp), await channelAt(broker().amqp)];
    await server.assertQueue('calls');
    await server.consume('calls', (it) =>
      server.sendToQueue(it!.properties.replyTo, it!.content.reverse()),
    );
    const replies = await collect(client, 'amq.rabbitmq.reply-to');
    await send(client, 'calls', ['ping'], { replyTo: 'amq.rabbitmq.reply-to' });
    await expect.poll(() => textsOf(replies)).toEqual(['gnip']);
  });
});

describe('a Kafka topic', () => {
  it('takes messages from an exchange, and is read as a queue or as a stream', async () => {
    const { admin, producer, read } = kafkaAt(broker().bootstrap);
    await admin.createTopic({ name: 'orders' });
    const headers = [{ key: 'region', value: Buffer.from('EU') }];
    await producer.send('orders', {
      key: Buffer.from('k'),
      value: Buffer.from('from Kafka'),
      headers,
    });
    const channel = await channelAt(broker().amqp);
    await channel.bindQueue('orders', 'amq.direct', 'order');
    channel.publish('amq.direct', 'order', Buffer.from('from AMQP'), {
      headers: { total: 1000, 'x-group-id': 'a' },
    });
    await channel.waitForConfirms();
    const [, record] = await read('orders');
    expect([record!.key, record!.value].map((it) => String(Buffer.from(it!)))).toEqual([
      'a',
      'from AMQP',
    ]);
    expect(headersOf(record!)).toEqual({
      total: '1000',
      'amqp.body': 'data',
      'amqp.types': '{"total":"short"}',
      'amqp.annotation.x-exchange': 'amq.direct',
      'amqp.annotation.x-routing-key': 'order',
    });
    const queued = await collect(channel, 'orders');
    const streamed = await collect(channel, 'orders', {
      noAck: true,
      arguments: { 'x-stream-offset': 1 },
    });
    await expect
      .poll(() => [queued, streamed].map(textsOf))
      .toEqual([['from Kafka', 'from AMQP'], ['from AMQP']]);
    expect(queued[0]!.properties.headers).toEqual({ region: 'EU', 'x-group-id': 'k' });
  });
});
