/**
 * Tests SCRAM users in a cluster. A password can be changed through any broker. The new password is then valid at all
 * brokers. If a user is removed, clients that are logged in as this user must stop with an error.
 */
import { AuthenticationFailed, Cluster, connect } from '@odradek/client';
import { listUsers, removeUser, setPassword } from '@odradek/client/users';
import { createClientHost } from '@odradek/node';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';

const SESSION_MS = 2_000;
const admin = { mechanism: 'plain', username: 'admin', password: 'admin' } as const;
const carol = (password: string) =>
  ({ mechanism: 'scram-sha-256', username: 'carol', password }) as const;

let ports: readonly number[];
let brokers: readonly InProcessBroker[] = [];
beforeAll(async () => {
  ports = await Promise.all([freePort(), freePort(), freePort()]);
  const peers = await Promise.all([freePort(), freePort(), freePort()]);
  const voters = peers.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join(',');
  brokers = await Promise.all(
    ports.map((port, at) =>
      startInProcess({
        config: {
          'node.id': String(at + 1),
          'controller.quorum.voters': voters,
          listeners: `SASL_PLAINTEXT://127.0.0.1:${port},WS://127.0.0.1:${peers[at]}`,
          'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
          'sasl.jaas.config': plainUsers(['admin']),
          'connections.max.reauth.ms': String(SESSION_MS),
        },
      }),
    ),
  );
});
afterAll(() => Promise.all(brokers.map((it) => it.dispose())));

const at = (port: number) =>
  new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port }], sasl: admin });

/** Logs in at one broker only. */
const canLogIn = async (port: number, password: string): Promise<boolean> => {
  const sasl = carol(password);
  try {
    await (await connect({ host: createClientHost(), brokers: `127.0.0.1:${port}`, sasl })).close();
    return true;
  } catch (error) {
    expect(error).toBeInstanceOf(AuthenticationFailed);
    return false;
  }
};

it('every broker changes passwords, and all brokers follow', ALONE, async () => {
  for (const port of ports) {
    const cluster = at(port);
    const password = `password-${port}`;
    await setPassword(cluster, 'carol', password);
    for (const other of ports) await until(() => canLogIn(other, password));
    expect((await listUsers(cluster)).map(({ name }) => name)).toEqual(['carol']);
    cluster.close();
  }
});

it(
  'a client whose user was removed stops with an error, and does not connect again',
  ALONE,
  async () => {
    const cluster = at(ports[0]!);
    await setPassword(cluster, 'carol', 'first');
    await until(() => canLogIn(ports[1]!, 'first'));
    const host = createClientHost();
    let dials = 0;
    const bus = await connect({
      host: { ...host, dial: (...args) => ((dials += 1), host.dial(...args)) },
      brokers: `127.0.0.1:${ports[1]}`,
      producer: { mayCreateTopics: true },
      sasl: carol('first'),
    });
    await bus.send('words', { value: 1 });
    const reading = bus.consume('words', { from: 'earliest' }).each(() => {});
    const ended = reading.then(
      () => undefined,
      (error: unknown) => error,
    );
    await removeUser(cluster, 'carol');
    expect(await ended).toBeInstanceOf(AuthenticationFailed);
    // Each connection has a session of its own, so the producer may work a little longer.
    let failure: unknown;
    const send = () => bus.send('words', { value: 2 }).then(() => undefined);
    await until(
      async () => (failure = await send().catch((error: unknown) => error)) !== undefined,
    );
    expect(failure).toBeInstanceOf(AuthenticationFailed);
    const before = dials;
    await new Promise((resolve) => setTimeout(resolve, SESSION_MS));
    expect(dials).toBe(before);
    await bus.close();
    cluster.close();
  },
);
