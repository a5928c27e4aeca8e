/**
 * Defines the request and response of SaslAuthenticate (API key 36) in versions 0 to 2. Version 2 is flexible.
 *
 * New in version 1: the session lifetime, which tells the client when it has to authenticate again (KIP-368).
 */
import { bytes, errorCode, int64 } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage } from './common-fields.ts';

/** Contains one token of a SASL exchange. */
export const saslAuthenticateRequest = /*@__PURE__*/ message(
  { key: 36, name: 'SaslAuthenticateRequest', versions: [0, 2], flexible: 2 },
  () => ({
    authBytes: bytes(),
  }),
);
export type SaslAuthenticateRequest = Body<typeof saslAuthenticateRequest>;

/**
 * Possible errors: SASL_AUTHENTICATION_FAILED and ILLEGAL_SASL_STATE. The broker closes the connection after an error.
 */
export const saslAuthenticateResponse = /*@__PURE__*/ message(
  { key: 36, name: 'SaslAuthenticateResponse', versions: [0, 2], flexible: 2 },
  () => ({
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    authBytes: bytes(),
    /** 0 means no limit. */
    sessionLifetimeMs: int64({ since: 1, default: 0 }),
  }),
);
export type SaslAuthenticateResponse = Body<typeof saslAuthenticateResponse>;
