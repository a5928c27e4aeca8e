/**
 * Answers SaslHandshake on listeners without SASL. As in Kafka, the answer is the error ILLEGAL_SASL_STATE. On
 * listeners with SASL, security/sasl/sasl-session.ts answers the request, so this handler is not called.
 */
import { ErrorCode, saslHandshakeRequest, saslHandshakeResponse } from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';

export const saslHandshake = handler({
  name: 'SaslHandshake',
  request: saslHandshakeRequest,
  response: saslHandshakeResponse,
  versions: [0, 1],
  notes: 'Returns ILLEGAL_SASL_STATE on a listener without SASL.',
  handle: () => ({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] }),
});
