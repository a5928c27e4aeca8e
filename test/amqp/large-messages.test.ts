/** Tests with real clients what the conversion of large messages means for the other consumers. */
import { once } from 'node:events';
import type rhea from 'rhea';
import { describe, expect, it } from 'vitest';
import {
  channelAt,
  collect,
  connect1,
  numbered,
  receive1,
  send,
  send1,
  textsOf,
  useBroker,
} from './setup.ts';

const broker = useBroker();
const PATIENT = { timeout: 30_000 };
const MANY = Array.from({ length: 20_000 }, () => true);
const LARGE = { headers: { many: MANY } };
const BACKLOG = numbered(20);
const FEW = ['a', 'b', 'c'];

async function expectFairOrder(arrivals: readonly string[]): Promise<void> {
  await expect.poll(() => arrivals.length, PATIENT).toBe(BACKLOG.length + FEW.length);
  expect(arrivals.filter((it) => BACKLOG.includes(it))).toEqual(BACKLOG);
  expect(arrivals.filter((it) => FEW.includes(it))).toEqual(FEW);
  expect(arrivals.slice(0, arrivals.indexOf('c'))).not.toContain('16');
}

describe.each(['small', 'large'])('a backlog of large messages and a few %s ones', (size) => {
  it.each([
    ['queues', 'queues'],
    ['queues', 'topics'],
    ['topics', 'queues'],
    ['topics', 'topics'],
  ])('share a connection of AMQP 1.0, from %s and %s', async (firstKind, secondKind) => {
    const connection = await connect1(broker().amqp);
    const arrivals: string[] = [];
    const linkWith = async (kind: string, ids: readonly string[], body: unknown) => {
      const address = `/${kind}/${firstKind}-${secondKind}-${size}-${ids.length}`;
      const source = { address, durable: kind === 'topics' ? 2 : 0 };
      const { receiver } = await receive1(connection, { name: address, source, credit_window: 0 });
      // Starting to read can take as long as the whole backlog.
      receiver.add_credit(1);
      await Promise.all([once(receiver, 'message'), send1(connection, address, [{ body: 0 }])]);
      receiver.on('message', ({ message }) => arrivals.push(message.message_id));
      const messages = ids.map((message_id) => ({ message_id, body }));
      await send1(connection, address, messages);
      return receiver;
    };
    const first = await linkWith(firstKind, BACKLOG, MANY);
    const second = await linkWith(secondKind, FEW, size === 'large' ? MANY : 'tea');
    first.add_credit(100);
    await once(first, 'message');
    second.add_credit(10);
    second.drain_credit();
    await once(second, 'receiver_drained');
    await expectFairOrder(arrivals);
  });

  it.each([
    ['classic', 'classic'],
    ['classic', 'stream'],
    ['stream', 'classic'],
    ['stream', 'stream'],
  ])('share a connection of AMQP 0-9-1, from a %s and a %s queue', async (...types) => {
    const channel = await channelAt(broker().amqp);
    const arrivals: string[] = [];
    // Starting to read can take as long as the whole backlog. So each consumer first gets a message, which it keeps.
    const consume = async (type: string, name: string): Promise<string> => {
      const queue = `${types.join('-')}-${size}-${name}`;
      let hasStarted = false;
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } });
      await send(channel, queue, ['kept']);
      await channel.consume(
        queue,
        (it) => {
          if (!hasStarted) return void (hasStarted = true);
          arrivals.push(String(it!.content));
          channel.ack(it!);
        },
        type === 'stream' ? { arguments: { 'x-stream-offset': 'first' } } : {},
      );
      await expect.poll(() => hasStarted, PATIENT).toBe(true);
      return queue;
    };
    await channel.prefetch(2, true);
    const backlog = await consume(types[0], 'backlog');
    const few = await consume(types[1], 'few');
    await send(channel, few, FEW, size === 'large' ? LARGE : {});
    await send(channel, backlog, BACKLOG, LARGE);
    await channel.prefetch(0, true);
    await expectFairOrder(arrivals);
  });
});

it('delivers large messages while small ones compete for the prefetch of their channel', async () => {
  const channel = await channelAt(broker().amqp);
  for (const queue of ['slow', 'endless']) await channel.assertQueue(queue);
  await send(channel, 'slow', FEW, LARGE);
  await send(channel, 'endless', numbered(5));
  await channel.prefetch(1, true);
  const arrivals: string[] = [];
  await channel.consume('slow', (it) => {
    arrivals.push(String(it!.content));
    channel.ack(it!);
  });
  await channel.consume('endless', (it) => {
    if (arrivals.length < FEW.length) setTimeout(() => channel.nack(it!), 20);
  });
  await expect.poll(() => arrivals, PATIENT).toEqual(FEW);
});

it('sends the large and small messages of several links through a small window', async () => {
  const sender = await connect1(broker().amqp);
  const bodies = [MANY, Buffer.alloc(100_000), 'tea'];
  const messagesOf = (body: unknown): rhea.Message[] =>
    numbered(6).map((message_id) => ({ message_id, body }));
  for (const [at, body] of bodies.entries())
    await send1(sender, `/queues/narrow-${at}`, messagesOf(body));
  const connection = await connect1(broker().amqp, {
    max_frame_size: 1024,
    session_buffer_size: 8,
  });
  const links = await Promise.all(
    bodies.map((_, at) => receive1(connection, `/queues/narrow-${at}`)),
  );
  await expect
    .poll(() => links.map((it) => it.contexts.map(({ message }) => message!.message_id)), PATIENT)
    .toEqual(bodies.map(() => numbered(6)));
});

it('moves large and small dead letters in order, with all their headers', async () => {
  const channel = await channelAt(broker().amqp);
  await channel.assertQueue('graveyard');
  await channel.assertQueue('fatal', { deadLetterExchange: '', deadLetterRoutingKey: 'graveyard' });
  await send(channel, 'fatal', ['large'], LARGE);
  await send(channel, 'fatal', ['small']);
  const doomed = await collect(channel, 'fatal', {});
  await expect.poll(() => doomed.length, PATIENT).toBe(2);
  channel.nack(doomed[1]!, true, false);
  const dead = await collect(channel, 'graveyard');
  await expect.poll(() => textsOf(dead), PATIENT).toEqual(['large', 'small']);
  expect(dead[0]!.properties.headers).toMatchObject({
    many: MANY,
    'x-death': [{ reason: 'rejected', queue: 'fatal', count: 1 }],
  });
  expect(await channel.checkQueue('fatal')).toMatchObject({ messageCount: 0 });
});

it('gives a message to another consumer if the first one leaves while it is decoded', async () => {
  const [leaving, staying] = [await channelAt(broker().amqp), await channelAt(broker().amqp)];
  const ids = numbered(6);
  const many = [...MANY, ...MANY];
  await staying.assertQueue('left');
  const sender = await connect1(broker().amqp);
  const messages = ids.map((body) => ({ body, application_properties: { many } }));
  await send1(sender, '/queues/left', messages);
  // When one message arrives, the server is decoding the next one.
  const seen: string[] = [];
  await new Promise((resolve) => {
    const leave = (): void => resolve(leaving.cancel('leaving'));
    void leaving.consume('left', (it) => seen.push(String(it!.content)) === 1 && leave(), {
      consumerTag: 'leaving',
      noAck: true,
    });
  });
  expect(seen.length).toBeLessThan(ids.length);
  const rest = await collect(staying, 'left');
  await expect.poll(() => [...seen, ...textsOf(rest)], PATIENT).toEqual(ids);
  expect(rest.filter(({ fields }) => fields.redelivered)).toEqual([]);
});
