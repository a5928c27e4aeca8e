/**
 * Creates the SASL tokens for PLAIN and OAUTHBEARER. A SASL token is one message of a login. With these mechanisms a
 * client sends only one such message.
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
