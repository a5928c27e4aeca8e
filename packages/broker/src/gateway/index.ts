/**
 * Exports the gateway, which forwards the requests of clients to a Kafka cluster. Only programs that run a gateway load
 * this module.
 */
export { Gateway, type GatewayOptions } from './gateway.ts';
export * from './upstream.ts';
export { PeerError, RequestNotSentError } from '../membership/peer-requests.ts';
export { ClientLogin } from '../security/principal.ts';
