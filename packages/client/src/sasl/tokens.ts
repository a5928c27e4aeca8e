/**
 * Builds the message (the SASL token) that a client sends to log in with PLAIN or OAUTHBEARER. Both mechanisms need
 * only one message from the client.
 */
import { utf8Encode } from '@odradek/protocol/core';

/** RFC 4616 */
export const plainToken = (login: {
  readonly username: string;
  readonly password: string;
}): Uint8Array => utf8Encode(`\0${login.username}\0${login.password}`);

/** RFC 7628 */
export const oauthToken = (token: string): Uint8Array =>
  utf8Encode(`n,,\u0001auth=Bearer ${token}\u0001\u0001`);
