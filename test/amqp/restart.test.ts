/** Tests that AMQP queues and their messages survive a restart of the broker. */
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { AMQP_CONFIG, channelAt, collect, connect091, kafkaAt, send, textsOf } from './setup.ts';

it('keeps definitions, messages and acknowledgements, and deletes finished messages', async () => {
  await using folder = await temporaryFolder();
  const start = () => BrokerProcess.start({ dataDirectory: folder.path, config: AMQP_CONFIG });
  await using first = await start();
  const connection = await connect091(first.amqp);
  const channel = await channelAt(connection);
  await channel.assertExchange('events', 'fanout');
  await channel.assertQueue('kept');
  await channel.bindQueue('kept', 'events', '');
  await send(channel, 'kept', ['acknowledged', 'unacknowledged']);
  const messages = await collect(channel, 'kept', {});
  await expect.poll(() => messages.length).toBe(2);
  channel.ack(messages[0]!);
  await channel.checkExchange('events');
  const closed = once(connection, 'close');
  expect(await first.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  expect((await closed)[0]).toMatchObject({ code: 320 });
  expect(first.log.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([]);

  await using second = await start();
  const again = await channelAt(second.amqp);
  again.publish('events', '', Buffer.from('confirmed before kill -9'));
  await again.waitForConfirms();
  const { admin } = kafkaAt(second.bootstrap);
  await expect.poll(() => admin.listOffsets('kept', 'earliest')).toMatchObject([{ offset: 1 }]);
  await second.kill('SIGKILL');

  await using third = await start();
  const left = await collect(await channelAt(third.amqp), 'kept');
  await expect.poll(() => textsOf(left)).toEqual(['unacknowledged', 'confirmed before kill -9']);
});

it('serves nothing of AMQP without amqp.port', async () => {
  await using folder = await temporaryFolder();
  await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
  expect(broker.amqp).toBe('');
  expect(await kafkaAt(broker.bootstrap).admin.listTopics()).toEqual([]);
  const { default: WebSocket } = await import('ws');
  for (const path of ['/amqp', '/peer/client']) {
    const [error] = await once(new WebSocket(broker.websocket.replace('/kafka', path)), 'error');
    expect(String(error)).toMatch(/404/);
  }
});
