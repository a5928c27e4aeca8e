/** Tests that AMQP consumers get nothing after their right or their login has ended. */
import { once } from 'node:events';
import { createAcls, type Acl } from '@odradek/client/acls';
import { silentLogger } from '@odradek/ports';
import rhea from 'rhea';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AmqpServer, type Logins } from '../../packages/amqp/src/index.ts';
import { createNodeClock, createNodeRandom } from '../../packages/node/src/host.ts';
import { listenTcp } from '@odradek/transport/tcp';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { LOGIN_MODULE } from '../support/secure-broker.ts';
import {
  AMQP_CONFIG,
  channelAt,
  collect,
  connect091,
  connect1,
  kafkaAt,
  receive1,
  send,
  textsOf,
} from './setup.ts';

const aclOf = (
  permission: Acl['permission'],
  resourceType: Acl['resourceType'],
  resourceName: string,
  principal = 'User:*',
): Acl => ({
  principal,
  host: '*',
  permission,
  patternType: 'LITERAL',
  operation: permission === 'DENY' ? 'READ' : 'ALL',
  resourceType,
  resourceName,
});

let broker: InProcessBroker;
let address: string;
beforeAll(async () => {
  broker = await startInProcess({
    memory: true,
    logger: silentLogger,
    config: {
      ...AMQP_CONFIG,
      listeners: `PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:${await freePort()}`,
      'amqp.listener.name': 'SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `${LOGIN_MODULE} user_alice="a" user_bob="b";`,
      'super.users': 'User:ANONYMOUS;User:bob',
      'allow.everyone.if.no.acl.found': 'true',
    },
  });
  address = `127.0.0.1:${broker.addresses.amqp!.port}`;
});
afterAll(() => broker.dispose());

const forbid = (resourceType: Acl['resourceType'], name: string): Promise<unknown> =>
  createAcls(kafkaAt(broker.bootstrap).cluster, [
    aclOf('ALLOW', resourceType, name),
    aclOf('DENY', resourceType, name, 'User:alice'),
  ]);
const channelOf = async (login: string, at = address) =>
  channelAt(await connect091(`${login}@${at}`));

describe('a consumer whose right is withdrawn', () => {
  it.each(['TOPIC', 'GROUP'] as const)(
    'on the %s of a queue gets no later message, which stays in the queue',
    async (type) => {
      const queue = `queue-${type}`;
      const [alice, bob] = [await channelOf('alice:a'), await channelOf('bob:b')];
      await bob.assertQueue(queue);
      const got = await collect(alice, queue);
      await send(bob, queue, ['before']);
      await expect.poll(() => textsOf(got)).toEqual(['before']);
      const refused = once(alice, 'error');
      await forbid(type, queue);
      await send(bob, queue, ['after']);
      expect(await refused).toMatchObject([{ code: 403 }]);
      const left = await collect(bob, queue);
      await expect.poll(() => textsOf(left)).toContain('after');
      expect(textsOf(got)).toEqual(['before']);
    },
  );

  it('does not get the messages that the server has fetched ahead', async () => {
    const [alice, bob] = [await channelOf('alice:a'), await channelOf('bob:b')];
    await bob.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
    await send(bob, 'stream', ['first', 'second']);
    await alice.prefetch(1);
    const got = await collect(alice, 'stream', { arguments: { 'x-stream-offset': 'first' } });
    const link = await receive1(await connect1(address, { username: 'alice', password: 'a' }), {
      source: {
        address: '/queues/stream',
        filter: {
          'rabbitmq:stream-offset-spec': rhea.types.wrap_described(
            'first',
            'rabbitmq:stream-offset-spec',
          ),
        },
      },
      credit_window: 0,
    });
    link.receiver.add_credit(1);
    await expect.poll(() => [textsOf(got), link.bodies().length]).toEqual([['first'], 1]);
    const ends = Promise.all([once(alice, 'error'), once(link.receiver, 'receiver_close')]);
    await forbid('TOPIC', 'stream');
    alice.ack(got[0]!);
    link.receiver.add_credit(1);
    await ends;
    expect([textsOf(got), link.bodies().length]).toEqual([['first'], 1]);
    expect(link.receiver.error).toMatchObject({ condition: 'amqp:unauthorized-access' });
  });
});

describe('a connection whose login has ended', () => {
  /** All logins are those of one user, so their consumers share a dispatcher. No timer ends them. */
  const startServer = async (): Promise<
    AsyncDisposable & { readonly at: string; endLogins(): void }
  > => {
    const connect = () => kafkaAt(broker.bootstrap).cluster;
    const server = new AmqpServer({
      backend: { connectAs: connect, connectAsServer: connect },
      clock: createNodeClock(),
      random: createNodeRandom(),
      logger: silentLogger,
      mayCreate: () => true,
    });
    let generation = 0;
    const logins: Logins = {
      mechanisms: ['PLAIN'],
      withoutLogin: undefined,
      begin: (_, begun = generation) => ({
        next: async () => ({
          kind: 'authenticated',
          token: new Uint8Array(0),
          user: { name: 'alice', host: '127.0.0.1' },
          hasEnded: () => begun !== generation,
        }),
      }),
    };
    const listener = await listenTcp({
      host: '127.0.0.1',
      port: 0,
      onError: (error) => expect.unreachable(error.message),
      onConnection: (connection) => server.accept(connection, logins),
    });
    const stop = async (): Promise<void> =>
      void (await Promise.all([listener.close(), server.close()]));
    return {
      at: `127.0.0.1:${listener.address.port}`,
      endLogins: () => void (generation += 1),
      [Symbol.asyncDispose]: stop,
    };
  };

  it('gets no message, while a newer login of its user gets all', async () => {
    await using server = await startServer();
    const old = await channelOf('alice:a', server.at);
    await old.assertQueue('shared');
    const got = await collect(old, 'shared');
    const link = await receive1(
      await connect1(server.at, { username: 'alice', password: 'a' }),
      '/queues/shared',
    );
    await send(old, 'shared', ['a', 'b']);
    await expect.poll(() => got.length + link.bodies().length).toBe(2);
    server.endLogins();
    const fresh = await channelOf('alice:a', server.at);
    const later = await collect(fresh, 'shared');
    await send(fresh, 'shared', ['1', '2', '3']);
    await expect.poll(() => textsOf(later)).toEqual(expect.arrayContaining(['1', '2', '3']));
    expect(got.length + link.bodies().length).toBe(2);
  });

  it('cannot publish', async () => {
    await using server = await startServer();
    const old = await channelOf('alice:a', server.at);
    await old.assertQueue('closed');
    server.endLogins();
    await expect(send(old, 'closed', ['late'])).rejects.toThrow();
    expect(await kafkaAt(broker.bootstrap).read('closed')).toEqual([]);
  });
});
