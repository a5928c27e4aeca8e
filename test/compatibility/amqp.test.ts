/** Continues the queues that earlier commits have left in a crash. make-first-data.mjs describes them. */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { GetMessage } from 'amqplib';
import { startTestBroker } from 'odradek/testing';
import { expect, it } from 'vitest';
import { connectJms, consume, countsOf } from '../amqp/jms-client.ts';
import { channelAt, collect, connect091, textsOf } from '../amqp/setup.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack } from './stored-data.ts';

it.each([
  ['without a ledger', 'amqp-eafac586'],
  ['with a ledger of format 1', 'amqp-bcacd931'],
])('a queue %s has its unacknowledged messages, and no others', async (_, name) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData(name), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path, config: { 'amqp.port': 0 } });
  const channel = await channelAt(broker.amqp!);
  const messages = await collect(channel, 'work');
  await expect.poll(() => textsOf(messages)).toEqual(['1', '3', '4', '5']);
  expect((await channel.checkQueue('work')).messageCount).toBe(0);
});

it('a virtual host has its binding and its held topic, and not the exclusive queue of the crashed server', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('amqp-hosts-1c14ba11'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path, config: { 'amqp.port': 0 } });
  const channel = await channelAt(`${broker.amqp}/shop`);
  await channel.assertQueue('mine', { exclusive: true });
  channel.publish('amq.fanout', '', Buffer.from('new'));
  const messages = await collect(channel, 'work');
  await expect.poll(() => textsOf(messages)).toEqual(['old', 'new']);
});

it('queues keep their terms and their priorities without a new declaration', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('amqp-terms-fbf06cd7'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path, config: { 'amqp.port': 0 } });
  const channel = await channelAt(await connect091(broker.amqp!, { noDelay: true }));
  const sorted = await collect(channel, 'sorted');
  await expect.poll(() => textsOf(sorted)).toEqual(['high', 'normal']);

  const deliveriesOf = async (queue: string): Promise<number> => {
    let count = 0;
    for (let message; count < 25 && (message = await channel.get(queue)); count++)
      channel.reject(message, true);
    return count;
  };
  expect([await deliveriesOf('limited'), await deliveriesOf('endless')]).toEqual([21, 25]);

  channel.reject((await channel.get('careful')) as GetMessage, false);
  // In this time a queue without `at-least-once` drops the message, which has no route.
  await pause(500);
  await channel.assertQueue('later');
  const later = await collect(channel, 'later');
  await expect.poll(() => textsOf(later)).toEqual(['normal']);

  const failed = once(channel, 'error');
  await collect(channel, 'hurried', {});
  expect(await failed).toMatchObject([{ code: 406 }]);
});

it('JMS destinations and a subscription of format 1 go on', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData('jms-b7b81ec9'), folder.path);
  await using broker = await startTestBroker({ dataDir: folder.path, config: { 'amqp.port': 0 } });
  const connection = await connectJms(broker.amqp!, 'app');
  const queue = await consume(connection, 'queue', 'news');
  const audit = await consume(connection, 'topic', 'news.>', {
    name: 'audit',
    source: { durable: 2 },
  });
  await expect.poll(() => [queue.bodies(), countsOf(audit)]).toEqual([['queued'], ['0:1', '2:0']]);
});
