/**
 * Answers SaslAuthenticate on listeners without SASL. As in Kafka, the answer is the error ILLEGAL_SASL_STATE. On
 * listeners with SASL, security/sasl/sasl-session.ts answers the request, so this handler is not called.
 */
import { ErrorCode, saslAuthenticateRequest, saslAuthenticateResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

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
