/**
 * Turns the TLS and SASL settings of Kafka's clients, such as `security.protocol`, into options for Odradek's client.
 * This conversion lets the `odradek` command use the same `--command-config` files as Kafka's tools.
 */
import type { ConnectionOptions } from 'node:tls';
import { LISTENER_PROTOCOLS } from '@odradek/broker';
import type { ClientHost, SaslOptions } from '@odradek/client';
import { createTcpDial } from '@odradek/transport/tcp';
import { createClientHost } from '../client-host.ts';
import { BrokerConfigError } from '../running-broker.ts';
import { saslFrom, type PasswordLogin } from './login.ts';
import type { ClientSettings } from './settings.ts';

export interface ClientSecurity {
  readonly tls: ConnectionOptions | undefined;
  readonly sasl: SaslOptions | undefined;
}

export type ClientLink =
  | { readonly kind: 'tcp' }
  | { readonly kind: 'websocket'; readonly path: string; readonly secure: boolean };

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;

/**
 * `login` replaces the user and the password in the settings.
 *
 * @throws BrokerConfigError with a message that says what to do. It contains no passwords.
 */
export async function readClientSecurity(
  settings: ClientSettings,
  login?: PasswordLogin,
): Promise<ClientSecurity> {
  const name = settings.get('security.protocol') ?? 'PLAINTEXT';
  const protocol = PROTOCOLS.find((it) => it === name.toUpperCase());
  if (protocol === undefined)
    throw new BrokerConfigError(`security.protocol=${name}: use one of ${PROTOCOLS.join(', ')}`);
  const { isEncrypted, isSasl } = LISTENER_PROTOCOLS[protocol];
  return {
    tls: isEncrypted ? await readTls(settings) : undefined,
    sasl: isSasl ? saslFrom(settings, login) : undefined,
  };
}

async function readTls(settings: ClientSettings): Promise<ConnectionOptions> {
  // Only clients with TLS need the code that reads stores.
  const { readIdentity, readTruststore } = await import('../tls/read-material.ts');
  const valueOf = (key: string): string | null => settings.get(key) || null;
  const config = {
    'ssl.keystore.location': valueOf('ssl.keystore.location'),
    'ssl.keystore.type': valueOf('ssl.keystore.type'),
    'ssl.keystore.password': valueOf('ssl.keystore.password'),
    'ssl.keystore.key': valueOf('ssl.keystore.key'),
    'ssl.keystore.certificate.chain': valueOf('ssl.keystore.certificate.chain'),
    'ssl.key.password': valueOf('ssl.key.password'),
    'ssl.truststore.location': valueOf('ssl.truststore.location'),
    'ssl.truststore.type': valueOf('ssl.truststore.type'),
    'ssl.truststore.password': valueOf('ssl.truststore.password'),
    'ssl.truststore.certificates': valueOf('ssl.truststore.certificates'),
  };
  const ca = await readTruststore(config);
  const hasIdentity = config['ssl.keystore.location'] ?? config['ssl.keystore.key'];
  return {
    ...(ca.length > 0 && { ca: [...ca] }),
    ...(hasIdentity !== null && (await readIdentity(config))),
    // An empty value allows any host name, as in Kafka. The certificate itself is still checked.
    ...(settings.get('ssl.endpoint.identification.algorithm') === '' && {
      checkServerIdentity: () => undefined,
    }),
  };
}

/** Returns the environment of a client that connects with `tls`. */
export async function createSecureClientHost(
  link: ClientLink,
  tls: ConnectionOptions | undefined,
): Promise<ClientHost> {
  const host = createClientHost();
  if (link.kind === 'tcp')
    return tls === undefined
      ? host
      : { ...host, dial: createTcpDial({ tls: true, tlsOptions: tls }) };
  const { createWebSocketDial, loadNodeWebSocket } = await import('@odradek/transport/websocket');
  const WebSocket = await loadNodeWebSocket(tls && { tls: () => tls });
  const secure = link.secure || tls !== undefined;
  return {
    ...host,
    dial: createWebSocketDial({ WebSocket, clock: host.clock, path: link.path, secure }),
  };
}
