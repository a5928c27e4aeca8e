/**
 * Connects the `odradek` command to a cluster. The broker addresses and other connection settings come from
 * settings.ts.
 */
import { Cluster } from '@odradek/client';
import type { ClientHost } from '@odradek/client';
import type { ClientSecurity } from '@odradek/node';
import { messageOf } from '@odradek/ports/errors';
import { parseBrokers } from './brokers.ts';
import type { BrokerAddresses } from './brokers.ts';
import { explainSecurity } from './explain-security.ts';
import { readLoginPassword } from './password.ts';
import { resolveSettings } from './settings.ts';
import type { ConnectOptions, Settings } from './settings.ts';
import { UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

const CLIENT_ID = 'odradek-cli';

/**
 * Calls `work` with a connected client, and closes the client afterwards. If no broker can be reached, fails after one
 * attempt for each address.
 */
export async function withCluster<T>(
  world: World,
  options: ConnectOptions,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const access = await readAccess(world, options);
  const cluster = openCluster(access, CLIENT_ID);
  try {
    await cluster.metadata({ topics: [] });
    return await work(cluster);
  } catch (error) {
    throw explainSecurity(error, access);
  } finally {
    cluster.close();
  }
}

/** Returns a function that creates clients, each with its own connections. The caller closes them. */
export async function opener(
  world: World,
  options: ConnectOptions,
): Promise<(clientId?: string) => Cluster> {
  const access = await readAccess(world, options);
  return (clientId = CLIENT_ID) => openCluster(access, clientId);
}

export const openCluster = (
  { host, endpoints, sasl, timeoutMs, onError }: Access,
  clientId: string,
): Cluster =>
  new Cluster(host, {
    bootstrap: endpoints,
    clientId,
    requestTimeoutMs: timeoutMs,
    retry: { timeoutMs },
    onError,
    ...(sasl && { sasl }),
  });

/** What a client needs to connect. */
export interface Access extends BrokerAddresses, ClientSecurity {
  readonly host: ClientHost;
  readonly timeoutMs: number;
  /** Prints errors that no call can reject with. The client would print them past the guard of the terminal. */
  readonly onError: (error: unknown) => void;
}

/** Reads certificates, and asks for the password if it is needed. */
export async function readAccess(world: World, options: ConnectOptions): Promise<Access> {
  const { brokers, timeout, user, security } = await resolveSettings(world, options);
  const addresses = parseBrokers(brokers.value);
  const timeoutMs = Number(timeout.value) * 1000;
  if (!(timeoutMs > 0))
    throw new UsageError(`${timeout.origin}: ${timeout.value} is not a number of seconds`);
  const { tls, sasl } =
    security.size === 0 ? NO_SECURITY : await readSecurity(world, options, user?.value, security);
  const host = await world.clientHost(addresses.link, tls);
  const onError = (error: unknown): void =>
    void world.stderr.write(`odradek: ${messageOf(error)}\n`).catch(() => {});
  return { ...addresses, timeoutMs, tls, sasl, host, onError };
}

const NO_SECURITY: ClientSecurity = { tls: undefined, sasl: undefined };

async function readSecurity(
  world: World,
  { passwordStdin = false }: ConnectOptions,
  username: string | undefined,
  security: Settings['security'],
): Promise<ClientSecurity> {
  const { readClientSecurity } = await import('./client-settings.ts');
  const settings = new Map([...security].map(([key, { value }]) => [key, value]));
  const login =
    username === undefined
      ? undefined
      : { username, password: await readLoginPassword(world, username, passwordStdin) };
  return readClientSecurity(settings, login);
}
