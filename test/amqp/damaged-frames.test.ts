/**
 * Captures the bytes that real AMQP clients send, and replays these bytes with random damage. The broker must either
 * answer the damaged frames or close the connection. In both cases, the broker must continue to serve other clients.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import {
  channelAt,
  collect,
  connect091,
  connect1,
  receive1,
  send,
  send1,
  textsOf,
  useBroker,
} from './setup.ts';

const broker = useBroker({ 'auto.create.topics.enable': 'false' });
const { seeds, rounds } = campaign('amqp', 1);
const CONNECTIONS = 40 * rounds;
const port = (): number => Number(broker().amqp.split(':')[1]);

/** Returns the chunks that a client has sent, and how many bytes the server had sent before each of them. */
async function record(client: (address: string) => Promise<void>) {
  const steps: { readonly chunk: Buffer; readonly answered: number }[] = [];
  const proxy = createServer((socket) => {
    const server = connect(port(), '127.0.0.1');
    socket.on('data', (chunk: Buffer) => steps.push({ chunk, answered: server.bytesRead }));
    socket
      .on('error', () => {})
      .pipe(server.on('error', () => {}))
      .pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  await client(`127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  proxy.close();
  return steps;
}

it.each(seeds)(
  `survives ${2 * CONNECTIONS} connections with damaged frames (seed %i)`,
  async (seed) => {
    const healthy = await channelAt(broker().amqp);
    await healthy.assertQueue('target');
    const recordings = [
      await record(async (address) => {
        const connection = await connect091(address);
        const channel = await channelAt(connection);
        await channel.bindQueue('target', 'amq.headers', 'key', { a: [1, { b: 'c' }] });
        await send(channel, 'target', ['one'], {
          headers: { a: { b: [1.5, 'x'] } },
          expiration: '9000',
        });
        await channel.close();
      }),
      await record(async (address) => {
        const connection = await connect1(address, { username: 'guest', password: 'guest' });
        await send1(connection, '/queues/target', [
          { body: { a: [1, 'b'] }, application_properties: { c: 2.5 } },
        ]);
        const { receiver, contexts } = await receive1(connection, '/queues/target');
        await expect.poll(() => contexts.length).toBe(2);
        receiver.close();
        await once(receiver, 'receiver_close');
      }),
    ];
    const random = seededRandom(seed);
    for (let n = 0; n < CONNECTIONS; n++)
      for (const steps of recordings) {
        const socket = connect({ port: port(), host: '127.0.0.1', noDelay: true })
          .on('error', () => {})
          .resume();
        const closed = new Promise((resolve) => socket.once('close', resolve));
        const damagedAt = random.uint32() % steps.length;
        for (const [at, { chunk, answered }] of steps.entries()) {
          // The answers may be shorter than the recorded ones, but the handshake is always the same.
          while (
            at <= Math.min(damagedAt, 4) &&
            socket.bytesRead < answered - 8 &&
            !socket.destroyed
          )
            await Promise.race([once(socket, 'data'), closed]);
          const bytes = Buffer.from(chunk);
          for (let flips = at === damagedAt ? 1 + (random.uint32() % 3) : 0; flips > 0; flips--)
            bytes[random.uint32() % bytes.length] = random.uint32() & 0xff;
          socket.write(bytes);
        }
        socket.end();
        await closed;
      }
    await healthy.assertQueue('afterwards');
    await send(healthy, 'afterwards', ['still here']);
    const messages = await collect(healthy, 'afterwards');
    await expect.poll(() => textsOf(messages)).toEqual(['still here']);
    expect(broker().log.filter(({ level }) => level === 'error' || level === 'raw')).toEqual([]);
  },
);
