/**
 * Tests the gateway, a proxy between Kafka clients and the brokers of a cluster. These tests cover only the cases in
 * which it behaves differently from a broker. In addition, test/client/gateway.test.ts runs the test suite of Odradek's
 * client library through a gateway.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { connect } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost, type RunningGateway } from '@odradek/node';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';
import { addressOf, gatewayTo } from './tools.ts';

const PLAIN_LOGIN = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.jaas.config': plainUsers(['gateway', 'alice', 'bob']),
};
const AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
const loginOf = (username: string, password = username) =>
  ({ mechanism: 'plain', username, password }) as const;

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).toReversed()) await end();
});
const gateway = async (...args: Parameters<typeof gatewayTo>): Promise<RunningGateway> => {
  const started = await gatewayTo(...args);
  ends.push(() => started.stop());
  return started;
};
const broker = async (...args: Parameters<typeof startInProcess>): Promise<InProcessBroker> => {
  const started = await startInProcess(...args);
  ends.push(() => started.dispose());
  return started;
};
const bus = async (brokers: readonly string[], user?: string): Promise<Bus> => {
  const opened = await connect({
    host: createClientHost(),
    brokers,
    ...(user !== undefined && { sasl: loginOf(user) }),
  });
  ends.push(() => opened.close());
  return opened;
};
const readiness = async ({ addresses: { http } }: RunningGateway) => {
  const response = await fetch(`http://127.0.0.1:${http!.port}/readyz?verbose`);
  const { problems } = (await response.json()) as { readonly problems: readonly string[] };
  return { status: response.status, problems: problems.join() };
};

describe('a gateway', () => {
  it('reports that it cannot reach its cluster, tries again, and then works', async () => {
    const port = await freePort();
    const started = await gateway([`127.0.0.1:${port}`]);
    await until(async () => (await readiness(started)).problems !== '');
    expect(await readiness(started)).toMatchObject({
      status: 503,
      problems: expect.stringContaining(`Nothing listens on 127.0.0.1:${port}`),
    });
    await broker({ memory: true, config: { listeners: `PLAINTEXT://127.0.0.1:${port}` } });
    await until(async () => (await readiness(started)).status === 200);
    const client = await bus([addressOf(started)]);
    await client.admin.createTopic({ name: 'news' });
    await client.send('news', { value: 'one' });
    expect(await client.admin.listTopics()).toMatchObject([{ name: 'news' }]);
  });

  it('reports that the cluster refuses its password', async () => {
    const behind = await broker({ memory: true, config: PLAIN_LOGIN });
    const started = await gateway([behind.bootstrap], { sasl: loginOf('gateway', 'wrong') });
    await until(async () => (await readiness(started)).problems.includes('credentials'));
    expect((await readiness(started)).status).toBe(503);
  });

  it('is one of several: clients continue when theirs is lost', async () => {
    const behind = await broker({ memory: true });
    const gateways = [await gateway([behind.bootstrap]), await gateway([behind.bootstrap])];
    const client = await bus(gateways.map(addressOf));
    const received: unknown[] = [];
    const stop = new AbortController();
    await client.admin.createTopic({ name: 'news' });
    await client.send('news', { value: 0 });
    const reading = client
      .consume('news', { group: 'readers', from: 'earliest', signal: stop.signal })
      .each(({ value }) => void received.push(value));
    for (let n = 1; n <= 20; n++) {
      await client.send('news', { value: n });
      if (n === 10) await gateways[0]!.stop();
    }
    await until(() => received.length === 21);
    stop.abort();
    await reading;
    expect(received).toEqual(Array.from({ length: 21 }, (_, n) => n));
  });

  it('reads records once for all clients that follow a topic', async () => {
    const behind = await broker({ memory: true });
    const started = await gateway([behind.bootstrap]);
    const writer = await bus([behind.bootstrap]);
    await writer.admin.createTopic({ name: 'news' });
    await writer.send('news', { value: 'first' });
    const clients = await Promise.all(Array.from({ length: 20 }, () => bus([addressOf(started)])));
    const counts = clients.map(() => 0);
    const stop = new AbortController();
    const reading = clients.map((client, at) =>
      client
        .consume('news', { from: 'earliest', signal: stop.signal })
        .each(() => void (counts[at]! += 1)),
    );
    await until(() => counts.every((count) => count === 1));
    const sentBytes = async (): Promise<number> => {
      const metrics = await fetch(`http://127.0.0.1:${behind.addresses.http!.port}/metrics`);
      return Number(/^kafka_network_bytes_out_total (\d+)/m.exec(await metrics.text())![1]);
    };
    const before = await sentBytes();
    const text = 'x'.repeat(100_000);
    for (let n = 0; n < 5; n++) await writer.send('news', { value: text });
    await until(() => counts.every((count) => count === 6));
    stop.abort();
    await Promise.all(reading);
    // There are 500 KB of records. Without the gateway, the broker would send them to each client, which is 10 MB in
    // total.
    expect((await sentBytes()) - before).toBeLessThan(1_500_000);
  });

  it('applies access rules of its own', async () => {
    const behind = await broker({ memory: true });
    const allow = (operation: string, resourceType: string, resourceName: string) => ({
      resourceType,
      resourceName,
      patternType: 'LITERAL',
      principal: 'User:alice',
      host: '*',
      operation,
      permission: 'ALLOW',
    });
    const started = await gateway([behind.bootstrap], {
      config: PLAIN_LOGIN,
      acls: [allow('ALL', 'TOPIC', 'notes')],
    });
    const owner = await bus([behind.bootstrap]);
    for (const name of ['notes', 'secrets']) await owner.admin.createTopic({ name });
    const [alice, bob] = [
      await bus([addressOf(started)], 'alice'),
      await bus([addressOf(started)], 'bob'),
    ];
    await alice.send('notes', { value: 'mine' });
    expect((await alice.admin.listTopics()).map(({ name }) => name)).toEqual(['notes']);
    await expect(alice.send('secrets', { value: 'x' })).rejects.toThrow(
      'TOPIC_AUTHORIZATION_FAILED',
    );
    await expect(bob.send('notes', { value: 'x' })).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
  });

  it('can pass on the logins of clients, so that the cluster applies their rights', async () => {
    const behind = await broker({
      memory: true,
      config: {
        ...PLAIN_LOGIN,
        'super.users': 'User:gateway',
        'authorizer.class.name': AUTHORIZER,
      },
    });
    const started = await gateway([behind.bootstrap], {
      config: {
        listeners: PLAIN_LOGIN.listeners,
        'sasl.enabled.mechanisms': 'PLAIN',
        'odradek.gateway.forward.logins': 'true',
      },
      sasl: loginOf('gateway'),
    });
    const through = [addressOf(started)];
    const owner = await bus(through, 'gateway');
    await owner.admin.createTopic({ name: 'notes' });
    await owner.send('notes', { value: 'from the owner' });
    const alice = await bus(through, 'alice');
    await expect(alice.send('notes', { value: 'x' })).rejects.toThrow('TOPIC_AUTHORIZATION_FAILED');
    await expect(
      connect({ host: createClientHost(), brokers: through, sasl: loginOf('alice', 'wrong') }),
    ).rejects.toThrow(/credentials/);
  });
});
