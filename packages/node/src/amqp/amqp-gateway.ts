/** Starts the AMQP gateway: an AMQP server in front of a separate Kafka cluster. The gateway itself stores nothing. */
import { AmqpServer, type LoginStep, type Logins, type User } from '@odradek/amqp';
import { ANONYMOUS, LISTENER_PROTOCOLS, configOfListener, plainLoginIn } from '@odradek/broker';
import { entrancesOf } from '@odradek/broker/entrances';
import type { Cluster } from '@odradek/client';
import type { Connection, Endpoint, Listener } from '@odradek/ports';
import { checkConfig, readCertificates } from '../broker-listeners.ts';
import { listenPort } from '../entrances/listen-port.ts';
import { createNodeClock, createNodeRandom } from '../host.ts';
import {
  BrokerConfigError,
  type RunningBroker,
  type StartBrokerOptions,
} from '../running-broker.ts';
import { delayingFailures, hostOf, openLogins } from './logins.ts';

export interface AmqpGatewayOptions extends Pick<StartBrokerOptions, 'entries' | 'logger'> {
  /** Returns a client of the cluster: with the login of an AMQP client, or else with the gateway's own login. */
  readonly connect: (login?: { readonly username: string; readonly password: string }) => Cluster;
}

export interface RunningAmqpGateway extends Pick<RunningBroker, 'stop' | 'stopped'> {
  readonly addresses: readonly Endpoint[];
}

/**
 * Resolves when the listeners are open, even if the cluster cannot be reached yet. On a listener with SASL, each client
 * has the rights of its own login at the cluster. On other listeners, clients have the rights of the gateway.
 *
 * @throws BrokerConfigError when the configuration is invalid
 * @throws TransportError when a port is in use
 */
export async function startAmqpGateway(options: AmqpGatewayOptions): Promise<RunningAmqpGateway> {
  const { logger, connect } = options;
  const parsed = checkConfig(options, 'amqpGateway');
  const { config } = parsed;
  if (parsed.listeners.some(({ protocol }) => LISTENER_PROTOCOLS[protocol].transport !== 'tcp'))
    throw new BrokerConfigError(
      'an AMQP gateway has only TCP listeners: use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL',
    );
  const clock = createNodeClock();
  const certificates = await readCertificates(parsed, undefined, clock, logger);
  const connectAs = ({ name, password }: User): Cluster =>
    connect(password === undefined ? undefined : { username: name, password });
  const server = new AmqpServer({
    backend: { connectAs, connectAsServer: () => connect() },
    clock,
    random: createNodeRandom(),
    logger,
    mayCreate: () => config['auto.create.topics.enable'],
  });
  const forwarded = (connection: Connection): Logins => ({
    mechanisms: ['PLAIN'],
    withoutLogin: undefined,
    begin: () =>
      delayingFailures(
        { next: (token) => checkAtCluster(token, hostOf(connection), connectAs) },
        config['connection.failed.authentication.delay.ms'],
        clock,
      ),
  });
  const listeners: Listener[] = [];
  let onStopped = (): void => {};
  const stopped = new Promise<void>((resolve) => (onStopped = resolve));
  const stop = async (): Promise<void> => {
    certificates?.close();
    await Promise.all(listeners.map((it) => it.close()));
    await server.close();
    onStopped();
  };
  // All clients without a login share one Kafka client, because the cluster cannot tell them apart.
  const open = openLogins({ name: ANONYMOUS.name, host: '' });
  try {
    for (const entrance of entrancesOf(parsed, 'amqpGateway'))
      listeners.push(
        await listenPort(entrance, {
          certificates,
          maxConnections: config['max.connections'],
          portOption: '--port',
          isShared: true,
          logger,
          onConnection: (connection) =>
            server.accept(
              connection,
              LISTENER_PROTOCOLS[entrance.listener.protocol].isSasl ? forwarded(connection) : open,
            ),
        }),
      );
  } catch (error) {
    await stop();
    throw error;
  }
  certificates?.watch({
    ofListener: (name) => configOfListener(config, parsed.listenerEntries, name),
  });
  return { addresses: listeners.map((it) => it.address), stop, stopped };
}

async function checkAtCluster(
  token: Uint8Array,
  host: string,
  connectAs: (user: User) => Cluster,
): Promise<LoginStep> {
  const login = plainLoginIn(token);
  if (typeof login === 'string') return { kind: 'failed', reason: login };
  if (login.user === ANONYMOUS.name) return { kind: 'failed', reason: 'the user name is reserved' };
  const user = { name: login.user, host, password: login.password };
  const cluster = connectAs(user);
  try {
    await cluster.metadata({ topics: [] });
    return { kind: 'authenticated', token: new Uint8Array(0), user };
  } catch (error) {
    return { kind: 'failed', reason: `the cluster refuses the login: ${(error as Error).message}` };
  } finally {
    cluster.close();
  }
}
