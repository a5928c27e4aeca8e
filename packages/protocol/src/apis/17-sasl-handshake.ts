/**
 * Defines the request and response of SaslHandshake (API key 17) in versions 0 and 1. Neither version uses the flexible
 * encoding.
 *
 * After a handshake of version 0, the client sends SASL tokens without a request header. After a handshake of version
 * 1, the client sends the tokens in SaslAuthenticate requests (KIP-152).
 */
import { array, errorCode, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';

/** Chooses a SASL mechanism. */
export const saslHandshakeRequest = /*@__PURE__*/ message(
  { key: 17, name: 'SaslHandshakeRequest', versions: [0, 1] },
  () => ({
    mechanism: string(),
  }),
);
export type SaslHandshakeRequest = Body<typeof saslHandshakeRequest>;

/**
 * The response always lists the supported mechanisms. UNSUPPORTED_SASL_MECHANISM: the requested one is not among them.
 * ILLEGAL_SASL_STATE: the broker does not expect a handshake now.
 */
export const saslHandshakeResponse = /*@__PURE__*/ message(
  { key: 17, name: 'SaslHandshakeResponse', versions: [0, 1] },
  () => ({
    errorCode: errorCode(),
    mechanisms: array(string()),
  }),
);
export type SaslHandshakeResponse = Body<typeof saslHandshakeResponse>;
