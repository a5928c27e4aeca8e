/** Tests queues, topics and subscriptions with rhea, an AMQP 1.0 client library. */
import { once } from 'node:events';
import rhea from 'rhea';
import { describe, expect, it } from 'vitest';
import WebSocket from 'ws';
import {
  channelAt,
  collect,
  connect1,
  headersOf,
  kafkaAt,
  numbered,
  receive1,
  send1,
  useBroker,
} from './setup.ts';

const broker = useBroker();
const messagesOf = (bodies: readonly unknown[]): rhea.Message[] => bodies.map((body) => ({ body }));
const { types } = rhea;
const startAt = (address: string, start: unknown): rhea.ReceiverOptions => ({
  source: {
    address,
    filter: { start: types.wrap_described(start, 'rabbitmq:stream-offset-spec') },
  },
});

it.each(['/queues/mixed', '/topics/mixed-topic'])(
  'keeps large and small messages of %s in order',
  async (address) => {
    const connection = await connect1(broker().amqp);
    const many = numbered(5_000);
    const sent = numbered(12).map((id, at) => ({
      body: at % 3 === 0 ? [id, ...many] : id,
      application_properties: { id, more: at % 2 === 0 ? many : 'few' },
    }));
    const { contexts } = await receive1(
      connection,
      address.includes('topics') ? startAt(address, 'first') : address,
    );
    expect(await send1(connection, address, sent)).toEqual(sent.map(() => 'accepted'));
    await expect.poll(() => contexts.length).toBe(sent.length);
    const got = contexts.map(({ message }) => ({
      body: message!.body,
      application_properties: message!.application_properties,
    }));
    expect(got).toEqual(sent);
  },
);

describe('a queue', () => {
  it('is shared among its receivers', async () => {
    const connection = await connect1(broker().amqp);
    const receivers = [
      await receive1(connection, '/queues/shared'),
      await receive1(connection, 'shared'),
    ];
    const outcomes = await send1(connection, '/queues/shared', messagesOf(numbered(5_000)));
    expect(new Set(outcomes)).toEqual(new Set(['accepted']));
    await expect.poll(() => receivers.flatMap((it) => it.bodies()).length).toBe(5_000);
    expect(receivers.flatMap((it) => it.bodies()).sort()).toEqual(numbered(5_000).sort());
    for (const { contexts } of receivers) expect(contexts.length).toBeGreaterThan(100);
  });

  it('follows the outcomes accepted, released, modified and rejected, and the end of a link', async () => {
    const connection = await connect1(broker().amqp);
    const sent = ['accepted', 'released', 'modified', 'rejected', 'unsettled'];
    await send1(connection, '/queues/outcomes', messagesOf(sent));
    const first = await receive1(connection, {
      source: '/queues/outcomes',
      autoaccept: false,
      credit_window: 0,
    });
    first.receiver.add_credit(5);
    await expect.poll(first.bodies).toEqual(sent);
    const [accepted, released, modified, rejected] = first.contexts.map((it) => it.delivery!);
    // rhea joins the first two outcomes of a turn into one frame, even if they differ.
    for (const settle of [
      () => accepted!.accept(),
      () => released!.release(),
      () => modified!.modified({ delivery_failed: true }),
      () => rejected!.reject(),
    ]) {
      settle();
      await new Promise(setImmediate);
    }
    first.receiver.detach();
    await once(first.receiver, 'receiver_close');
    const second = await receive1(connection, '/queues/outcomes');
    await expect.poll(second.bodies).toEqual(['released', 'modified', 'unsettled']);
    expect(second.contexts.map((it) => it.message!.delivery_count ?? 0)).toEqual([0, 1, 1]);
  });

  it('gives back the credit of a receiver that drains it', async () => {
    const connection = await connect1(broker().amqp);
    await send1(connection, '/queues/drained', messagesOf(['a', 'b']));
    const { receiver, bodies } = await receive1(connection, {
      source: '/queues/drained',
      credit_window: 0,
    });
    receiver.add_credit(10);
    receiver.drain_credit();
    await once(receiver, 'receiver_drained');
    await expect.poll(() => (receiver.add_credit(1), bodies())).toEqual(['a', 'b']);
  });

  it('keeps the messages that a selector refuses for other receivers', async () => {
    const connection = await connect1(broker().amqp);
    const messages = [1, 20, 3, 40].map((total) => ({
      body: total,
      application_properties: { total },
    }));
    await send1(connection, '/queues/selected', messages);
    const large = await receive1(connection, {
      source: { address: '/queues/selected', filter: rhea.filter.selector('total > 10') },
    });
    await expect.poll(large.bodies).toEqual([20, 40]);
    await expect.poll((await receive1(connection, '/queues/selected')).bodies).toEqual([1, 3]);
  });

  it('carries a message of many frames in both directions, through a small window', async () => {
    const connection = await connect1(broker().amqp, {
      max_frame_size: 1024,
      session_buffer_size: 64,
    });
    const bytes = Buffer.alloc(2 * 1024 * 1024, 'frames');
    const { bodies } = await receive1(connection, '/queues/large');
    await send1(connection, '/queues/large', messagesOf([bytes, 'after']));
    await expect.poll(() => bodies().length).toBe(2);
    expect(bytes.equals(bodies()[0] as Buffer)).toBe(true);
  });
});

