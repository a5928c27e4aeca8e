/**
 * SaslAuthenticate: on a listener without SASL, rejects the request with ILLEGAL_SASL_STATE, as Kafka does. On a
 * listener with SASL, the request goes to security/sasl/sasl-session.ts instead of this handler.
 */
import { ErrorCode, saslAuthenticateRequest, saslAuthenticateResponse } from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';

export const saslAuthenticate = handler({
  name: 'SaslAuthenticate',
  request: saslAuthenticateRequest,
  response: saslAuthenticateResponse,
  versions: [0, 2],
  notes: 'Returns ILLEGAL_SASL_STATE on a listener without SASL.',
  handle: () => ({
    errorCode: ErrorCode.ILLEGAL_SASL_STATE,
    errorMessage: 'this listener does not use SASL',
    authBytes: new Uint8Array(0),
  }),
});
