/** Asks a broker which SASL mechanisms it accepts, so that a web page can decide whether to show a login form. */
import { BrokerConnection, UnsupportedApi } from '@odradek/client';
import type { ClientHost } from '@odradek/client';
import type { Endpoint } from '@odradek/ports';
import { saslHandshakeRequest, saslHandshakeResponse } from '@odradek/protocol';

const HANDSHAKE = { request: saslHandshakeRequest, response: saslHandshakeResponse, maxVersion: 1 };
/** The requested mechanism. The response lists the broker's mechanisms, whether or not this one is among them. */
const COMMON = 'SCRAM-SHA-256';
const TIMEOUT_MS = 10_000;

/**
 * The SASL mechanisms of a listener, such as "PLAIN". Empty if the listener accepts clients without a login. Rejects
 * when the broker cannot be reached.
 */
export async function loginMechanisms(
  host: ClientHost,
  endpoint: Endpoint,
  clientId: string,
): Promise<readonly string[]> {
  const options = { clientId, requestTimeoutMs: TIMEOUT_MS };
  const connection = await BrokerConnection.open(host, endpoint, options);
  try {
    return (await connection.request(HANDSHAKE, { mechanism: COMMON })).mechanisms;
  } catch (error) {
    if (error instanceof UnsupportedApi) return [];
    throw error;
  } finally {
    connection.close();
  }
}
