/** Tests that the arguments of queues, exchanges and consumers have their effect, and what happens when a queue ends. */
import { once } from 'node:events';
import type { ConfirmChannel, GetMessage, Options } from 'amqplib';
import type rhea from 'rhea';
import { describe, expect, it } from 'vitest';
import { until } from '../support/until.ts';
import {
  channelAt,
  collect,
  connect091,
  connect1,
  kafkaAt,
  numbered,
  receive1,
  send,
  textsOf,
  useBroker,
} from './setup.ts';

const broker = useBroker();
const QUORUM = { 'x-queue-type': 'quorum' };
const STREAM = { 'x-queue-type': 'stream' };

async function withQueue(name: string, args: object = {}, options: Options.AssertQueue = {}) {
  const channel = await channelAt(await connect091(broker().amqp, { noDelay: true }));
  await channel.assertQueue(name, { ...options, arguments: args });
  return channel;
}

const deadTo = (queue: string): object => ({
  'x-dead-letter-exchange': '',
  'x-dead-letter-routing-key': queue,
});

async function exists(queue: string): Promise<boolean> {
  const connection = await connect091(broker().amqp);
  const found = await (await channelAt(connection)).checkQueue(queue).catch(() => undefined);
  await connection.close();
  return found !== undefined;
}

/** Gives the only message back until the queue no longer has it, but at most 25 times. Returns the deliveries. */
async function poison(channel: ConfirmChannel, queue: string): Promise<number> {
  await send(channel, queue, ['poison']);
  let deliveries = 0;
  for (let message; deliveries < 25 && (message = await channel.get(queue)); deliveries++)
    channel.reject(message, true);
  await channel.purgeQueue(queue);
  return deliveries;
}

describe('a queue that ends', () => {
  it('stays beyond x-expires until its expired messages are moved, and at-least-once waits for a route', async () => {
    const { admin } = kafkaAt(broker().bootstrap);
    const isGone = async (topic: string): Promise<boolean> =>
      (await admin.listTopics()).every(({ name }) => name !== topic);
    const channel = await withQueue('delay', {
      ...deadTo('due'),
      'x-message-ttl': 1,
      'x-expires': 1_500,
      'x-dead-letter-strategy': 'at-least-once',
      'x-overflow': 'reject-publish',
    });
    await send(channel, 'delay', numbered(20));
    await channel.assertQueue('hourglass', { expires: 2_000 });
    await until(() => isGone('hourglass'));
    expect(await isGone('delay')).toBe(false);
    await channel.assertQueue('due');
    const due = await collect(channel, 'due');
    await until(() => isGone('delay'));
    await expect.poll(() => textsOf(due).sort()).toEqual(numbered(20).sort());
  });

  it.each(['autoDelete', 'exclusive', 'deleted'])(
    'first moves its rejected messages: %s',
    async (name) => {
      const watcher = await withQueue(`${name}-dead`);
      const connection = await connect091(broker().amqp);
      const channel = await channelAt(connection);
      await channel.assertQueue(name, { [name]: true, arguments: deadTo(`${name}-dead`) });
      await send(channel, name, numbered(2_000));
      const held = await collect(channel, name, {});
      await until(() => held.length === 2_000);
      channel.nackAll(false);
      if (name === 'deleted') await channel.deleteQueue(name);
      await channel.close();
      await connection.close();
      await until(async () => !(await exists(name)));
      expect((await watcher.checkQueue(`${name}-dead`)).messageCount).toBe(2_000);
    },
  );

  it('keeps its dead letters when a client asks for it after its last consumer has left', async () => {
    const args = {
      ...deadTo('asked-dead'),
      'x-dead-letter-strategy': 'at-least-once',
      'x-overflow': 'reject-publish',
    };
    const channel = await withQueue('asked', args, { autoDelete: true });
    await send(channel, 'asked', ['rejected']);
    const held = await collect(channel, 'asked', {});
    await until(() => held.length === 1);
    // The first attempt to move the message fails, so it is still in the queue when the client asks.
    channel.nackAll(false);
    const closed = channel.close();
    const watcher = await withQueue('asked-dead');
    await until(async () => !(await exists('asked')));
    await closed;
    expect((await watcher.checkQueue('asked-dead')).messageCount).toBe(1);
  });
});

