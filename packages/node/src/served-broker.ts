import type { Broker } from '@odradek/broker';

/**
 * The methods and properties of a broker that listeners use. A gateway has the same methods and properties, so the same
 * listeners work for brokers and for gateways.
 */
export type ServedBroker = Pick<
  Broker,
  | 'accept'
  | 'acceptPeer'
  | 'access'
  | 'authenticationOf'
  | 'clusterId'
  | 'isReady'
  | 'nodeId'
  | 'problems'
  | 'settings'
  | 'state'
>;
