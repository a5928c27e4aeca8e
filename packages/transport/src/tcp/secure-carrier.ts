/** Connects a client to a broker over TLS. This module is loaded by dial.ts only when a connection needs TLS. */
import { isIP } from 'node:net';
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  type ConnectionOptions,
  type SecureContext,
} from 'node:tls';
import { TransportError } from '@odradek/ports';
import { dialError } from '../errors.ts';
import type { ClientTls } from '../tls/client-tls.ts';
import { explainTlsDialError } from '../tls/errors.ts';
import { toSecureContextOptions } from '../tls/secure-context.ts';
import type { Carrier } from './dial.ts';

/** @throws TransportError when a certificate or a key cannot be used */
export function createSecureCarrier(
  tls: ClientTls | true,
  tlsOptions: ConnectionOptions = {},
): Carrier {
  const { serverName, ...material }: ClientTls = tls === true ? {} : tls;
  const secureContext = tlsOptions.secureContext ?? createContext(material, tlsOptions);
  return {
    connect(options) {
      const name = tlsOptions.servername ?? serverName ?? options.host;
      const socket = connect({
        ...options,
        secureContext,
        // TLS does not allow an IP address as the server name (SNI).
        ...(isIP(name) === 0 && { servername: name }),
        checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
        ...tlsOptions,
      });
      socket.setNoDelay(true);
      socket.setKeepAlive(true);
      return socket;
    },
    connectedEvent: 'secureConnect',
    explain(cause, address) {
      const message = explainTlsDialError(cause, address);
      return message === undefined
        ? dialError(cause, address)
        : new TransportError(message, { cause });
    },
    explainSilentEnd: (address) =>
      new TransportError(
        `${address} closed the connection directly after the TLS handshake. ${
          (material.cert ?? tlsOptions.cert) === undefined
            ? 'If it demands a certificate of the client, set tls.cert and tls.key.'
            : 'It may not trust the certificate of this client: its authority must be in the truststore of the broker.'
        }`,
      ),
  };
}

function createContext(material: ClientTls, tlsOptions: ConnectionOptions): SecureContext {
  try {
    return createSecureContext({ ...toSecureContextOptions(material), ...tlsOptions });
  } catch (cause) {
    throw new TransportError(
      `The options tls.ca, tls.cert and tls.key cannot be used: ${(cause as Error).message}. Check that they are in PEM, that the key fits the certificate, and tls.passphrase.`,
      { cause },
    );
  }
}