describe('a binding that is gone', () => {
  it('can be removed, whichever end is missing, but not added', async () => {
    const channel = await withQueue('present');
    await channel.unbindQueue('absent', 'amq.topic', 'key');
    await channel.unbindQueue('present', 'absent', 'key');
    await channel.unbindExchange('absent', 'amq.topic', 'key');
    await channel.unbindExchange('amq.topic', 'absent', 'key');
    await expect(channel.bindQueue('absent', 'amq.topic', '')).rejects.toMatchObject({ code: 404 });
  });

  it('can be searched and removed with AMQP 1.0', async () => {
    const connection = await connect1(broker().amqp);
    const address = '/management';
    const answers = await receive1(connection, { name: 'pair', source: { address } });
    const sender = connection.open_sender({ name: 'pair', target: { address } });
    await once(sender, 'sendable');
    for (const [subject, to] of [
      ['GET', '/bindings?src=amq.topic&dstq=absent&key=k'],
      ['DELETE', '/bindings/src=amq.topic;dstq=absent;key=k;args='],
      ['DELETE', '/bindings/src=amq.topic;dste=absent;key=k;args='],
      ['POST', '/bindings/src=amq.topic;dstq=absent;key=k;args='],
    ] as const)
      sender.send({ subject, to, body: null });
    await until(() => answers.contexts.length === 4);
    const statuses = answers.contexts.map(({ message }) => message!.subject);
    expect(statuses).toEqual(['200', '204', '204', '404']);
  });
});

describe('a quorum queue', () => {
  it('gives up a message after 20 more deliveries, unless it has no limit', async () => {
    const channel = await withQueue('poisoned');
    await channel.assertQueue('limited', { arguments: { ...QUORUM, ...deadTo('poisoned') } });
    await channel.assertQueue('endless', { arguments: { ...QUORUM, 'x-delivery-limit': -1 } });
    await channel.assertQueue('endless', { arguments: QUORUM });
    expect([await poison(channel, 'limited'), await poison(channel, 'endless')]).toEqual([21, 25]);
    const dead = await collect(channel, 'poisoned');
    await expect
      .poll(() => dead.map(({ properties }) => properties.headers!['x-first-death-reason']))
      .toEqual(['delivery_limit']);
  });

  it('of an earlier version gets the limit only when it is declared again', async () => {
    const { admin, producer } = kafkaAt(broker().bootstrap);
    const channel = await withQueue('opens-the-definitions');
    await admin.createTopic({ name: 'earlier', partitions: 1 });
    const definition = {
      kind: 'queue',
      name: 'earlier',
      isDurable: true,
      isAutoDelete: false,
      settings: {},
      isQuorum: true,
      topic: 'earlier',
      declaredBy: { name: 'ANONYMOUS', host: '127.0.0.1' },
    };
    await producer.send('__amqp_definitions', {
      key: Buffer.from('queue/earlier'),
      value: Buffer.from(JSON.stringify(definition)),
    });
    expect(await poison(channel, 'earlier')).toBe(25);
    await channel.assertQueue('earlier', { arguments: QUORUM });
    expect(await poison(channel, 'earlier')).toBe(21);
  });

  it('delivers two messages of high priority for each normal one', async () => {
    const channel = await withQueue('urgent', QUORUM);
    await send(channel, 'urgent', numbered(2_500), { priority: 4 });
    await send(channel, 'urgent', ['a', 'b', 'c'], { priority: 5 });
    await send(channel, 'urgent', ['d', 'e'], { priority: 200 });
    await channel.prefetch(9);
    const held = await collect(channel, 'urgent', {});
    await expect.poll(() => textsOf(held).join(' ')).toBe('a b 0 c d 1 e 2 3');
  });

  it('hands over to a single active consumer of higher priority when all is settled', async () => {
    const channel = await withQueue('single', { ...QUORUM, 'x-single-active-consumer': true });
    await send(channel, 'single', ['first']);
    const low = await collect(channel, 'single', {});
    await until(() => low.length === 1);
    const high = await collect(channel, 'single', { priority: 5 });
    await send(channel, 'single', ['second']);
    expect((await channel.checkQueue('single')).messageCount).toBe(1);
    channel.ack(low[0]!);
    await expect.poll(() => [low, high].map(textsOf)).toEqual([['first'], ['second']]);
  });
});