describe('a topic', () => {
  it('is read from now on, from its start, from an offset and from a time', async () => {
    const { admin, producer } = kafkaAt(broker().bootstrap);
    await admin.createTopic({ name: 'history' });
    const nowMs = Date.now();
    const records = ['a', 'b', 'c'].map((it, n) => ({
      value: Buffer.from(it),
      timestampMs: nowMs - 3_000 + n * 1_000,
    }));
    await producer.send('history', records);
    const connection = await connect1(broker().amqp);
    const readers = [await receive1(connection, '/topics/history')];
    for (const start of ['first', types.wrap_ulong(1), new Date(nowMs - 1_500)])
      readers.push(await receive1(connection, startAt('/topics/history', start)));
    await send1(connection, '/topics/history', messagesOf(['d']));
    await expect
      .poll(() => readers.map((it) => it.bodies().join('')))
      .toEqual(['d', 'abcd', 'bcd', 'cd']);
    expect(readers[0]!.contexts[0]!.message!.message_annotations).toMatchObject({
      'x-stream-offset': 3,
    });
  });

  it('keeps the messages of a durable subscription until it is closed', async () => {
    const subscription = { name: 'audit', source: { address: '/topics/durable', durable: 2 } };
    const connection = await connect1(broker().amqp);
    const leave = async (receiver: rhea.Receiver, how: 'detach' | 'close'): Promise<void> => {
      await new Promise(setImmediate);
      receiver[how]();
      await once(receiver, 'receiver_close');
      await new Promise(setImmediate);
    };
    await send1(connection, '/topics/durable', messagesOf(['before']));
    const first = await receive1(connection, subscription);
    await send1(connection, '/topics/durable', messagesOf(['seen']));
    await expect.poll(first.bodies).toEqual(['seen']);
    await leave(first.receiver, 'detach');
    await send1(connection, '/topics/durable', messagesOf(['kept']));
    const second = await receive1(connection, subscription);
    await expect.poll(second.bodies).toEqual(['kept']);
    await leave(second.receiver, 'close');
    await send1(connection, '/topics/durable', messagesOf(['missed']));
    const third = await receive1(connection, subscription);
    await send1(connection, '/topics/durable', messagesOf(['new']));
    await expect.poll(third.bodies).toEqual(['new']);
  });

  it('shows a message to Kafka clients as a value and headers, and takes it back with its types', async () => {
    const { producer, read } = kafkaAt(broker().bootstrap);
    const connection = await connect1(broker().amqp);
    const { contexts } = await receive1(connection, '/topics/typed');
    const message = {
      message_id: 'm-1',
      group_id: 'key',
      subject: 'order',
      application_properties: { at: new Date(5_000), total: types.wrap_long(12) },
      body: { name: 'tea', sizes: [types.wrap_int(1), 2.5] },
    };
    await send1(connection, '/topics/typed', [message]);
    const [record] = await read('typed');
    expect(String(Buffer.from(record!.value!))).toBe('{"name":"tea","sizes":[1,2.5]}');
    expect(headersOf(record!)).toMatchObject({ 'amqp.message-id': 'm-1', at: '5000', total: '12' });
    await producer.send('typed', [record!, { value: Buffer.of(0xff) }]);
    await expect.poll(() => contexts.length).toBe(3);
    expect(contexts[1]!.message).toMatchObject({
      ...message,
      application_properties: { at: new Date(5_000), total: 12 },
      body: { name: 'tea', sizes: [1, 2.5] },
    });
    expect(contexts[2]!.message!.body).toMatchObject({ typecode: 0x75, content: Buffer.of(0xff) });
  });
});

describe('a connection', () => {
  it('gets a reply at a dynamic node, from a client of AMQP 0-9-1', async () => {
    const channel = await channelAt(broker().amqp);
    await channel.assertQueue('questions');
    await channel.bindQueue('questions', 'amq.topic', 'ask.*');
    const questions = await collect(channel, 'questions');
    const connection = await connect1(broker().amqp);
    const replies = await receive1(connection, {
      source: { dynamic: true },
    } as rhea.ReceiverOptions);
    const reply_to = replies.receiver.source.address;
    const sent = ['/exchanges/amq.topic/ask.me', '/exchanges/amq.topic/other'].map((to) => ({
      to,
      reply_to,
      body: 'why?',
    }));
    expect((await send1(connection, undefined, sent)).sort()).toEqual(['accepted', 'released']);
    await expect.poll(() => questions.map((it) => String(it.content))).toEqual(['why?']);
    channel.sendToQueue(questions[0]!.properties.replyTo, Buffer.from('because'));
    await expect.poll(replies.bodies).toMatchObject([{ content: Buffer.from('because') }]);
  });

  it.each([
    ['/nowhere/x', undefined, /is invalid: use \/queues\/NAME/],
    ['/queues/__consumer_offsets', undefined, /is reserved/],
    ['/queues/q', rhea.filter.selector('total >'), /a name or a value is expected at the end/],
  ])('refuses a link to %s with the reason, and stays usable', async (address, filter, reason) => {
    const connection = await connect1(broker().amqp);
    const refused = receive1(connection, { source: { address, ...(filter && { filter }) } });
    await expect(refused).rejects.toMatchObject({ description: expect.stringMatching(reason) });
    expect(await send1(connection, '/queues/q', messagesOf(['fine']))).toEqual(['accepted']);
  });

  it('works over WebSocket', async () => {
    const url = broker().websocket.replace('/kafka', '/amqp');
    const connection_details = rhea.websocket_connect(WebSocket)(url, ['amqp'], {});
    const connection = await connect1(broker().amqp.replace(/\d+$/, '1'), { connection_details });
    const { bodies } = await receive1(connection, '/topics/pages');
    await send1(connection, '/topics/pages', messagesOf(['hello']));
    await expect.poll(bodies).toEqual(['hello']);
  });
});
