/**
 * Helpers for tests that use SASL/PLAIN: `plainUsers` builds the broker's JAAS configuration for a list of users, and
 * `connectAs` logs in as one of them. Each user's password is the same as the user name.
 */
import {
  ErrorCode,
  saslAuthenticateRequest,
  saslAuthenticateResponse,
  saslHandshakeRequest,
  saslHandshakeResponse,
  utf8Encode,
} from '@odradek/protocol';
import { WireClient } from './wire-client.ts';

const LOGIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

/** Returns the value of sasl.jaas.config. With `self`, the broker logs in to other brokers as this user. */
export const plainUsers = (users: readonly string[], self?: string): string => {
  const own = self === undefined ? '' : ` username="${self}" password="${self}"`;
  return `${LOGIN_MODULE}${own}${users.map((it) => ` user_${it}="${it}"`).join('')};`;
};

export const connectAs = async (user: string, port: number): Promise<WireClient> => {
  const client = await WireClient.connect({ host: '127.0.0.1', port });
  const handshake = { request: saslHandshakeRequest, response: saslHandshakeResponse };
  await client.request(handshake, 1, { mechanism: 'PLAIN' });
  const login = { request: saslAuthenticateRequest, response: saslAuthenticateResponse };
  const authBytes = utf8Encode(`\0${user}\0${user}`);
  const { errorCode, errorMessage } = await client.request(login, 2, { authBytes });
  if (errorCode !== ErrorCode.NONE) throw new Error(`${user} cannot log in: ${errorMessage}`);
  return client;
};