describe('x-consumer-timeout', () => {
  const TIMEOUT = { 'x-consumer-timeout': 50 };

  it.each<[string, object, (channel: ConfirmChannel, queue: string) => Promise<unknown>]>([
    ['of-the-queue', TIMEOUT, (channel, queue) => collect(channel, queue, {})],
    ['for-basic-get', TIMEOUT, (channel, queue) => channel.get(queue)],
    ['of-the-consumer', {}, (channel, queue) => collect(channel, queue, { arguments: TIMEOUT })],
    [
      'of-a-later-declaration',
      {},
      (channel, queue) =>
        channel.assertQueue(queue, { arguments: TIMEOUT }).then(() => collect(channel, queue, {})),
    ],
  ])('%s closes the channel, and gives the message back', async (queue, args, take) => {
    const channel = await withQueue(queue, args);
    await send(channel, queue, ['slow']);
    const closed = once(channel, 'error');
    await take(channel, queue);
    expect((await closed)[0]).toMatchObject({
      code: 406,
      message: expect.stringMatching(/x-consumer-timeout/),
    });
    const again = (await (await withQueue(queue)).get(queue, { noAck: true })) as GetMessage;
    expect([String(again.content), again.fields.redelivered]).toEqual(['slow', true]);
  });

  it('ends a link of AMQP 1.0', async () => {
    const channel = await withQueue('slow-link', TIMEOUT);
    const connection = await connect1(broker().amqp);
    const { receiver } = await receive1(connection, { source: 'slow-link', autoaccept: false });
    const closed = once(receiver, 'receiver_close');
    await send(channel, 'slow-link', ['slow']);
    await closed;
    expect((receiver.error as rhea.AmqpError).description).toMatch(/x-consumer-timeout/);
    expect(await channel.get('slow-link', { noAck: true })).toMatchObject({
      fields: { redelivered: true },
    });
  });

  it('leaves a queue auto-delete when a later declaration adds it', async () => {
    const channel = await withQueue('amended', {}, { autoDelete: true });
    const { consumerTag } = await channel.consume('amended', () => {});
    await channel.assertQueue('amended', { autoDelete: true, arguments: TIMEOUT });
    await channel.cancel(consumerTag);
    await expect(channel.checkQueue('amended')).rejects.toMatchObject({ code: 404 });
  });
});

describe('other arguments', () => {
  it('give a link of AMQP 1.0 its priority', async () => {
    const channel = await withQueue('ranked');
    const low = await collect(channel, 'ranked');
    const high = await receive1(await connect1(broker().amqp), {
      source: 'ranked',
      properties: { 'rabbitmq:priority': 3 },
    });
    // Its credit may still be on its way.
    await until(async () => (await send(channel, 'ranked', ['probe']), high.contexts.length > 0));
    await send(channel, 'ranked', ['a', 'b']);
    await expect
      .poll(() => high.contexts.slice(-2).map(({ message }) => String(message!.body.content)))
      .toEqual(['a', 'b']);
    expect(textsOf(low).filter((text) => text !== 'probe')).toEqual([]);
  });

  it('filter a stream, and size its segments', async () => {
    const channel = await withQueue('fruit', { ...STREAM, 'x-stream-max-segment-size-bytes': 5e6 });
    for (const text of ['pear', 'plum', 'fig'])
      await send(channel, 'fruit', [text], { headers: { 'x-stream-filter-value': text } });
    await send(channel, 'fruit', ['plain']);
    const read = (more: object) =>
      collect(channel, 'fruit', { arguments: { 'x-stream-offset': 'first', ...more } });
    const some = await read({ 'x-stream-filter': ['pear', 'fig'] });
    const others = await read({ 'x-stream-filter': 'plum', 'x-stream-match-unfiltered': true });
    await expect.poll(() => [some, others].map(textsOf).join(' ')).toBe('pear,fig plum,plain');
    const config = await kafkaAt(broker().bootstrap).admin.describeConfig({ topic: 'fruit' });
    expect(JSON.stringify(config)).toContain('"5000000"');
  });

  it.each([
    [{ ...STREAM, 'x-message-ttl': 5 }, /a stream cannot have x-message-ttl/],
    [{ 'x-stream-max-segment-size-bytes': 5e6 }, /only a stream/],
    [{ 'x-consumer-timeout': '5' }, /must be a whole number/],
    [{ 'x-single-active-consumer': 'yes' }, /must be true or false/],
    [{ 'x-dead-letter-strategy': 'twice' }, /must be one of/],
    [{ 'x-message-deduplication': true }, /is not supported/],
  ])('%j are refused for a new queue', async (args, message) => {
    await expect(withQueue('refused', args)).rejects.toThrow(message);
  });

  it('are refused for an exchange or a consumer', async () => {
    const attempt = async (work: (channel: ConfirmChannel) => Promise<unknown>) =>
      work(await withQueue('picky'));
    const consume = (args: object) => attempt((it) => collect(it, 'picky', { arguments: args }));
    await expect(consume({ 'x-priority': 'high' })).rejects.toThrow(/must be a number/);
    await expect(consume({ 'x-stream-filter': 'a' })).rejects.toThrow(/only a consumer of a/);
    await expect(
      attempt((it) =>
        it.assertExchange('odd', 'direct', { arguments: { 'alternate-exchange': 7 } }),
      ),
    ).rejects.toThrow(/must be a string/);
  });

  it('are accepted if they are hints or unknown, or if the queue exists', async () => {
    await withQueue('tolerant', { 'x-queue-mode': 'lazy', 'x-team': 'billing' });
    await withQueue('tolerant', { 'x-message-deduplication': true });
    await expect.poll(() => broker().stderr).toMatch(/'tolerant' has no effect/);
    expect(broker().stderr).toMatch(/'x-team' is unknown/);
    expect(broker().stderr).not.toMatch(/x-queue-mode/);
  });
});
